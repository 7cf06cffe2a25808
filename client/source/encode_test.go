package source

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

func writeWAV(t *testing.T, path string, rate int, samples []float32) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := pcm.WriteWAV(f, rate, samples); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// all reads a sound to its end.
func all(t *testing.T, s Source) (us []chunk) {
	t.Helper()
	for {
		u, err := s.next()
		if errors.Is(err, io.EOF) {
			return us
		}
		if err != nil {
			t.Fatal(err)
		}
		u.payload = bytes.Clone(u.payload)
		us = append(us, u)
	}
}

func lengthOf(us []chunk) (d time.Duration) {
	for _, u := range us {
		d += u.duration
	}
	return d
}

func TestWAVIsEncoded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "talk.wav")
	writeWAV(t, path, 44100, pcm.Resample(pcm.Speech(1, pcm.Rate), pcm.Rate, 44100))
	s, err := openFile(t.Context(), Options{File: path})
	if err != nil {
		t.Fatal(err)
	}
	us := all(t, s)
	if got := lengthOf(us); got != time.Second {
		t.Errorf("a second of sound lasts %v", got)
	}
	loud := slices.ContainsFunc(us, func(u chunk) bool { return u.level < 40 })
	if !loud || slices.ContainsFunc(us, func(u chunk) bool { return len(u.payload) > rotunda.PayloadMax }) {
		t.Errorf("utterances %+v", us)
	}
}

// oggOf makes an Opus file of n packets of the given bytes.
func oggOf(t *testing.T, packet []byte, ticks, n int) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "talk.opus")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := opus.NewWriter(f)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if err := w.Write(uint32(i*ticks), packet); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// speechPacket is a frame of speech.
func speechPacket(t *testing.T) []byte {
	t.Helper()
	encoder, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		t.Fatal(err)
	}
	packet := make([]byte, opus.PacketMax)
	n, err := encoder.Encode(pcm.Speech(1, opus.FrameSamples), packet)
	if err != nil {
		t.Fatal(err)
	}
	return packet[:n]
}

// The packets of an Opus file are sent unchanged if the mesh carries them, and encoded again if not.
func TestOpusFiles(t *testing.T) {
	packet := speechPacket(t)
	s, err := openFile(t.Context(), Options{File: oggOf(t, packet, rotunda.FrameTicks, 10)})
	if err != nil {
		t.Fatal(err)
	}
	us := all(t, s)
	if len(us) != 10 || !bytes.Equal(us[3].payload, packet) || us[3].duration != rotunda.FrameDuration {
		t.Errorf("20 ms packets: %d utterances, the fourth %+v", len(us), us[3])
	}
	s, err = openFile(t.Context(), Options{File: oggOf(t, packet[:1], rotunda.FrameTicks, 3)})
	if err != nil {
		t.Fatal(err)
	}
	if us := all(t, s); len(us) != 3 || len(us[0].payload) != 1 || us[1].payload != nil || us[2].payload != nil {
		t.Errorf("a pause of three empty packets: want the first alone to be sent, not %+v", us)
	}
	// RFC 6716 §3.2.5: configuration 15, code 3, six frames of the same size: 120 ms in one packet.
	long := append([]byte{packet[0] | 3, 6}, bytes.Repeat(packet[1:], 6)...)
	s, err = openFile(t.Context(), Options{File: oggOf(t, long, 6*rotunda.FrameTicks, 5)})
	if err != nil {
		t.Fatal(err)
	}
	if us = all(t, s); us[0].duration != rotunda.FrameDuration || math.Abs(lengthOf(us).Seconds()-.6) > .02 {
		t.Errorf("120 ms packets: %d utterances of %v, %v in all, want 0.6 s in packets of 20 ms", len(us), us[0].duration, lengthOf(us))
	}
}

func TestNotSound(t *testing.T) {
	dir := t.TempDir()
	for name, data := range map[string]string{"empty": "", "text": "hello, world", "RIFF": "RIFF....AVI ", "OggS": "OggS and no more", "no sound": "RIFF\x00\x00\x00\x00WAVE"} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := openFile(t.Context(), Options{File: path}); err == nil {
			t.Errorf("%s is taken for sound", name)
		}
	}
	for _, hertz := range []float64{0, -440, 19, 20001, math.NaN(), math.Inf(1)} {
		if _, err := newTone(hertz); err == nil {
			t.Errorf("a tone of %v Hz", hertz)
		}
	}
}

// There is silence before and after the sound. It is sent, because it opens the gates.
func TestFramed(t *testing.T) {
	tone, err := newTone(440)
	if err != nil {
		t.Fatal(err)
	}
	f, err := newPadded(tone, 100*time.Millisecond, 200*time.Millisecond, 60*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	var levels []bool // loud
	for _, u := range all(t, f) {
		if len(u.payload) == 0 {
			t.Error("something is not sent")
		}
		levels = append(levels, u.level < 40)
	}
	want := slices.Concat(slices.Repeat([]bool{false}, 5), slices.Repeat([]bool{true}, 10), slices.Repeat([]bool{false}, 3))
	if !slices.Equal(levels, want) {
		t.Errorf("loud: %v, want %v", levels, want)
	}
}

// tape is a microphone that notes when packets come.
type tape struct {
	at      []time.Duration
	skipped time.Duration
	begun   time.Time
}

func (m *tape) Write([]byte, time.Duration, uint8, bool) error {
	m.at = append(m.at, time.Since(m.begun))
	return nil
}

func (m *tape) Skip(d time.Duration) { m.skipped += d }

// Packets go out when they are due, not as fast as they can be made.
func TestPlayKeepsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tone, err := newTone(440)
		if err != nil {
			t.Fatal(err)
		}
		f, err := newPadded(tone, 0, time.Second, 0)
		if err != nil {
			t.Fatal(err)
		}
		m := &tape{begun: time.Now()}
		said, err := Play(t.Context(), f, m)
		if err != nil || said != time.Second || len(m.at) != 50 {
			t.Fatalf("said %v in %d packets, %v", said, len(m.at), err)
		}
		for i, at := range m.at {
			if want := time.Duration(i) * rotunda.FrameDuration; at != want {
				t.Errorf("packet %d after %v, want %v", i, at, want)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Millisecond)
		defer cancel()
		if said, err := Play(ctx, tone, m); err != nil || said != 100*time.Millisecond {
			t.Errorf("cut off after 90 ms: said %v, %v, want five packets", said, err)
		}
	})
}
