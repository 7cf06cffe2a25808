package mix

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	"rotunda/node/audio/pcm"
)

// Whatever goes in, nothing beyond the ceiling comes out; and what never peaks comes out as it went in, one block later.
func TestLimiterProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newLimiter()
		var in, out []float32
		tame := rapid.Bool().Draw(t, "tame")
		for range rapid.IntRange(1, 12).Draw(t, "windows") {
			x := make([]float32, window)
			for b := 0; b < window; b += limitBlock {
				amplitude := rapid.Float64Range(0, 30).Draw(t, "amplitude")
				if tame {
					amplitude = min(amplitude, ceiling)
				}
				(&pcm.Tone{Hertz: 900, Amplitude: amplitude}).Fill(x[b : b+limitBlock])
			}
			in = append(in, x...)
			l.process(x)
			out = append(out, x...)
		}
		for i, v := range out {
			if v > ceiling+1e-4 || v < -ceiling-1e-4 {
				t.Fatalf("sample %d is %v", i, v)
			}
			if tame && i >= limitBlock && v != in[i-limitBlock] {
				t.Fatalf("sample %d was changed from %v to %v", i, in[i-limitBlock], v)
			}
		}
	})
}

// After a peak the gain comes back within a second, and no faster than 1 dB in 20 ms: no pumping.
func TestLimiterReleasesSlowly(t *testing.T) {
	l := newLimiter()
	quiet := pcm.Tone{Hertz: 1000, Amplitude: .1}
	loud := pcm.Tone{Hertz: 1000, Amplitude: 3}
	var x block
	loud.Fill(x[:])
	l.process(x[:])
	last, fastest := 0.0, 0.0
	for i := range 100 {
		quiet.Fill(x[:])
		l.process(x[:])
		level := 20 * math.Log10(pcm.ToneAmplitude(x[:], 1000)/.1)
		if i > 1 {
			fastest = max(fastest, level-last)
		}
		last = level
	}
	if math.Abs(last) > .1 || fastest > 1.2 {
		t.Errorf("%.2f dB after 2 s, rising by up to %.2f dB in 20 ms", last, fastest)
	}
}
