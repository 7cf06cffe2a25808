package pcm

import "math"

// Mixdown makes one channel of several. Where the two of a stereo pair cancel each other out, as with a cable that is wired the wrong way
// round, one of them is turned over: what a player with two loudspeakers makes heard is heard. The zero value is ready.
type Mixdown struct {
	sum, difference float64 // mean squares of the pair's, lately
	inverted        float32 // share of the second channel's sign that is turned over: 0 to 1
	begun           bool
}

const (
	// mixdownWindow is how many samples are judged together: 10 ms at 48 kHz.
	mixdownWindow = 480
	// mixdownWeight is the share of the newest piece in the running means.
	mixdownWeight = .1
	// mixdownInvertRatio is how much weaker the sum of the pair must be than their difference before one is turned over: 9 dB.
	mixdownInvertRatio = 8
)

// Mix appends the mean of the channels to dst; x holds a sample of each, one after another. What is not a number is silence, and what is
// far off scale is cut.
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

// mixStereo mixes a piece of two channels.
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

// Apart reports whether the two of a pair cancel each other out at present.
func (m *Mixdown) Apart() bool { return m.inverted > 0 }

// Wide reports whether the two of a pair differ so much that they are worth two channels: by more than a thousandth of their power.
func (m *Mixdown) Wide() bool { return m.difference > m.sum/1000 && !m.Apart() }

func clampSample(v float32) float32 {
	if math.IsNaN(float64(v)) {
		return 0
	}
	return max(-8, min(8, v))
}
