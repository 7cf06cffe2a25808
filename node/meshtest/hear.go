package meshtest

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/audio/pcm"
)

// Parameters of the tone detector, which works at 16 kHz.
const (
	decimation     = 3
	windowSamples  = 192 // 12 ms
	hopSamples     = 40  // 2.5 ms
	hopsMin        = 2   // finds a symbol that the mixer has shortened by half
	purityMin      = 3   // power of a tone relative to the next strongest
	amplitudeMin   = symbolAmplitude / 8
	blurredMin     = symbolAmplitude / 3 // amplitude of a tone that is not pure, as in a crossfade; it needs one more hop
	matchMin       = 7                   // consecutive tones that identify a position without context
	searchDistance = 4                   // how far from its predecessor's number a tone outside such a match is looked for
)

// Symbol is a tone that was found in an output.
type Symbol struct {
	Number int           // frames since the start of the voice; -1 if the tone fits nowhere
	At     time.Duration // position in the output
	tone   byte
}

// Hear returns the voice's symbols in 48 kHz audio, in the order in which they occur.
func (v Voice) Hear(samples []float32) []Symbol {
	symbols := v.detect(samples)
	tones := make([]byte, len(symbols))
	for i, s := range symbols {
		tones[i] = s.tone
	}
	for i := 0; i+matchMin <= len(symbols); i++ {
		first := bytes.Index(melody(), tones[i:i+matchMin])
		if first < 0 || symbols[i+matchMin-1].At-symbols[i].At > matchMin*rotunda.FrameDuration {
			continue
		}
		if symbols[i+1].At-symbols[i].At > 3*rotunda.FrameDuration/2 {
			continue // the first tone may come from the noise that conceals a long gap
		}
		for j := range matchMin {
			symbols[i+j].Number = first + j
		}
	}
	numberFragments(symbols)
	return symbols
}

// numberFragments numbers the symbols outside long matches by their neighbors.
func numberFragments(symbols []Symbol) {
	used := map[int]bool{}
	for _, s := range symbols {
		used[s.Number] = true
	}
	// extend tries to number symbol i from the one before it (step 1) or after it (step -1).
	extend := func(i, step, distance int) {
		s, neighbor := &symbols[i], symbols[i-step]
		if s.Number >= 0 || neighbor.Number < 0 || (s.At-neighbor.At).Abs() > Pause/2 {
			return
		}
		for d := 1; d <= distance; d++ {
			n := neighbor.Number + d*step
			if n < 0 || n >= symbolCount || used[n] {
				return
			}
			if melody()[n] == s.tone {
				s.Number, used[n] = n, true
				return
			}
		}
	}
	for _, distance := range []int{1, searchDistance} {
		for i := 1; i < len(symbols); i++ {
			extend(i, 1, distance)
		}
		for i := len(symbols) - 2; i >= 0; i-- {
			extend(i, -1, distance)
		}
	}
}

// detect returns the tones in the voice's band, without numbers.
func (v Voice) detect(samples []float32) (symbols []Symbol) {
	x := make([]float32, len(samples)/decimation+windowSamples) // with half a window of silence at each end
	for i := range len(samples) / decimation {
		x[i+windowSamples/2] = (samples[decimation*i] + samples[decimation*i+1] + samples[decimation*i+2]) / decimation
	}
	filters := v.newFilterBank()
	current, hops, pureHops, found := -1, 0, 0, false
	for i := 0; i+windowSamples <= len(x); i += hopSamples {
		tone, pure := filters.strongest(x[i:])
		if tone != current {
			current, hops, pureHops, found = tone, 0, 0, false
		}
		if hops++; pure {
			pureHops++
		}
		if found || current < 0 || pureHops < hopsMin && hops <= hopsMin {
			continue
		}
		found = true
		s := Symbol{Number: -1, At: rotunda.DurationOf(decimation * (i - (hops-1)*hopSamples)), tone: byte(current)}
		if n := len(symbols); n == 0 || symbols[n-1].tone != s.tone || s.At-symbols[n-1].At > 3*rotunda.FrameDuration {
			symbols = append(symbols, s)
		}
	}
	return symbols
}

