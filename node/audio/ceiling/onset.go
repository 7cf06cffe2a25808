package ceiling

import (
	"sync"

	"rotunda/node/audio/loudness"
	"rotunda/node/audio/opus"
)

// CELT codes the energy of a frame relative to the previous one (RFC 6716 §4.3.2.1). An onset is therefore up to 27 dB louder in a decoder
// that has not received the pause before it: that of a new home, of a new listener, or of a listener who was receiving another
// speaker. The error in dB halves with each frame.

// onsetFrames is the number of frames in which that error is significant.
const onsetFrames = 3

// clearedPower is the power assumed for a frame that is too quiet for rotunda.Frame.Loudness to represent.
var clearedPower = powerOf(-64)

// A probe is a pooled decoder and its output buffer.
type probe struct {
	decoder *opus.Decoder
	samples [2 * frameSamples]float32
}

var probes sync.Pool

// hiddenPower returns the power of the newest frame in a decoder that starts with the frame's onset. It returns 0 unless that exceeds
// twice the measured power. It also returns 0 during limiting, because re-encoded frames are independent.
func (s *limiterState) hiddenPower(payload []byte) float64 {
	var rising int64
	for rising <= onsetFrames && s.in.rises(s.newest-rising) {
		rising++
	}
	if s.gain > 0 || rising == 0 || rising > onsetFrames {
		return 0
	}
	var packets [onsetFrames][]byte
	for i := range rising - 1 {
		packets[i] = s.attenuator.before(int(rising - 1 - i))
	}
	packets[rising-1] = payload
	if power := powerFromStart(packets[:rising]); power > 2*float64(*s.in.at(s.newest)) {
		return power
	}
	return 0
}

// rises reports whether a frame could exceed loudPower if the decoder's previous frame had been at loudPower.
func (h *history) rises(index int64) bool {
	power, previous := float64(*h.at(index)), float64(*h.at(index - 1))
	if previous < powers[2] {
		previous = clearedPower
	}
	return power*power > loudPower*previous
}

// powerFromStart returns the power of the last packet in a decoder that starts with the first. It is 0 if that packet cannot be decoded.
func powerFromStart(packets [][]byte) (power float64) {
	p, ok := probes.Get().(*probe)
	if !ok {
		decoder, err := opus.NewStereoDecoder()
		if err != nil {
			return 0
		}
		p = &probe{decoder: decoder}
	}
	defer probes.Put(p)
	p.decoder.Reset()
	var left, right loudness.Weighting
	for _, packet := range packets {
		power = 0
		if n, err := p.decoder.Decode(packet, p.samples[:]); err == nil && n == frameSamples {
			power = left.Power(p.samples[:], 2) + right.Power(p.samples[1:], 2)
		}
	}
	return power
}
