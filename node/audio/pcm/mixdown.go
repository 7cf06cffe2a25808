package pcm

import "math"

// Mixdown makes one channel of several. Where the two of a stereo pair cancel each other out, as with a cable that is wired the wrong way
// round, one of them is turned over: what a player with two loudspeakers makes heard is heard. The zero value is ready.
type Mixdown struct {
	sum, difference float64 // mean squares of the pair's, lately
	turned          float32 // share of the second channel's sign that is turned over: 0 to 1
	begun           bool
}

const (
	// mixdownPiece is how many samples are judged together: 10 ms at 48 kHz.
	mixdownPiece = 480
	// mixdownWeight is the share of the newest piece in the running means.
	mixdownWeight = .1
	// mixdownApart is how much weaker the sum of the pair must be than their difference before one is turned over: 9 dB.
	mixdownApart = 8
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
			dst = append(dst, tame(sum/float32(channels)))
		}
		return dst
	}
	for len(x) >= 2 {
		n := min(len(x)/2, mixdownPiece)
		dst = m.pair(dst, x[:2*n])
		x = x[2*n:]
	}
	return dst
}

// pair mixes a piece of two channels.
func (m *Mixdown) pair(dst, x []float32) []float32 {
	var sum, difference float64
	for i := 0; i < len(x); i += 2 {
		a, b := float64(tame(x[i])), float64(tame(x[i+1]))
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
	to := m.turned
	switch {
	case m.difference > mixdownApart*m.sum:
		to = 1
	case m.sum >= m.difference:
		to = 0
	}
	if !m.begun {
		m.begun, m.turned = sum+difference > 0, to
	}
	from, step := m.turned, (to-m.turned)/float32(len(x)/2)
	for i := 0; i < len(x); i += 2 {
		from += step
		dst = append(dst, (tame(x[i])+(1-2*from)*tame(x[i+1]))/2)
	}
	m.turned = to
	return dst
}

// Apart reports whether the two of a pair cancel each other out at present.
func (m *Mixdown) Apart() bool { return m.turned > 0 }

// Wide reports whether the two of a pair differ so much that they are worth two channels: by more than a thousandth of their power.
func (m *Mixdown) Wide() bool { return m.difference > m.sum/1000 && !m.Apart() }

func tame(v float32) float32 {
	if math.IsNaN(float64(v)) {
		return 0
	}
	return max(-8, min(8, v))
}
