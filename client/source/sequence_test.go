package source

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"rotunda/node/audio/demux"
)

// encodeTone returns one second of a tone that ffmpeg has written to a pipe.
func encodeTone(t *testing.T, options string) []byte {
	t.Helper()
	out, err := exec.Command("ffmpeg", strings.Fields("-v error -f lavfi -i sine=d=1 -metadata title=Tone "+options+" -")...).Output()
	if err != nil {
		t.Fatalf("ffmpeg (make test installs it): %v", err)
	}
	return out
}

func TestSeveralFilesInAPipe(t *testing.T) {
	wav, mp3 := encodeTone(t, "-ar 22050 -f wav"), encodeTone(t, "-ar 24000 -f mp3")
	stream := slices.Concat(mp3, wav, encodeTone(t, "-ac 2 -f wav"), mp3)
	for _, o := range []Options{{}, {PCM: 16000}, {Level: true}} {
		o.File, o.Stdin = "-", iotest.OneByteReader(bytes.NewReader(stream))
		s, err := openFile(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if got := lengthOf(all(t, s)); got < 4*time.Second || got > 4200*time.Millisecond { // MP3 encoders add padding
			t.Errorf("PCM %d, level %v: got %v of audio, want 4 s", o.PCM, o.Level, got)
		}
	}
}

func TestUnknownFormatAfterAFile(t *testing.T) {
	stream := io.MultiReader(bytes.NewReader(encodeTone(t, "-f wav")), bytes.NewReader(encodeTone(t, "-f flac")))
	s, err := openFile(t.Context(), Options{File: "-", Stdin: stream})
	var played time.Duration
	for err == nil {
		var c chunk
		c, err = s.next()
		played += c.duration
	}
	if !errors.Is(err, demux.ErrFormat) || played != time.Second {
		t.Errorf("played %v and then got %v, want 1 s and an error about the format", played, err)
	}
}
