package pcm

import "math"

// Mixdown mixes several channels down to mono. If the channels of a stereo pair cancel each other, as with a miswired
// cable, it inverts one of them, so that audio that is audible in stereo stays audible. The zero value is ready to use.
type Mixdown struct {
	sum, difference float64 // running mean squares of left+right and left-right
	inverted        float32 // how far the second channel is inverted: 0 to 1
	begun           bool
}

const (
	// mixdownWindow is the number of samples that are analyzed together: 10 ms at 48 kHz.
	mixdownWindow = 480
	// mixdownWeight is the weight of the newest window in the running means.
	mixdownWeight = .1
	// mixdownInvertRatio is the power ratio of difference to sum above which a channel is inverted: 9 dB.
	mixdownInvertRatio = 8
)

// Mix appends the mean of the interleaved channels in x to dst. NaN becomes silence, and values far out of range are
// clamped.
func (m *Mixdown) Mix(dst, x []float32, channels int) []float32 {
	if channels != 2 {
		for ; len(x) >= channels; x = x[channels:] {
			sum := float32(0)
			for _, v := range x[:channels] {
				sum += v
			}
			dst = append(dst, clampSample(sum/float32(channels)))
		}
		return dst
	}
	for len(x) >= 2 {
		n := min(len(x)/2, mixdownWindow)
		dst = m.mixStereo(dst, x[:2*n])
		x = x[2*n:]
	}
	return dst
}

// mixStereo mixes down one window of stereo samples.
func (m *Mixdown) mixStereo(dst, x []float32) []float32 {
	var sum, difference float64
	for i := 0; i < len(x); i += 2 {
		a, b := float64(clampSample(x[i])), float64(clampSample(x[i+1]))
		sum += (a + b) * (a + b)
		difference += (a - b) * (a - b)
	}
	weight := mixdownWeight
	if !m.begun {
		weight = 1
	}
	n := float64(len(x) / 2)
	m.sum += (sum/n - m.sum) * weight
	m.difference += (difference/n - m.difference) * weight
	to := m.inverted
	switch {
	case m.difference > mixdownInvertRatio*m.sum:
		to = 1
	case m.sum >= m.difference:
		to = 0
	}
	if !m.begun {
		m.begun, m.inverted = sum+difference > 0, to
	}
	from, step := m.inverted, (to-m.inverted)/float32(len(x)/2)
	for i := 0; i < len(x); i += 2 {
		from += step
		dst = append(dst, (clampSample(x[i])+(1-2*from)*clampSample(x[i+1]))/2)
	}
	m.inverted = to
	return dst
}

// OutOfPhase reports whether the stereo channels are currently out of phase and would cancel each other.
func (m *Mixdown) OutOfPhase() bool { return m.inverted > 0 }

// Wide reports whether the audio is worth encoding in stereo: the difference of the channels has more than a thousandth
// of the power of their sum, and they are not out of phase.
func (m *Mixdown) Wide() bool { return m.difference > m.sum/1000 && !m.OutOfPhase() }

func clampSample(v float32) float32 {
	if math.IsNaN(float64(v)) {
		return 0
	}
	return max(-8, min(8, v))
}
