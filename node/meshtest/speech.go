package meshtest

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/participant"
	"rotunda/client/sink"
	"rotunda/client/source"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// SweepPackets returns four seconds of a rising tone, in which every packet is different.
var SweepPackets = sync.OnceValues(func() (packets [][]byte, err error) {
	encoder, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		return nil, err
	}
	tone := pcm.Tone{Hertz: 300, Amplitude: toneAmplitude}
	samples, packet := make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	for range 4 * time.Second / rotunda.FrameDuration {
		tone.Hertz += 3
		tone.Fill(samples)
		n, err := encoder.Encode(samples, packet)
		if err != nil {
			return nil, err
		}
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	return packets, nil
})

// WantSweep checks that the listener's file has every packet of speakSweep unchanged, from the first that arrived. Unlike
// sequence numbers, this also reveals a frame that a home has concealed or skipped. Each move of the home may repeat the
// audio by which the path became longer. A listener who moves meanwhile may skip the rest of that repetition, but nothing new.
func (l OggListener) WantSweep(t *testing.T, homeMoves int) {
	t.Helper()
	const repeatMax = 20
	sent, err := SweepPackets()
	noError(t, err)
	r, err := opus.NewReader(l.ogg)
	noError(t, err)
	behind := 0 // how many frames after the previous one were heard already
	for n, previous := 0, -1; ; n++ {
		p, err := r.Next()
		if errors.Is(err, io.EOF) && previous >= 0 {
			return
		}
		noError(t, err)
		i := slices.IndexFunc(sent, func(b []byte) bool { return bytes.Equal(b, p.Payload) })
		switch repeated := (previous + 1 - i + len(sent)) % len(sent); {
		case previous < 0: // a program begins with silence
		case i < 0:
			t.Errorf("packet %d, after frame %d, is not from the sweep", n, previous)
			continue
		case repeated == 0:
			behind = max(behind-1, 0)
		case repeated <= repeatMax && homeMoves > 0:
			homeMoves, behind = homeMoves-1, behind+repeated-1
		case len(sent)-repeated <= behind && homeMoves > 0:
			homeMoves, behind = homeMoves-1, max(behind-(len(sent)-repeated)-1, 0)
		default:
			t.Errorf("packet %d is frame %d of the sweep, and follows frame %d", n, i, previous)
		}
		previous = i
	}
}

const (
	// correlationMin is how well received speech must correlate with the original. Opus at 32 kbit/s reaches about 0.95.
	correlationMin = 0.85
	// energyMissingMax is the share of the speech's energy that may be missing. It is less than one frame in ten seconds.
	energyMissingMax = 0.001
	// driftMax is how far speech may shift in time. The mixer may adjust a speaker's delay by as much at any time.
	driftMax = 30 * time.Millisecond
)

// SpeakFile starts `rotunda speak --file` with the given content.
func SpeakFile(t *testing.T, u *User, id rotunda.RoomID, content []byte) *Participant {
	t.Helper()
	file := filepath.Join(t.TempDir(), "talk")
	noError(t, os.WriteFile(file, content, 0o600))
	return u.SpeakWith(id, participant.SpeakOptions{Source: source.Options{File: file}})
}

// SyntheticSpeech returns ten seconds of speech, as samples and as a WAV file.
func SyntheticSpeech(t *testing.T) (samples []float32, wav []byte) {
	t.Helper()
	samples = pcm.Speech(1, 10*pcm.Rate)
	var b bytes.Buffer
	noError(t, pcm.WriteWAV(&b, pcm.Rate, samples))
	return samples, b.Bytes()
}

// OggListener is a client of `rotunda listen --out`. Read ogg only after the client has ended.
type OggListener struct {
	*FailoverListener
	ogg *bytes.Buffer
}

// ListenToOgg starts an OggListener.
func ListenToOgg(u *User, id rotunda.RoomID, rewind time.Duration) OggListener {
	ogg := &bytes.Buffer{}
	return OggListener{u.ListenWith(id, participant.ListenOptions{Rewind: rewind, Sink: sink.Options{File: "-", Stdout: ogg}}), ogg}
}

// WantSpeech checks that the listener's file has all of the speech within its first 14 seconds.
func (l OggListener) WantSpeech(t *testing.T, said []float32) {
	t.Helper()
	got, err := opus.DecodeFile(l.ogg, 22*pcm.Rate)
	noError(t, err)
	like := pcm.Compare(said, got, 4*pcm.Rate)
	drift := rotunda.DurationOf(like.Drift)
	if like.Correlation < correlationMin || like.Missing > energyMissingMax || drift.Abs() > driftMax {
		t.Errorf("the speech has a correlation of %.3f, lacks %.4f of its energy and drifts by %v; want %v, %v and %v",
			like.Correlation, like.Missing, drift, correlationMin, energyMissingMax, driftMax)
	}
}

// WantGapless checks that a stream had at least the given number of packets, and that none was missing or late.
func WantGapless(t *testing.T, s sink.Summary, least uint64) {
	t.Helper()
	if s.Missing > 0 || s.LongestGap > 0 || s.Expected < least {
		t.Errorf("%d of %d packets are missing, with a gap of %v ms; want 0 of at least %d, and no gap", s.Missing, s.Expected, s.LongestGap, least)
	}
}
