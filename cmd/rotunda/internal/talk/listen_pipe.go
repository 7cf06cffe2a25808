package talk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"rotunda/cmd/rotunda/internal/cli"
)

// Limits of --pcm, in Hz.
const (
	pcmRateMin = 8000
	pcmRateMax = 192000
)

// checkPCMRate validates the value of --pcm.
func checkPCMRate(rate int) error {
	if rate < pcmRateMin || rate > pcmRateMax {
		return cli.Usagef("--pcm %d: want a sample rate of %d to %d Hz, such as 16000", rate, pcmRateMin, pcmRateMax)
	}
	return nil
}

// errPipeClosed means that the program that reads stdout has exited.
var errPipeClosed = errors.New("stdout was closed")

// audioPipe is a writer that stops the command when a write fails. It reports the error as the context's cause.
type audioPipe struct {
	out  io.Writer
	stop context.CancelCauseFunc
}

// newAudioPipe wraps out. The returned context ends when a write fails, with the cause errPipeClosed if the reader has
// exited. The caller must call release.
func newAudioPipe(ctx context.Context, out io.Writer) (_ context.Context, _ *audioPipe, release func()) {
	ctx, stop := context.WithCancelCause(ctx)
	sigpipe := make(chan os.Signal, 1)
	signal.Notify(sigpipe, syscall.SIGPIPE) // by default, the signal would kill the process before it closes its session
	return ctx, &audioPipe{out, stop}, func() { signal.Stop(sigpipe); stop(nil) }
}

func (p *audioPipe) Write(b []byte) (int, error) {
	n, err := p.out.Write(b)
	switch {
	case err == nil:
	case isBrokenPipe(err):
		p.stop(errPipeClosed)
		return len(b), nil
	default:
		err = fmt.Errorf("write to stdout: %w", err)
		p.stop(err)
	}
	return n, err
}

// isBrokenPipe reports whether a write failed because the pipe has no reader.
func isBrokenPipe(err error) bool {
	const errorBrokenPipe, errorNoData = syscall.Errno(109), syscall.Errno(232) // Windows
	return errors.Is(err, syscall.EPIPE) || runtime.GOOS == "windows" && (errors.Is(err, errorBrokenPipe) || errors.Is(err, errorNoData))
}
