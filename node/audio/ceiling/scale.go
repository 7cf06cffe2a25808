package ceiling

import (
	"math"

	"rotunda/node/audio/loudness"
)

// A scale measures consecutive frames of mono or interleaved stereo audio.
type scale [2]loudness.Weighting

// A reading describes one frame on two channels.
type reading struct {
	power      float64 // K-weighted, but at least half of unweighted, so that infrasound counts
	unweighted float64
	peak       float64 // the square of the largest sample
}

// invalid is the reading of a frame that cannot be decoded.
var invalid = reading{power: math.Inf(1)}

func (s *scale) read(x []float32) (r reading) {
	var sum, peak float32
	for _, v := range x {
		if sum += v * v; v*v > peak {
			peak = v * v
		}
	}
	if len(x) == frameSamples {
		r.power = 2 * s[0].Power(x, 1)
	} else {
		r.power = s[0].Power(x, 2) + s[1].Power(x[1:], 2)
	}
	r.unweighted, r.peak = 2*float64(sum)/float64(len(x)), float64(peak)
	if r.power = max(r.power, r.unweighted/2); math.IsNaN(r.power) || math.IsInf(r.power, 0) {
		return invalid
	}
	return r
}

// peaks reports whether the frame has a peak above +2 dBFS, or a click: a peak above -3 dBFS that is 18 dB above the frame's mean.
// Decoded speech reaches full scale, but only in loud frames.
func (r reading) peaks() bool { return r.peak > 1.6 || r.peak > .5 && r.peak > 32*r.unweighted }
