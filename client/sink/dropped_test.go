package sink

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// fullDisk fails after a number of writes.
type fullDisk struct{ writes int }

func (d *fullDisk) Write(b []byte) (int, error) {
	if d.writes--; d.writes < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

// receiveTone sends two seconds of a tone through a sink. change may modify each packet.
func receiveTone(t *testing.T, o Options, change func(i int, r *rtc.Received)) Summary {
	t.Helper()
	e, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	encoder, _ := opus.NewEncoder(opus.EncoderConfig{Application: opus.LowDelay, Complexity: 1})
	tone, samples := pcm.Tone{Hertz: 440, Amplitude: 0.3}, make([]float32, opus.FrameSamples)
	session, start := e.AddSession(&reports{}), time.Unix(1000, 0)
	for i := range 100 {
		tone.Fill(samples)
		payload := make([]byte, opus.PacketMax)
		n, _ := encoder.Encode(samples, payload)
		r := rtc.Received{Sequence: uint16(i), Timestamp: uint32(i * 960), Payload: payload[:n], Arrival: start.Add(rotunda.DurationOf(i * 960))}
		change(i, &r)
		e.Receive(session, r)
	}
	s := e.Finish(start, start.Add(2*time.Second))
	_, _ = e.Drain(t.Context()), e.Close() // some outputs fail on purpose
	s.Dropped = e.Dropped()
	return s
}

// stall holds packets 20 to 79 until the next one arrives.
func stall(i int, r *rtc.Received) {
	if i >= 20 && i < 80 {
		r.Arrival = r.Arrival.Add(time.Duration(80-i) * rotunda.FrameDuration)
	}
}

func TestFileKeepsEveryPacket(t *testing.T) {
	for name, change := range map[string]func(int, *rtc.Received){
		"wobble":    func(i int, r *rtc.Received) { r.Timestamp += uint32(i % 3 * 7) },
		"step back": func(i int, r *rtc.Received) { r.Timestamp -= uint32(i / 50 * 24000) },
		"stall":     stall,
	} {
		var file bytes.Buffer
		s := receiveTone(t, Options{File: "-", Stdout: &file}, change)
		audio, err := opus.DecodeFile(&file, 10*pcm.Rate)
		if err != nil || len(audio) != 2*pcm.Rate-opus.Lookahead || pcm.ToneAmplitude(audio, 440) < 0.28 || s.Dropped != 0 || s.Missing != 0 {
			t.Errorf("%s: %d samples (%v) and the summary %q, want the whole tone", name, len(audio), err, s)
		}
	}
}

func TestDroppedAudioIsReported(t *testing.T) {
	unchanged := func(int, *rtc.Received) {}
	corrupt := func(i int, r *rtc.Received) {
		if i == 50 {
			r.Payload = []byte{0xff}
		}
	}
	for name, c := range map[string]struct {
		Options
		change      func(int, *rtc.Received)
		least, most float64
	}{
		"PCM":               {Options{PCM: 16000, Stdout: io.Discard}, unchanged, 0, 0},
		"PCM, corrupt":      {Options{PCM: 16000, Stdout: io.Discard}, corrupt, 20, 20},
		"PCM, stall":        {Options{PCM: 16000, Stdout: io.Discard}, stall, 600, 1200},
		"PCM, write error":  {Options{PCM: 16000, Stdout: &fullDisk{50}}, unchanged, 1000, 1100}, // includes the buffer's delay
		"file, corrupt":     {Options{File: "-", Stdout: io.Discard}, corrupt, 20, 20},
		"file, write error": {Options{File: "-", Stdout: &fullDisk{1 + 70}}, unchanged, 600, 600},
	} {
		s := receiveTone(t, c.Options, c.change)
		if s.Dropped < c.least || s.Dropped > c.most || strings.Contains(s.String(), "could not be") != (c.most > 0) {
			t.Errorf("%s: the summary is %q, want %v to %v ms dropped", name, s, c.least, c.most)
		}
	}
}

func TestPacketsAreOnTimeForAYear(t *testing.T) {
	var tl tally
	for age := time.Duration(0); age < 366*24*time.Hour; age += time.Hour {
		if late := tl.arrived(time.Unix(1000, 0).Add(age), rotunda.TicksIn(age), rotunda.FrameDuration); late != 0 {
			t.Fatalf("after %v, a punctual packet is %v late", age, late)
		}
	}
}
