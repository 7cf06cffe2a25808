package mix_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/pcm"
)

// The program's timestamps do not drift over ten minutes of overlapping speech, mutes and rejoins. Drift would delay
// players and put recordings out of sync.
func TestProgramDoesNotDrift(t *testing.T) {
	t.Parallel()
	m := tap(mix.Options{}, mix.Codecs{
		NewDecoder: func(int) (mix.Decoder, error) { return &hum{pcm.Tone{Hertz: 300, Amplitude: .1}}, nil },
		NewEncoder: func(int, int) (mix.Encoder, error) { return deaf{}, nil },
	})
	random, talks := rand.New(rand.NewPCG(1, 2)), map[rotunda.SSRC]bool{}
	people := []rotunda.SSRC{1, 2}
	for _, id := range people {
		m.Add(id)
	}
	for i := range 10 * 60 * 50 {
		now := start.Add(time.Duration(i) * rotunda.FrameDuration)
		for _, id := range people {
			if random.IntN(20) == 0 {
				talks[id] = !talks[id]
			}
			if random.IntN(40) == 0 {
				m.Remove(id)
				m.Add(id)
			}
			f := rotunda.Frame{Seq: rotunda.Seq(i + 1), Timestamp: uint32(i) * frame, Level: 70, Payload: []byte{15 << 3, byte(i >> 8), byte(i), 1}}
			if talks[id] {
				f.Level = 20
			}
			m.Push(now.Add(time.Duration(id)*3*time.Millisecond), id, &f)
		}
		for end := now.Add(rotunda.FrameDuration - time.Millisecond); !m.Next().After(end); {
			m.Mixer.Tick(end)
		}
		for _, f := range m.frames {
			if off := int(f.Timestamp) - i*frame; off < -2*frame || off > 2*frame {
				t.Fatalf("after %v the program has drifted by %d ticks", now.Sub(start), off)
			}
		}
		m.frames = nil
	}
}
