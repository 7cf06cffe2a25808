package source

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// checkTone checks that a source is one second of a 440 Hz tone with an amplitude of about 0.5.
func checkTone(t *testing.T, s Source) {
	t.Helper()
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	var got []float32
	samples := make([]float32, opus.SamplesMax)
	chunks := all(t, s)
	for _, u := range chunks {
		n, err := decoder.Decode(u.payload, samples)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, samples[:n]...)
	}
	if length := lengthOf(chunks); length < time.Second || length > 1150*time.Millisecond { // encoders add padding
		t.Errorf("got %v of audio, want 1 s", length)
	}
	if amplitude := pcm.ToneAmplitude(got, 440); amplitude < 0.4 || amplitude > 0.6 {
		t.Errorf("the tone's amplitude is %.2f, want 0.5", amplitude)
	}
}

func toneSamples(rate int) []float32 {
	samples := make([]float32, pcm.Rate)
	(&pcm.Tone{Hertz: 440, Amplitude: 0.5}).Fill(samples)
	return pcm.Resample(samples, pcm.Rate, rate)
}

func TestRawPCM(t *testing.T) {
	for _, rate := range []int{8000, 11025, 16000, 22050, 44100, 48000, 192000} {
		var wav bytes.Buffer
		if err := pcm.WriteWAV(&wav, rate, toneSamples(rate)); err != nil {
			t.Fatal(err)
		}
		raw := append(bytes.Clone(wav.Bytes()[44:]), 0) // a trailing half sample is ignored
		for _, o := range []Options{{PCM: rate, Stdin: bytes.NewReader(raw)}, {PCM: 24000, Stdin: &wav}} {
			o.File = "-"
			s, err := openFile(t.Context(), o)
			if err != nil {
				t.Fatalf("%d Hz: %v", rate, err)
			}
			checkTone(t, s)
		}
	}
}

// A program that writes only after it has heard something must not keep the speaker from joining.
func TestRawPCMOpensBeforeTheFirstByte(t *testing.T) {
	in, out := io.Pipe()
	s, err := openFile(t.Context(), Options{File: "-", PCM: 16000, Stdin: in})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = out.CloseWithError(binary.Write(out, binary.LittleEndian, make([]int16, 16000))) }()
	if got := lengthOf(all(t, s)); got != time.Second {
		t.Errorf("got %v of audio, want 1 s", got)
	}
}

func TestFFmpegConverts(t *testing.T) {
	t.Chdir(t.TempDir())
	writeWAV(t, "tone.wav", 44100, toneSamples(44100))
	args := []string{"-loglevel", "error", "-i", "tone.wav", "a.mp3", "a.m4a", "a.ogg", "-ac", "6", "surround.flac"}
	if out, err := exec.Command("ffmpeg", args...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg (make test installs it): %v: %s", err, out)
	}
	names := []string{"a.m4a", "a.ogg", "-y.mp3", "pipe:0", "concat:a.mp3|a.mp3", "it's $HOME; 100%d é.mp3"}
	for _, name := range names[2:] {
		if err := os.Link("a.mp3", name); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			s, err := openFile(t.Context(), Options{File: name})
			if err != nil {
				t.Fatal(err)
			}
			checkTone(t, s)
		})
	}
	for _, name := range []string{"a.mp3", "a.ogg", "surround.flac"} {
		t.Run(name+" from a pipe", func(t *testing.T) {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			s, err := openFile(t.Context(), Options{File: "-", Stdin: bytes.NewReader(b)})
			if err != nil {
				t.Fatal(err)
			}
			if name != "surround.flac" {
				checkTone(t, s)
			} else if got := lengthOf(all(t, s)); got != time.Second { // the downmix changes the amplitude
				t.Errorf("got %v of audio, want 1 s", got)
			}
		})
	}
}

func TestFFmpegErrors(t *testing.T) {
	for content, want := range map[string]string{
		"This is not audio.\n":     "cannot be read: ffmpeg failed (exit status",
		"P2\n2 2\n255\n0 0\n0 0\n": "cannot be read: it contains no audio", // an image
	} {
		path := filepath.Join(t.TempDir(), "talk")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := openFile(t.Context(), Options{File: path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q in it", content, err, want)
		}
	}
}

// ffmpeg ends with the context, even if its input stays open.
func TestFFmpegIsStopped(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	in, out := io.Pipe()
	defer out.Close()
	wav, err := convert(ctx, "", in)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := io.ReadAll(wav); err == nil {
		t.Error("the output ended without an error")
	}
}
