package source

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"rotunda/node/audio/demux"
)

const (
	// replayMax limits the copy of a pipe's first bytes, which ffmpeg needs if the header is not supported.
	replayMax = 1 << 20
	// stderrMax is how many bytes of ffmpeg's messages are kept.
	stderrMax = 64 << 10
)

var errDamaged = errors.New("the audio is damaged or incomplete, and a part was not played")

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

func hasFFmpeg() bool {
	_, err := exec.LookPath("ffmpeg")
	return err == nil
}

// openConverted plays the output of convert.
func openConverted(ctx context.Context, path string, in io.Reader, level bool) (Source, error) {
	if path != "" && joinedMP4(path) {
		return nil, errors.New("it consists of several MP4 files: play them one at a time")
	}
	wav, err := convert(ctx, path, in)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(wav)
	if _, err := buffered.Peek(1); err != nil { // return ffmpeg's error, which the WAV parser would hide
		return nil, err
	}
	return newWAV(buffered, level)
}

// convert runs ffmpeg on the file at path, or on in if path is empty, and returns its WAV output. If ffmpeg fails or skips audio, the
// reader returns an error with its messages. ffmpeg is killed when ctx ends.
func convert(ctx context.Context, path string, in io.Reader) (io.Reader, error) {
	program, err := exec.LookPath("ffmpeg")
	if err != nil {
		return nil, errNoFFmpeg
	}
	cmd := exec.CommandContext(ctx, program, ffmpegArgs(path)...)
	wav, out := io.Pipe()
	stderr := &prefix{limit: stderrMax}
	length := &wavLength{Writer: out, header: prefix{limit: replayMax}}
	cmd.Stdout, cmd.Stderr = length, stderr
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
		} else if message := lostAudio.Find(stderr.kept); message != nil && !intactMP3(path) {
			err = fmt.Errorf("%w: ffmpeg: %s", errDamaged, message)
		} else if path != "" {
			err = checkDeclared(ctx, program, path, length.played())
		}
		_ = out.CloseWithError(err)
	}()
	return wav, nil
}

// lostAudio matches the messages with which ffmpeg skips audio and still succeeds. Its other errors are about covers and tags.
var lostAudio = regexp.MustCompile(
	`(?:Error while decoding|Decoding error|Error submitting packet to decoder|Error during demuxing|partial file|CRC mismatch|EBML|File ended prematurely).*`)

// intactMP3 reports whether the file at path has only MP3 frames and tags. ffmpeg reports the tags between joined files as damaged frames.
func intactMP3(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	s := &sequence{in: f, splitter: demux.Splitter{SkipMP3: true}}
	for s.fill() && (s.pieces[0].Start || s.pieces[0].Decoded) {
		s.pieces = s.pieces[1:]
	}
	return len(s.pieces) == 0 && errors.Is(s.err, io.EOF)
}

// ffmpegError describes a failure of ffmpeg.
func ffmpegError(exit error, messages string) error {
	if strings.Contains(messages, "matches no streams") {
		return errors.New("it contains no audio")
	}
	return fmt.Errorf("ffmpeg failed (%w): %.1000s", exit, strings.TrimSpace(messages))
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
