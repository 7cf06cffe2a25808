package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

const (
	// replayMax limits the copy of a pipe's first bytes, which ffmpeg needs if the header is not supported.
	replayMax = 1 << 20
	// stderrMax is how many bytes of ffmpeg's messages are kept.
	stderrMax = 1 << 10
)

// errNoFFmpeg means that the input needs ffmpeg, which is not installed.
var errNoFFmpeg = errors.New("ffmpeg is not installed")

// ffmpegArgs returns the arguments that convert the first audio stream of an input to WAV on stdout. The input is the
// file at path, or stdin if path is empty.
func ffmpegArgs(path string) []string {
	// The prefix keeps a name such as "-y" or "http:a.mp3" from being read as an option or a URL. The whitelist keeps a
	// playlist from opening other protocols.
	protocol, input := "file", "file:"+path
	if path == "" {
		protocol, input = "pipe", "pipe:0"
	}
	return []string{
		"-nostdin", "-loglevel", "error", "-protocol_whitelist", protocol, "-i", input,
		"-map", "0:a:0", "-af", "aformat=sample_rates=48000:channel_layouts=mono|stereo", "-f", "wav", "pipe:1",
	}
}

// convert runs ffmpeg on the file at path, or on in if path is empty, and returns its WAV output. If ffmpeg fails, the
// reader returns an error with its messages. ffmpeg is killed when ctx ends.
func convert(ctx context.Context, path string, in io.Reader) (io.Reader, error) {
	program, err := exec.LookPath("ffmpeg")
	if err != nil {
		return nil, errNoFFmpeg
	}
	cmd := exec.CommandContext(ctx, program, ffmpegArgs(path)...)
	wav, out := io.Pipe()
	stderr := &prefix{limit: stderrMax}
	cmd.Stdout, cmd.Stderr = out, stderr
	stdin, err := cmd.StdinPipe() // with cmd.Stdin, Wait would block until the pipe's writer exits
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start ffmpeg: %w", err)
	}
	go func() {
		if path == "" {
			_, _ = io.Copy(stdin, in) // ffmpeg reports input that it cannot use
		}
		_ = stdin.Close()
	}()
	go func() {
		defer context.AfterFunc(ctx, func() { _ = out.CloseWithError(ctx.Err()) })()
		err := cmd.Wait()
		if err != nil {
			err = ffmpegError(err, string(stderr.kept))
		}
		_ = out.CloseWithError(err)
	}()
	return wav, nil
}

// ffmpegError describes a failure of ffmpeg.
func ffmpegError(exit error, messages string) error {
	if strings.Contains(messages, "matches no streams") {
		return errors.New("it contains no audio")
	}
	return fmt.Errorf("ffmpeg failed (%w): %s", exit, strings.TrimSpace(messages))
}

// prefix is a writer that keeps the first bytes written to it.
type prefix struct {
	limit     int
	kept      []byte
	truncated bool
}

func (p *prefix) Write(b []byte) (int, error) {
	n := min(len(b), p.limit-len(p.kept))
	p.kept = append(p.kept, b[:n]...)
	p.truncated = p.truncated || n < len(b)
	return len(b), nil
}

// replay returns a reader of the kept bytes followed by rest.
func (p *prefix) replay(rest io.Reader) io.Reader {
	return io.MultiReader(bytes.NewReader(p.kept), rest)
}