// filterBank has a Goertzel filter for each tone of a voice.
type filterBank struct {
	window       [windowSamples]float64 // Hann, scaled so that the result is an amplitude
	coefficients [toneCount]float64
}

func (v Voice) newFilterBank() *filterBank {
	f := &filterBank{}
	for i := range f.window {
		f.window[i] = 2 * (1 - math.Cos(2*math.Pi*float64(i)/windowSamples)) / windowSamples
	}
	for tone := range f.coefficients {
		f.coefficients[tone] = 2 * math.Cos(2*math.Pi*v.hertz(byte(tone))*decimation/pcm.Rate)
	}
	return f
}

// strongest returns the strongest tone at the start of x, or -1 if it is too weak, and whether it reaches purityMin.
func (f *filterBank) strongest(x []float32) (best int, pure bool) {
	var windowed [windowSamples]float64
	var sum float64
	for i, w := range &f.window {
		windowed[i] = w * float64(x[i])
		sum += math.Abs(windowed[i])
	}
	if sum < amplitudeMin {
		return -1, false
	}
	var a, b [toneCount]float64
	for i := 0; i < windowSamples; i += 4 { // unrolled, because tests spend much of their time here
		w := (*[4]float64)(windowed[i:])
		for tone, c := range &f.coefficients {
			p := w[0] - b[tone] + c*a[tone]
			q := w[1] - a[tone] + c*p
			p = w[2] - p + c*q
			a[tone], b[tone] = w[3]-q+c*p, p
		}
	}
	best, most, second := -1, 0.0, 0.0
	for tone, c := range &f.coefficients {
		power := a[tone]*a[tone] + b[tone]*b[tone] - c*a[tone]*b[tone]
		if second = max(second, min(power, most)); power > most {
			best, most = tone, power
		}
	}
	pure = most >= purityMin*second
	if most < amplitudeMin*amplitudeMin || !pure && most < blurredMin*blurredMin {
		return -1, false
	}
	return best, pure
}

// Report compares an output with what was spoken.
type Report struct {
	Heard                        []Symbol // the first occurrence of each symbol
	Missing, Repeated, Reordered Numbers
}

// Check reports on the symbols between two positions of the voice. It recognizes a repetition or a reordering of at least
// 140 ms. Shorter pieces that are out of order count as missing.
func (v Voice) Check(samples []float32, from, to time.Duration) (r Report) {
	spoken := func(n int) bool {
		at := time.Duration(n) * rotunda.FrameDuration
		return at >= from && at < to && !v.silent(at, rotunda.FrameDuration)
	}
	heard, newest := map[int]bool{}, -1
	for _, s := range v.Hear(samples) {
		switch {
		case !spoken(s.Number):
			continue
		case heard[s.Number]:
			r.Repeated = append(r.Repeated, s.Number)
			continue
		case s.Number < newest:
			r.Reordered = append(r.Reordered, s.Number)
		}
		r.Heard, heard[s.Number], newest = append(r.Heard, s), true, max(newest, s.Number)
	}
	for n := range symbolCount {
		if spoken(n) && !heard[n] {
			r.Missing = append(r.Missing, n)
		}
	}
	return r
}

// Numbers lists symbols.
type Numbers []int

// Runs splits the list into runs of consecutive symbols.
func (ns Numbers) Runs() (runs []Numbers) {
	first := 0
	for i, n := range ns {
		if i+1 == len(ns) || ns[i+1] != n+1 {
			runs, first = append(runs, ns[first:i+1]), i+1
		}
	}
	return runs
}

// String returns the count and the positions in the voice, such as "3 frames [1.00-1.04s 2.50-2.52s]".
func (ns Numbers) String() string {
	var spans []string
	for _, run := range ns.Runs() {
		frame := rotunda.FrameDuration.Seconds()
		spans = append(spans, fmt.Sprintf("%.2f-%.2fs", float64(run[0])*frame, float64(run[0]+len(run))*frame))
	}
	return fmt.Sprintf("%d frames [%s]", len(ns), strings.Join(spans, " "))
}
