package mix_test

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/pcm"
)

// Five of eight speakers are mixed, until one pauses or a louder one starts. The others are neither
// decoded nor named, and nobody is cut off in the middle of a sample.
func TestCrowdTalks(t *testing.T) {
	const people, voices = 8, 5
	rec := &recorder{}
	m := tap(mix.Options{}, mix.Codecs{
		NewDecoder: func(int) (mix.Decoder, error) { return &hum{pcm.Tone{Hertz: 110, Amplitude: .1}}, nil },
		NewEncoder: func(int, int) (mix.Encoder, error) { return rec, nil },
	})
	for id := rotunda.SSRC(1); id <= people; id++ {
		m.Add(id)
	}
	i := 0
	talk := func(d time.Duration, levels [people]uint8) []rotunda.SSRC {
		for end := i + int(d/rotunda.FrameDuration); i < end; i++ {
			now := start.Add(time.Duration(i) * rotunda.FrameDuration)
			for k, level := range levels {
				if level < 127 {
					m.Push(now, rotunda.SSRC(k+1), &rotunda.Frame{Seq: rotunda.Seq(i), Timestamp: uint32(i) * frame, Level: level, Payload: []byte{15 << 3, 1}})
				}
			}
			if f, _ := m.Tick(now); f.Sources.Len() > voices {
				t.Fatalf("%d are heard at once", f.Sources.Len())
			}
		}
		heard := m.sources
		slices.Sort(heard)
		return heard
	}
	want := func(what string, got []rotunda.SSRC, want ...rotunda.SSRC) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v are heard, want %v", what, got, want)
		}
	}
	const talks, silent = 23, 127 // hum is as loud as that
	all := [people]uint8{talks, talks, talks, talks, talks, talks, talks, talks}
	want("all talk", talk(2*time.Second, all), 1, 2, 3, 4, 5)
	before := m.Stats().Decoded
	talk(time.Second, all)
	if n := m.Stats().Decoded - before; n != voices*50 {
		t.Errorf("%d packets were decoded in a second, want those of %d voices", n, voices)
	}
	all[1] = silent
	want("one pauses", talk(time.Second, all), 1, 3, 4, 5, 6)
	all[1] = talks
	want("and goes on", talk(time.Second, all), 1, 3, 4, 5, 6)
	all[7] = talks - 6
	heard := talk(time.Second, all)
	if len(heard) != voices || !slices.Contains(heard, 8) {
		t.Errorf("a speaker is 6 dB louder: %v are heard, want 8 among %d", heard, voices)
	}
	steepest := float32(0)
	for k := pcm.Rate; k < len(rec.heard); k++ {
		steepest = max(steepest, rec.heard[k]-rec.heard[k-1], rec.heard[k-1]-rec.heard[k])
	}
	if steepest > .02 { // five tones of 110 Hz: .0072
		t.Errorf("a step of %v between two samples", steepest)
	}
}
