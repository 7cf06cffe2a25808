package loudness

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"testing"
)

// step is a part of a signal in testdata/vectors.json. A level of 0 means that the component is absent.
type step struct {
	Seconds, Noise, Tone, Hertz, Gain float64
	On                                int
	Speech                            bool
}

// frame generates the n-th frame of a step.
func (s step) frame(n, rate int, random *rand.Rand) []float32 {
	frame := make([]float32, rate/framesPerSecond)
	for i := range frame {
		x := 0.0
		if s.Noise != 0 {
			x = amplitude(s.Noise) * math.Sqrt(3) * (2*random.Float64() - 1)
		}
		if n%15 < s.On {
			x += amplitude(s.Tone) * math.Sqrt2 * math.Sin(2*math.Pi*s.Hertz*float64(n*len(frame)+i)/float64(rate))
		}
		frame[i] = float32(x)
	}
	return frame
}

func amplitude(decibels float64) float64 { return math.Pow(10, decibels/20) }

// The web client's tests run the same vectors.
func TestVectors(t *testing.T) {
	data, err := os.ReadFile("testdata/vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors struct {
		Rates []int
		Cases []struct {
			Name  string
			Steps []step
		}
	}
	if err := json.Unmarshal(data, &vectors); err != nil || len(vectors.Cases) == 0 {
		t.Fatalf("%d cases, %v", len(vectors.Cases), err)
	}
	for _, c := range vectors.Cases {
		for _, rate := range vectors.Rates {
			t.Run(fmt.Sprintf("%s at %d Hz", c.Name, rate), func(t *testing.T) {
				tracker, random := NewTracker(rate), rand.New(rand.NewPCG(1, 1))
				for i, s := range c.Steps {
					speech, gain := false, 0.0
					for n := range int(math.Round(s.Seconds * framesPerSecond)) {
						a := tracker.Add(s.frame(n, rate, random))
						speech, gain = speech || a.Speech, a.Gain
					}
					if speech != s.Speech || math.Abs(gain-s.Gain) > 0.2 {
						t.Errorf("step %d: speech %t, gain %.2f dB; want %t, %.1f dB", i, speech, gain, s.Speech, s.Gain)
					}
				}
			})
		}
	}
}
