package pcm

import "math"

const (
	zeroCrossings = 24   // of the sinc on each side, at the lower of the two rates
	phasesMax     = 2048 // filters that are tabulated; ratios that need more take the nearest, an error below -66 dB
)

// Resample converts x between sample rates (both positive) with a windowed sinc, cut off just below half the lower rate. The first
// output sample is at the time of the first input sample.
func Resample(x []float32, from, to int) []float32 {
	if from == to || len(x) == 0 {
		return append([]float32(nil), x...)
	}
	r := NewResampler(from, to)
	out := r.Add(make([]float32, 0, int64(len(x))*int64(to)/int64(from)), x)
	return r.End(out)
}

// Resampler is Resample for sound that comes in pieces. It holds a few milliseconds. Make it with NewResampler.
type Resampler struct {
	from, to int64
	half     int
	table    [][]float32
	in       []float32 // that may still be needed
	first    int64     // number of the first of them
	next     int64     // number of the next output sample
}

// NewResampler converts from one sample rate to another, both positive.
func NewResampler(from, to int) *Resampler {
	r := &Resampler{from: int64(from), to: int64(to)}
	if from == to {
		return r
	}
	cutoff := .95 * min(1, float64(to)/float64(from)) // share of the input's half rate
	r.half = int(math.Ceil(zeroCrossings / cutoff))
	r.table = make([][]float32, min(to/gcd(from, to), phasesMax))
	for i := range r.table {
		r.table[i] = sinc(float64(i)/float64(len(r.table)), r.half, cutoff)
	}
	r.first = 1 - int64(r.half)
	r.in = make([]float32, r.half-1) // before the beginning there is silence
	return r
}

// Add takes the next samples and appends what can be made with them to dst.
func (r *Resampler) Add(dst, x []float32) []float32 {
	if r.from == r.to {
		return append(dst, x...)
	}
	r.in = append(r.in, x...)
	for {
		pos := r.next * r.from
		at := int(pos/r.to - r.first) // in r.in
		if at+r.half >= len(r.in) {
			break
		}
		taps := r.table[pos%r.to*int64(len(r.table))/r.to]
		sum := float32(0)
		for k, v := range r.in[at-r.half+1:][:len(taps)] {
			sum += taps[k] * v
		}
		dst = append(dst, sum)
		r.next++
	}
	if done := int(r.next*r.from/r.to-r.first) - r.half + 1; done > 0 {
		done = min(done, len(r.in))
		r.in = r.in[:copy(r.in, r.in[done:])]
		r.first += int64(done)
	}
	return dst
}

// End appends the last samples: as many have been made then as the sound lasts.
func (r *Resampler) End(dst []float32) []float32 {
	if r.from == r.to {
		return dst
	}
	left := (r.first+int64(len(r.in)))*r.to/r.from - r.next
	all := r.Add(dst, make([]float32, r.half+1))
	return all[:min(int64(len(all)), int64(len(dst))+left)]
}

// sinc is the filter for an output that lies frac of a sample behind an input: 2·half taps under a Blackman window, of unit sum.
func sinc(frac float64, half int, cutoff float64) []float32 {
	taps := make([]float64, 2*half)
	sum := 0.0
	for k := range taps {
		t := float64(k-half+1) - frac // in input samples
		v := cutoff
		if t != 0 {
			v = math.Sin(math.Pi*cutoff*t) / (math.Pi * t)
		}
		w := t / float64(half)
		if w <= -1 || w >= 1 {
			continue
		}
		taps[k] = v * (.42 + .5*math.Cos(math.Pi*w) + .08*math.Cos(2*math.Pi*w))
		sum += taps[k]
	}
	out := make([]float32, len(taps))
	for k, v := range taps {
		out[k] = float32(v / sum)
	}
	return out
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
