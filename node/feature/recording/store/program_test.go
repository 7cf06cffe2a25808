package store

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// countingEncoder counts the frames that it encodes.
type countingEncoder struct {
	mix.Encoder
	frames *int
}

func (c countingEncoder) Encode(pcm []float32, packet []byte) (int, error) {
	*c.frames++
	return c.Encoder.Encode(pcm, packet)
}

// countMixes returns a counter of the frames that a node mixes.
func (m *mesh) countMixes(id rotunda.NodeID) (frames *int) {
	frames = new(int)
	codecs := opus.Codecs()
	m.stores[id].cfg.Codecs.NewEncoder = func(channels, bitrate int) (mix.Encoder, error) {
		e, err := codecs.NewEncoder(channels, bitrate)
		return countingEncoder{e, frames}, err
	}
	return frames
}

func (m *mesh) premixFiles(id rotunda.NodeID) (files []string) {
	files, err := filepath.Glob(filepath.Join(m.stores[id].disk.dir(testRoom), mixedName, "*"+mixedSuffix))
	must(m.T, err)
	return files
}

// recordLoop is like recordTone, but repeats one packet. A whole number of the tone's periods must fit in a frame.
func (m *mesh) recordLoop(id rotunda.NodeID, ssrc rotunda.SSRC, hertz float64, from, until int) {
	m.Helper()
	payload, s := tone(m.T, hertz), m.stores[id]
	for n := from * perSecond; n < until*perSecond; n++ {
		at := began.Add(time.Duration(n) * rotunda.FrameDuration)
		s.Recorder(testRoom).Add(at, segment.Track{SSRC: ssrc, Epoch: 1}, &segment.Packet{
			Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 20, Payload: payload,
		})
		if n%perSecond == 0 {
			s.recorders.write(at, false)
		}
	}
}

// The home premixes overlapping speech while the room is live. At the end, any node has only a short remainder to mix,
// and no audio is missing between spans. A withdrawal deletes the premixes that contain the speaker.
func TestPremix(t *testing.T) {
	const length = 77
	m := newMesh(t, "a", "b", "c")
	m.recordLoop("a", 1, 450, 0, length)
	m.recordLoop("a", 2, 700, 0, length)
	a, mixes := m.stores["a"], m.countMixes("a")
	end := began.Add(length * time.Second)
	r, err := a.cfg.Room(t.Context(), testRoom)
	must(t, err)
	from := segment.Ticks(0)
	for at := began; !at.After(end); at = at.Add(7 * time.Second) {
		from = a.premixer.premixRoom(t.Context(), at, testRoom, r, from)
	}
	if left := end.Sub(from.Time()); left > flushDelayMax+segment.SpanMax+7*time.Second {
		t.Errorf("%v of audio is left to mix, want only the last span", left)
	}
	if len(m.premixFiles("a")) < 2 || *mixes < 1000 {
		t.Fatalf("%d premixes stored and %d frames mixed, want at least 2 and 1000", len(m.premixFiles("a")), *mixes)
	}
	for _, id := range []rotunda.NodeID{"a", "c"} {
		left := m.countMixes(id)
		f, err := m.stores[id].File(t.Context(), testRoom, "")
		must(t, err)
		must(t, f.Close())
		if *left > 50*40 {
			t.Errorf("%s still has to mix %d frames of %d when the room is over", id, *left, 50*length)
		}
	}
	m.expectTone("c", 450, 0, length)
	m.expectTone("c", 700, 0, length)
	m.logged.Speakers, m.logged.Withdrawn = map[rotunda.SSRC]bool{1: true}, map[rotunda.SSRC]time.Time{2: end}
	m.expectTone("c", 700, 0, 0)
	a.Compare(t.Context())
	if left := m.premixFiles("a"); len(left) > 0 {
		t.Errorf("premixes %v remain after the withdrawal", left)
	}
	a.premixer.premixRoom(t.Context(), end, testRoom, r, segment.TicksOf(began.UnixMicro())) // with the room's state from before the withdrawal
	if left := m.premixFiles("a"); len(left) > 0 {
		t.Errorf("premixes %v were stored again after the withdrawal", left)
	}
	if _, err := os.Stat(a.disk.speakerDir(testRoom, 2)); err == nil {
		t.Error("the withdrawn speaker's directory exists")
	}
}

