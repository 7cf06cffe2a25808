package source

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/pcm"
)

// lengthError lists ffmpeg's formats whose header states the length of the audio, with how far an intact file may fall short of it.
// Other containers include video or pauses in their length.
var lengthError = map[string]time.Duration{
	"flac": 20 * time.Millisecond, "aiff": 20 * time.Millisecond, "wv": 20 * time.Millisecond, "tta": 20 * time.Millisecond,
	"mp3": 300 * time.Millisecond, // the codec adds padding
}

// described matches the format and the length in ffmpeg's description of a file. The lines of tags are indented further.
var described = regexp.MustCompile(`(?ms)^Input #0, (\w+), from .*?^  Duration: (\d+):(\d+):([\d.]+)`)

// checkDeclared returns an error if the file at path declares more audio than ffmpeg has decoded, which it does not report itself.
func checkDeclared(ctx context.Context, program, path string, played time.Duration) error {
	if damagedOgg(path) {
		return errDamaged
	}
	out, cmd := &prefix{limit: stderrMax}, exec.CommandContext(ctx, program, "-nostdin", "-hide_banner", "-protocol_whitelist", "file", "-i", "file:"+path)
	cmd.Stderr = out
	_ = cmd.Run() // it fails after the description, because there is no output
	m := described.FindStringSubmatch(string(out.kept))
	if m == nil || lengthError[m[1]] == 0 || bytes.Contains(out.kept, []byte("Estimating duration from bitrate")) {
		return nil
	}
	declared, _ := time.ParseDuration(m[2] + "h" + m[3] + "m" + m[4] + "s")
	if declared-played > lengthError[m[1]] {
		return fmt.Errorf("%w: the file declares %v, and has %v", errDamaged, declared, played.Round(10*time.Millisecond))
	}
	return nil
}

// damagedOgg reports whether the file at path is an Ogg file with a damaged or truncated page.
func damagedOgg(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [4]byte
	if _, err := f.ReadAt(magic[:], 0); err != nil || string(magic[:]) != "OggS" {
		return false
	}
	pages := ogg.NewReader(f)
	for err == nil {
		_, err = pages.Next()
	}
	return pages.Damaged()
}

// wavLength passes on ffmpeg's WAV output, and measures it.
type wavLength struct {
	io.Writer
	header prefix
	size   int64
}

func (w *wavLength) Write(b []byte) (int, error) {
	_, _ = w.header.Write(b)
	w.size += int64(len(b))
	return w.Writer.Write(b)
}

// played returns the length of the audio so far.
func (w *wavLength) played() time.Duration {
	d, rest, err := pcm.NewWAVDecoder(w.header.kept)
	if err != nil {
		return 0
	}
	samples := (w.size - int64(len(w.header.kept)-len(rest))) / int64(d.BlockSize())
	return rotunda.DurationOf(samples)
}
