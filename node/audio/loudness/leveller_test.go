package loudness

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"rotunda/node/audio/pcm"
)

// level returns the levelled signal, aligned with x. x must be a whole number of frames.
func level(x []float32) []float32 {
	l := NewLeveller()
	out := append(slices.Clone(x), make([]float32, Lookahead*FrameSamples)...)
	for frame := range slices.Chunk(out, FrameSamples) {
		l.Process((*[FrameSamples]float32)(frame))
	}
	return out[Lookahead*FrameSamples:]
}

// integrated returns the gated loudness of x in LUFS (ITU-R BS.1770).
func integrated(x []float32) float64 {
	shelf, highPass := kWeighting(pcm.Rate)
	weighted := make([]float32, len(x))
	for i, v := range x {
		weighted[i] = float32(highPass.step(shelf.step(float64(v))))
	}
	meanAbove := func(gate float64) float64 {
		sum, n := 0.0, 0.0
		for at := 0; at+pcm.Rate*4/10 <= len(x); at += pcm.Rate / 10 {
			if p := pcm.Power(weighted[at : at+pcm.Rate*4/10]); lufs(p) > gate {
				sum, n = sum+p, n+1
			}
		}
		return lufs(sum / n)
	}
	return meanAbove(meanAbove(-70) - 10)
}

// speech returns synthetic speech of a loudness in LUFS.
func speech(seed uint64, seconds int, loudness float64) []float32 {
	x := pcm.Speech(seed, seconds*pcm.Rate)
	factor := float32(amplitude(loudness - integrated(x)))
	for i := range x {
		x[i] *= factor
	}
	return x
}

// withNoise adds white noise of a level in dBFS to x.
func withNoise(x []float32, decibels float64) []float32 {
	random, size := rand.New(rand.NewPCG(1, 1)), amplitude(decibels)
	for i := range x {
		x[i] += float32(size * random.NormFloat64())
	}
	return x
}

// Each speaker repeats a passage of 10 s, because different synthetic passages differ by several LU. Synthetic speech
// has higher peaks than real speech, for which the tracker is calibrated, and settles about 2 LU below the target.
func TestSpeakersAreEquallyLoud(t *testing.T) {
	var got []float64
	for seed, loudness := range []float64{-14, -24, -34, -44} {
		out := level(withNoise(slices.Repeat(speech(uint64(seed), 10, loudness), 2), loudness-30))
		got = append(got, integrated(out[10*pcm.Rate:]))
	}
	if low, high := slices.Min(got), slices.Max(got); high-low > 1 || low < Target-3 || high > Target {
		t.Errorf("the speakers have %.1f LUFS, want them within 1 LU of each other and at most 3 LU below %v", got, Target)
	}
}

// A pause keeps its level, even with typing in it, and the first word after the pause is levelled at once.
func TestPauseIsNotAmplified(t *testing.T) {
	const from, to = 8 * pcm.Rate, 12 * pcm.Rate
	words := speech(1, 8, -42)
	in := withNoise(slices.Concat(words, make([]float32, to-from), words), -70)
	for at := from + pcm.Rate; at < to-pcm.Rate; at += pcm.Rate / 7 {
		withNoise(in[at:at+pcm.Rate/50], -40)
	}
	out := level(in)
	for i := from + pcm.Rate*4/10; i < to-2*FrameSamples; i++ {
		if out[i] != in[i] {
			t.Fatalf("%.2f s into the pause, a sample of %g became %g", float64(i-from)/pcm.Rate, in[i], out[i])
		}
	}
	for _, part := range []int{pcm.Rate / 20, pcm.Rate} { // the first consonant, the first second
		if gain := 10 * math.Log10(pcm.Power(out[to:to+part])/pcm.Power(in[to:to+part])); gain < 16 {
			t.Errorf("the gain of the first %d ms after the pause is %.1f dB, want about 19", 1000*part/pcm.Rate, gain)
		}
	}
}

func TestNoiseAloneIsUnchanged(t *testing.T) {
	rumble := withNoise(make([]float32, 10*pcm.Rate), -70)
	for i := 1; i < len(rumble); i++ {
		rumble[i] += 0.999 * rumble[i-1]
	}
	for name, in := range map[string][]float32{"hiss": withNoise(make([]float32, 10*pcm.Rate), -50), "rumble": rumble} {
		for i := range in {
			if i/pcm.Rate%2 == 0 { // the noise switches on and off, so that it exceeds the noise floor
				in[i] /= 10
			}
		}
		if !slices.Equal(level(in), in) {
			t.Errorf("%s was changed", name)
		}
	}
}

func checkCeiling(t *testing.T, out []float32) {
	t.Helper()
	for i, x := range out {
		if !(math.Abs(float64(x)) <= ceiling+1e-6) {
			t.Fatalf("sample %d is %g, want at most %g", i, x, ceiling)
		}
	}
}

// A shout at full scale meets the highest gain. It is limited, and its waveform is not flattened.
func TestShoutDoesNotClip(t *testing.T) {
	shout := make([]float32, pcm.Rate)
	(&pcm.Tone{Hertz: 300, Amplitude: 1}).Fill(shout[123:])
	out := level(slices.Concat(withNoise(speech(2, 8, -52), -85), shout))
	checkCeiling(t, out)
	if r, _ := pcm.Correlate(shout[:2*FrameSamples], out[8*pcm.Rate:], 0); r < 0.999 {
		t.Errorf("the start of the shout correlates %.4f with its input, want 0.999", r)
	}
}

// FuzzLeveller inserts arbitrary samples into quiet speech.
func FuzzLeveller(f *testing.F) {
	f.Add(uint16(0), []byte{0, 0, 0xc0, 0x7f, 0, 0, 0x80, 0xff})     // NaN, -Inf
	f.Add(uint16(40000), []byte{0xff, 0xff, 0x7f, 0x7f, 1, 0, 0, 0}) // the largest and smallest numbers
	words := withNoise(speech(3, 2, -45), -80)
	f.Fuzz(func(t *testing.T, at uint16, data []byte) {
		in := slices.Clone(words)
		for i := int(at); len(data) >= 4 && i < len(in); i, data = i+1, data[4:] {
			in[i] = math.Float32frombits(binary.LittleEndian.Uint32(data))
		}
		checkCeiling(t, level(in))
	})
}