// Any node serves a live room from its beginning to its last second as a series of excerpts, without long pauses or
// speakers who did not consent.
func TestSince(t *testing.T) {
	m := newMesh(t, "a", "c")
	m.recordLoop("a", 1, 450, 0, 80)
	m.recordLoop("a", 2, 700, 95, 100)
	m.recordLoop("a", 3, 1000, 100, 102)
	var since time.Time
	var parts []int
	heard := map[float64]int{}
	for {
		e, err := m.stores["c"].Since(t.Context(), testRoom, "", since)
		if errors.Is(err, ErrNone) {
			break
		}
		must(t, err)
		if off := e.From.Sub(since); !since.IsZero() && (off < 0 || off > 16*time.Second) || !e.Until.After(e.From) {
			t.Fatalf("got an excerpt from %v until %v, want one that starts soon after %v", e.From, e.Until, since)
		}
		since = e.Until
		audio, err := opus.DecodeFile(bytes.NewReader(e.Ogg), 200*pcm.Rate)
		must(t, err)
		parts = append(parts, len(audio)/pcm.Rate)
		for window := range slices.Chunk(audio, pcm.Rate/10) {
			for _, hertz := range []float64{450, 700, 1000} {
				if pcm.ToneAmplitude(window, hertz) > .2 {
					heard[hertz]++
				}
			}
		}
	}
	near := func(hertz float64, seconds int) bool {
		return heard[hertz] >= 10*seconds-3 && heard[hertz] <= 10*seconds+3
	}
	if len(parts) != 2 || parts[0] < 60 || parts[0]+parts[1] > 88 || !near(450, 80) || !near(700, 5) || heard[1000] > 0 {
		t.Errorf("got excerpts of %v seconds and tones for %v tenths of a second, want two excerpts with only the consenting speakers", parts, heard)
	}
	if off := began.Add(100 * time.Second).Sub(since); off.Abs() > time.Second {
		t.Errorf("the last excerpt ends %v before the end of speech", off)
	}
}

// Run premixes a room only on its home.
func TestOnlyHomePremixes(t *testing.T) {
	for _, home := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t, "a")
			m.logged.Premix = home
			s, ctx := m.stores["a"], t.Context()
			go s.Run(ctx)
			t.Cleanup(func() { <-s.builder.stopped })
			payloads := [][]byte{tone(t, 440), tone(t, 700)}
			for n := range 50 * 50 {
				now := time.Now()
				for i, payload := range payloads {
					s.Recorder(testRoom).Add(now, segment.Track{SSRC: rotunda.SSRC(i + 1), Epoch: 1}, &segment.Packet{
						Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: now.UnixMicro(), Level: 20, Payload: payload,
					})
				}
				time.Sleep(rotunda.FrameDuration) // simulated time
			}
			if files := m.premixFiles("a"); len(files) > 0 != home {
				t.Errorf("home = %v, premixes = %v; want premixes only on the home", home, files)
			}
		})
	}
}

// tone returns one Opus packet of a steady tone.
func tone(t testing.TB, hertz float64) []byte {
	t.Helper()
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(t, err)
	source, samples, buf := pcm.Tone{Hertz: hertz, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	var n int
	for range 20 { // until the encoder has settled
		source.Fill(samples)
		n, err = enc.Encode(samples, buf)
		must(t, err)
	}
	return buf[:n]
}

// BenchmarkReady measures how long after its end a one-hour room with two constantly overlapping speakers is playable.
func BenchmarkReady(b *testing.B) {
	const length = time.Hour
	payloads := [][]byte{tone(b, 440), tone(b, 700)}
	logged := Room{Speakers: map[rotunda.SSRC]bool{1: true, 2: true}, Premix: true}
	s, err := New(Config{Dir: b.TempDir(), Max: 1 << 30, Codecs: opus.Codecs(), Logger: slog.New(slog.DiscardHandler), Room: func(context.Context, rotunda.RoomID) (Room, error) { return logged, nil }})
	must(b, err)
	position := segment.Ticks(0)
	for n := range int(length / rotunda.FrameDuration) {
		now := began.Add(time.Duration(n) * rotunda.FrameDuration)
		for i, payload := range payloads {
			s.Recorder(testRoom).Add(now, segment.Track{SSRC: rotunda.SSRC(i + 1), Epoch: 1}, &segment.Packet{
				Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: now.UnixMicro(), Level: 20, Payload: payload,
			})
		}
		if n%25 == 0 {
			s.recorders.write(now, false)
		}
		if n%250 == 0 {
			position = s.premixer.premixRoom(b.Context(), now, testRoom, logged, position)
		}
	}
	for b.Loop() {
		f, err := s.File(b.Context(), testRoom, "")
		must(b, err)
		must(b, errors.Join(f.Close(), os.Remove(f.Name())))
	}
}
