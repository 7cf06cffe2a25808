package loudness

import "rotunda/node/audio/pcm"

// Weighting is the K-weighting filter of ITU-R BS.1770 for one channel at 48 kHz. The zero value is ready to use.
type Weighting struct{ shelf, highPass biquad }

// Power filters every stride-th sample, and returns the mean square of the results.
func (w *Weighting) Power(samples []float32, stride int) (power float64) {
	if w.shelf.b0 == 0 {
		w.shelf, w.highPass = kWeighting(pcm.Rate)
	}
	// The filters are written out so that their state stays in registers. The offset keeps it out of the denormal range.
	s, h := &w.shelf, &w.highPass
	s1, s2, h1, h2 := s.z1, s.z2, h.z1, h.z2
	for i := 0; i < len(samples); i += stride {
		x := float64(samples[i]) + 1e-20
		y := s.b0*x + s1
		s1, s2 = s.b1*x+s2-s.a1*y, s.b2*x-s.a2*y
		z := h.b0*y + h1
		h1, h2 = h.b1*y+h2-h.a1*z, h.b2*y-h.a2*z
		power += z * z
	}
	s.z1, s.z2, h.z1, h.z2 = s1, s2, h1, h2
	return power / float64((len(samples)+stride-1)/stride)
}
