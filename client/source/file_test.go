package source

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// pipedWAV returns the header that ffmpeg writes to a pipe: mono, 16 bits, unknown length.
func pipedWAV(rate int) []byte {
	var b bytes.Buffer
	if err := pcm.WriteWAV(&b, rate, nil); err != nil {
		panic(err)
	}
	head := b.Bytes()
	binary.LittleEndian.PutUint32(head[4:], math.MaxUint32)
	binary.LittleEndian.PutUint32(head[40:], math.MaxUint32)
	return head
}

// endless is an endless file of silence. It counts the bytes that are read.
type endless struct{ read int }

func (e *endless) Read(b []byte) (int, error) {
	clear(b)
	e.read += len(b)
	return len(b), nil
}

// A long file starts playing at once, and only a little of it is read ahead.
func TestFileIsStreamed(t *testing.T) {
	var rest endless
	s, err := openFile(t.Context(), Options{File: "-", Stdin: io.MultiReader(bytes.NewReader(pipedWAV(44100)), &rest)})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if u, err := s.next(); err != nil || len(u.payload) == 0 {
			t.Fatalf("packet %d: %+v, %v", i, u, err)
		}
	}
	if most := 2*2*44100 + 64<<10; rest.read > most {
		t.Errorf("%d bytes were read for two seconds of audio, want at most %d", rest.read, most)
	}

	minute, err := os.ReadFile(oggOf(t, speechPacket(t), rotunda.FrameTicks, 3000))
	if err != nil {
		t.Fatal(err)
	}
	left := bytes.NewReader(minute)
	if s, err = openFile(t.Context(), Options{File: "-", Stdin: left}); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if u, err := s.next(); err != nil || len(u.payload) == 0 {
			t.Fatalf("packet %d of an Opus file: %+v, %v", i, u, err)
		}
	}
	if read := len(minute) - left.Len(); read > len(minute)/4 {
		t.Errorf("%d of %d bytes of an Opus file were read to play two seconds of a one-minute file", read, len(minute))
	}
}

// A named pipe, such as the shell's <(…), plays while it is being written.
func TestFIFOIsStreamed(t *testing.T) {
	name := filepath.Join(t.TempDir(), "talk.wav")
	if err := syscall.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
	heard, written := make(chan struct{}), make(chan error, 1)
	go func() {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			written <- err
			return
		}
		half := make([]byte, pcm.Rate) // half a second of 16-bit samples
		_, first := f.Write(append(pipedWAV(pcm.Rate), half...))
		<-heard
		_, second := f.Write(half)
		written <- errors.Join(first, second, f.Close())
	}()
	s, err := openFile(t.Context(), Options{File: name})
	if err != nil {
		t.Fatal(err)
	}
	for range 10 {
		if _, err := s.next(); err != nil {
			t.Fatal(err)
		}
	}
	close(heard)
	if got := lengthOf(all(t, s)); got != 800*time.Millisecond {
		t.Errorf("got %v after the first 0.2 s, want 0.8 s", got)
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}

// A pipe plays while it is being written, and its pauses are preserved.
func TestPipeIsStreamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		go func() {
			piece := make([]byte, 2*pcm.Rate/10)
			for i := range len(piece) / 2 {
				binary.LittleEndian.PutUint16(piece[2*i:], uint16(int16(8000*math.Sin(2*math.Pi*440*float64(i)/pcm.Rate))))
			}
			_, _ = out.Write(pipedWAV(pcm.Rate)) // a failure shows up on the reading side
			for range 10 {
				_, _ = out.Write(piece)
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(3 * time.Second)
			for range 5 {
				_, _ = out.Write(piece)
				time.Sleep(100 * time.Millisecond)
			}
			_ = out.Close()
		}()
		s, err := openFile(t.Context(), Options{File: "-", Stdin: in})
		if err != nil {
			t.Fatal(err)
		}
		m := &tape{begun: time.Now()}
		sent, err := Play(t.Context(), s, m)
		if err != nil || sent != 1500*time.Millisecond {
			t.Errorf("sent %v, %v, want 1.5 s", sent, err)
		}
		if first, last := m.at[0], m.at[len(m.at)-1]; first > 100*time.Millisecond || last < 4*time.Second || last > 4700*time.Millisecond {
			t.Errorf("played from %v to %v, want 0 to 4.5 s", first, last)
		}
		if m.skipped < 2500*time.Millisecond || m.skipped > 3200*time.Millisecond {
			t.Errorf("got a pause of %v, want 3 s", m.skipped)
		}
	})
}

// Concatenated Opus files play as one source, even if their streams differ.
func TestConcatenatedFiles(t *testing.T) {
	packet := speechPacket(t)
	long := append([]byte{packet[0] | 3, 6}, bytes.Repeat(packet[1:], 6)...) // 120 ms, which the mesh does not carry
	var joined []byte
	for _, name := range []string{
		oggOf(t, packet, rotunda.FrameTicks, 10), oggOf(t, long, 6*rotunda.FrameTicks, 5), oggOf(t, packet, rotunda.FrameTicks, 10),
	} {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		joined = append(joined, b...)
	}
	s, err := openFile(t.Context(), Options{File: "-", Stdin: bytes.NewReader(joined)})
	if err != nil {
		t.Fatal(err)
	}
	us := all(t, s)
	if got := lengthOf(us); got != time.Second {
		t.Errorf("got %v of audio, want 0.2 + 0.6 + 0.2 s", got)
	}
	if !bytes.Equal(us[9].payload, packet) || !bytes.Equal(us[len(us)-1].payload, packet) || bytes.Equal(us[20].payload, packet) {
		t.Error("want the first and last streams unchanged and the middle one re-encoded")
	}
}

