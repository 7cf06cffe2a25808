package source

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// playAll returns how much audio an input has, and the error that ends it.
func playAll(t *testing.T, o Options) (played time.Duration, err error) {
	s, err := openFile(t.Context(), o)
	for err == nil {
		var c chunk
		c, err = s.next()
		played += c.duration
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return played, err
}

// apeCover returns an APEv2 tag with a picture of the given bytes.
func apeCover(picture []byte) []byte {
	le := binary.LittleEndian
	item := slices.Concat(le.AppendUint32(le.AppendUint32(nil, uint32(len(picture))), 2), []byte("Cover Art (Front)\x00"), picture)
	frame := func(flags uint32) (b []byte) {
		for _, field := range []uint32{2000, uint32(len(item) + 32), 1, flags, 0, 0} {
			b = le.AppendUint32(b, field)
		}
		return append([]byte("APETAGEX"), b...)
	}
	return slices.Concat(frame(0xa0000000), item, frame(0x80000000))
}

// A file is played whole, or there is an error that names the cause, whether it is named or piped.
func TestWholeOrRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	args := "-v error -f lavfi -i anoisesrc=d=1:a=0.1:r=48000:seed=1 -c:a alac memo.m4a -c:a alac a.caf -movflags +faststart fast.m4a " +
		"-movflags frag_keyframe+empty_moov live.m4a -b:a 320k a.mp3 a.flac a.wav a.ogg -page_duration 100000 a.opus"
	if out, err := exec.Command("ffmpeg", strings.Fields(args)...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg (make test installs it): %v: %s", err, out)
	}
	read := func(name string) []byte {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	noise := make([]byte, 50_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	half := func(b []byte) []byte { return b[:len(b)/2] }
	damaged := func(b []byte) []byte { return slices.Concat(half(b), noise, b[len(b)/2:]) }
	mp3 := read("a.mp3")
	for name, c := range map[string]struct {
		data    []byte
		seconds time.Duration
		cause   string // a regular expression; empty if the file is played whole
	}{
		"M4A with its index at the end": {read("memo.m4a"), 1, ""},
		"fragmented M4A":                {read("live.m4a"), 1, ""},
		"CAF":                           {read("a.caf"), 1, ""},
		"MP3 with a cover":              {slices.Concat(mp3, apeCover(noise)), 1, ""},
		"two MP3 files":                 {slices.Concat(mp3, apeCover(noise), mp3), 2, ""},
		"two M4A files":                 {slices.Concat(read("fast.m4a"), read("memo.m4a")), 0, "several MP4 files"},
		"half an M4A file":              {half(read("fast.m4a")), 0, "damaged or incomplete"},
		"half a FLAC file":              {half(read("a.flac")), 0, "damaged or incomplete"},
		"damaged MP3":                   {damaged(mp3), 0, "damaged or incomplete|unknown format"},
		"MP3 with a damaged frame":      {slices.Concat(half(mp3), noise[:2000], mp3[len(mp3)/2+2000:]), 0, "damaged or incomplete"},
		"damaged Opus":                  {damaged(read("a.opus")), 0, "is damaged"},
		"Vorbis after Opus":             {slices.Concat(read("a.opus"), read("a.ogg")), 0, "another codec"},
		"two Opus files":                {slices.Concat(read("a.opus"), read("a.opus")), 2, ""},
		"FLAC after WAV":                {slices.Concat(read("a.wav"), read("a.flac")), 0, "FLAC"},
		"samples after WAV":             {slices.Concat(read("a.wav"), noise), 0, "unknown format"},
	} {
		if err := os.WriteFile("input", c.data, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, o := range []Options{{File: "input"}, {File: "-", Stdin: bytes.NewReader(c.data)}} {
			played, err := playAll(t, o)
			if c.cause != "" && (err == nil || !regexp.MustCompile(c.cause).MatchString(err.Error())) {
				t.Errorf("%s from %s: played %v and got %v, want an error with %q", name, o.File, played, err, c.cause)
			} else if extra := played - c.seconds*time.Second; c.cause == "" && (err != nil || extra < 0 || extra > 150*time.Millisecond) {
				t.Errorf("%s from %s: played %v and got %v, want %d s", name, o.File, played, err, c.seconds)
			}
		}
	}
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("the temporary directory has %v, %v, want no files", left, err)
	}
}

// A file that declares more audio than it has fails after playing. The same bytes from a pipe may be a live stream.
func TestFileThatDeclaresMore(t *testing.T) {
	t.Chdir(t.TempDir())
	names := strings.Fields("a.wav a.mp3 a.opus a.flac a.ogg a.aiff a.wv")
	args := "-v error -f lavfi -i anoisesrc=d=2:a=0.1:r=48000:seed=1 -ar 8000 low.mp3 -write_xing 0 plain.mp3 -ac 2 -ar 44100 stereo.flac -rf64 always large.wav"
	if out, err := exec.Command("ffmpeg", append(strings.Fields(args), names...)...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg (make test installs it): %v: %s", err, out)
	}
	play := func(data []byte) error {
		if err := os.WriteFile("input", data, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := playAll(t, Options{File: "input"})
		return err
	}
	files := map[string][]byte{}
	for _, name := range append(names, "low.mp3", "stereo.flac", "large.wav", "plain.mp3") {
		b, _ := os.ReadFile(name)
		if files[name] = b; play(b) != nil {
			t.Errorf("%s: %v", name, play(b))
		}
		if err := play(b[:len(b)*2/3]); errors.Is(err, errDamaged) == (name == "plain.mp3") { // that one declares nothing
			t.Errorf("two thirds of %s: got %v", name, err)
		}
	}
	flac := files["a.flac"]
	third := len(flac) / 3
	for _, middle := range [][]byte{nil, make([]byte, third)} {
		if err := play(slices.Concat(flac[:third], middle, flac[2*third:])); !errors.Is(err, errDamaged) {
			t.Errorf("FLAC with %d zeros in place of a third: got %v", len(middle), err)
		}
	}
	t.Setenv("PATH", "") // these formats need no ffmpeg
	for _, name := range names[:3] {
		b := files[name]
		cut := b[:len(b)*2/3]
		if _, err := playAll(t, Options{File: "-", Stdin: bytes.NewReader(cut)}); err != nil {
			t.Errorf("two thirds of %s from a pipe: %v", name, err)
		}
		if twice, short, first := play(slices.Concat(b, b)), play(cut), play(slices.Concat(cut, b)); twice != nil || short == nil || first == nil {
			t.Errorf("%s without ffmpeg: twice %v, cut %v, cut and then whole %v", name, twice, short, first)
		}
	}
}

// A fragmented MP4 stream plays before its writer has finished.
func TestLiveMP4IsNotCopied(t *testing.T) {
	live := io.MultiReader(strings.NewReader("\x00\x00\x00\x08ftyp"), strings.NewReader("....moov....mvex....moof....mdat"), iotest.ErrReader(io.ErrNoProgress))
	if head, seeks := needsSeeking(live); seeks || !bytes.HasSuffix(head, []byte("mdat")) {
		t.Errorf("needsSeeking = %q, %v, want false", head, seeks)
	}
}
