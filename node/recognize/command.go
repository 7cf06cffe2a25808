package recognize

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda/internal/dependency"
	"rotunda/internal/wait"
)

const (
	exitTimeout = 10 * time.Second // how long a command may run after the end of its input
	stderrMax   = 600              // bytes of standard error that an error quotes
	stderrLines = 4                // lines of it
	lineMax     = 64 << 10         // bytes of an output line; the rest is ignored
)

var (
	errNotReading = fmt.Errorf("it has not read its input for %v", responseTimeout)
	errNotExiting = errors.New("it did not exit at the end of its input")
)

// command runs one process for each call of Recognize.
type command struct{ args []string }

func (c command) Recognize(parent context.Context, language string, audio <-chan Chunk, emit func(Result)) error {
	ctx, kill := context.WithCancelCause(parent)
	defer kill(nil)
	cmd := exec.CommandContext(ctx, c.args[0], c.args[1:]...)
	// Variables that start with ROTUNDA_ may hold the mesh's secrets.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROTUNDA_") })
	cmd.Env = append(cmd.Env, "CAPTION_LANGUAGE="+language, "PYTHONUNBUFFERED=1")
	var stderr tail
	output, stdout := io.Pipe()
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, &stderr, exitTimeout/2
	killGroup := useProcessGroup(cmd)
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return commandFault(dependency.Configuration, fmt.Errorf("start the recognizer: %w", err))
	}
	var times aligner
	var complete bool
	var tasks sync.WaitGroup
	tasks.Go(func() { complete = feed(ctx, kill, stdin, audio, &times) })
	tasks.Go(func() { readResults(output, &times, emit) })
	err = cmd.Wait()
	killGroup()
	cause := context.Cause(ctx)
	kill(nil)
	_ = stdout.Close() // never fails
	tasks.Wait()
	switch {
	case parent.Err() != nil:
		return parent.Err()
	case cause == errNotExiting, complete && (err == nil || errors.Is(err, exec.ErrWaitDelay)):
		return nil
	case cause != nil:
		err = cause
	case err == nil:
		err = errors.New("it exited before the end of its input")
	}
	return commandFault(dependency.Failing, fmt.Errorf("recognizer %s: %w%s", c.args[0], err, stderr.quote()))
}

func (c command) name() string { return c.args[0] }

const commandKey = "captions.command"

func commandFault(cause dependency.Cause, err error) error {
	return &dependency.Fault{Cause: cause, Key: commandKey, Remedy: "check " + commandKey + ", and run it as the node's user", Err: err}
}

// feed writes audio to a process until ctx ends, and kills a process that hangs. It reports whether it wrote all audio.
func feed(ctx context.Context, kill func(error), stdin io.WriteCloser, audio <-chan Chunk, times *aligner) (complete bool) {
	var b []byte
	for {
		c, ok := receive(ctx, audio)
		if !ok {
			break
		}
		if b = appendPCM(b[:0], c.Samples); c.Last {
			b = append(b, make([]byte, 2*Rate)...) // a second of silence makes the program finish the utterance
		}
		times.add(time.Now(), c, len(b))
		watchdog := time.AfterFunc(responseTimeout, func() { kill(errNotReading) })
		_, err := stdin.Write(b)
		watchdog.Stop()
		if err != nil {
			if wait.Sleep(ctx, exitTimeout) { // normally the process has exited, and ctx ends at once
				kill(errors.New("it closed its input"))
			}
			return false
		}
	}
	complete = ctx.Err() == nil
	_ = stdin.Close() // fails only if the process has exited
	if wait.Sleep(ctx, exitTimeout) {
		kill(errNotExiting)
	}
	return complete
}

// readResults emits a result for each line of output, which is plain text or JSON in Vosk's format.
func readResults(output io.Reader, times *aligner, emit func(Result)) {
	lines := bufio.NewReaderSize(output, lineMax)
	for skip := false; ; {
		line, more, err := lines.ReadLine()
		if err != nil {
			return
		}
		if !skip {
			r, ok := parseResult(line)
			if !ok {
				r = Result{Text: string(line), Final: true}
			}
			if strings.TrimSpace(r.Text) != "" {
				speech := times.match(r.Final)
				r.Start, r.End = speech.start, speech.end
			}
			if !r.Start.IsZero() || r.Text == "" { // output before any speech is not a caption
				emit(r)
			}
		}
		skip = more
	}
}

// tail is a writer that keeps the last stderrMax bytes.
type tail struct{ b []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.b = append(t.b, b...)
	t.b = t.b[:copy(t.b, t.b[max(0, len(t.b)-stderrMax):])]
	return len(b), nil
}

// quote returns the last lines as a suffix for an error message.
func (t *tail) quote() string {
	text := strings.TrimSpace(string(t.b))
	if text == "" {
		return ""
	}
	lines := strings.Split(text, "\n")
	return "; its standard error ends with: " + cleanText(strings.Join(lines[max(0, len(lines)-stderrLines):], " | "))
}