// A fading note is sent to its end. An encoder with DTX would drop parts of it.
func TestFadingNoteHasNoGaps(t *testing.T) {
	note := make([]float32, 4*pcm.Rate)
	for i := range note {
		at := float64(i) / pcm.Rate
		note[i] = float32(.8 * math.Exp(-1.5*at) * (math.Sin(2*math.Pi*196*at) + .5*math.Sin(2*math.Pi*392*at)) / 1.5)
	}
	path := filepath.Join(t.TempDir(), "string.wav")
	writeWAV(t, path, pcm.Rate, note)
	s, err := openFile(t.Context(), Options{File: path})
	if err != nil {
		t.Fatal(err)
	}
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	var heard []float32
	samples := make([]float32, opus.SamplesMax)
	for i, u := range all(t, s) {
		if len(u.payload) == 0 {
			t.Fatalf("packet %d is not sent", i)
		}
		n, err := decoder.Decode(u.payload, samples)
		if err != nil {
			t.Fatal(err)
		}
		heard = append(heard, samples[:n]...)
	}
	for at := pcm.Rate / 10; at+pcm.Rate/10 <= len(note)-pcm.Rate/10; at += pcm.Rate / 10 {
		want, got := pcm.Level(note[at:at+pcm.Rate/10]), pcm.Level(heard[at:at+pcm.Rate/10])
		if got > want+3 {
			t.Errorf("after %.1f s the note is at -%d dBov, want -%d", float64(at)/pcm.Rate, got, want)
		}
	}
}

// Without ffmpeg, the error for an unsupported format explains what to do.
func TestConversionHint(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for name, want := range map[string]string{
		"talk.mp3": "ffmpeg -i " + dir + "/talk.mp3 " + dir + "/talk.opus", "it's mine.m4a": `'` + dir + `/it'\''s mine.m4a' '` + dir + `/it'\''s mine.opus'`,
		"flac": "/flac " + dir + "/flac.opus", "vorbis.opus": "/vorbis.opus " + dir + "/vorbis-new.opus",
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("ID3 and so on"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := openFile(t.Context(), Options{File: path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q in it", name, err, want)
		}
	}
	if _, err := openFile(t.Context(), Options{File: "-", Stdin: strings.NewReader("ID3 and so on")}); err == nil || !strings.Contains(err.Error(), "other formats need ffmpeg: install it") {
		t.Errorf("pipe: %v", err)
	}
	broken := errors.New("the disk is gone")
	if _, err := openFile(t.Context(), Options{File: "-", Stdin: failing{broken}}); !errors.Is(err, broken) {
		t.Errorf("unreadable pipe: %v", err)
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// A stereo file is sent in two channels if they differ. It is sent in one if they are equal or would cancel each other out.
func TestStereoFiles(t *testing.T) {
	speech := pcm.Speech(1, pcm.Rate)
	for name, c := range map[string]struct {
		right func(i int) float32
		wide  bool
	}{
		"the same": {func(i int) float32 { return speech[i] }, false}, "inverted": {func(i int) float32 { return -speech[i] }, false},
		"another": {func(i int) float32 { return speech[len(speech)-1-i] }, true},
	} {
		var b bytes.Buffer
		if err := pcm.WriteWAV(&b, pcm.Rate, nil); err != nil {
			t.Fatal(err)
		}
		file := b.Bytes()
		file[22], file[32] = 2, 4 // channels, bytes of a block
		for i, v := range speech {
			file = binary.LittleEndian.AppendUint16(file, uint16(int16(v*32000)))
			file = binary.LittleEndian.AppendUint16(file, uint16(int16(c.right(i)*32000)))
		}
		s, err := openFile(t.Context(), Options{File: "-", Stdin: bytes.NewReader(file)})
		if err != nil {
			t.Fatal(err)
		}
		decoder, err := opus.NewDecoder() // downmixes to mono
		if err != nil {
			t.Fatal(err)
		}
		stereo, samples, power := 0, make([]float32, opus.SamplesMax), 0.0
		us := all(t, s)
		for _, u := range us {
			if u.payload[0]&4 != 0 { // RFC 6716 §3.1
				stereo++
			}
			n, err := decoder.Decode(u.payload, samples)
			if err != nil {
				t.Fatal(err)
			}
			power += pcm.Power(samples[:n]) / float64(len(us))
		}
		if wide := stereo > len(us)*8/10; wide != c.wide || !wide && stereo > len(us)/10 || lengthOf(us) != time.Second {
			t.Errorf("%s: %d of %d packets have two channels", name, stereo, len(us))
		}
		if least := pcm.Power(speech) / 3; power < least {
			t.Errorf("%s: its power is %.5f, want at least %.5f", name, power, least)
		}
	}
}
