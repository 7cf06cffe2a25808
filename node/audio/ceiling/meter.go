package ceiling

import (
	"math"

	"rotunda"
	"rotunda/node/audio/loudness"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

const (
	// A sender's level is false if it differs from the measured one by more than levelError dB in falseFrames consecutive
	// frames. The codec's delay can cause that in two. Levels beyond levelFloor, in -dBov, count as equal.
	levelError, falseFrames, levelFloor = 12, 3, 60
	// distrustFrames is for how many frames the measured level then replaces the sender's.
	distrustFrames = 500
	// settleFrames is for how many frames a loss or a reordering affects the decoder's output.
	settleFrames = 6
)

// A Meter measures one stream of 20 ms frames. The zero value is ready to use, and allocates a decoder for the first frame.
type Meter struct {
	decoder  mix.Decoder
	samples  []float32 // one frame, with the decoder's channels
	filters  [2]loudness.Weighting
	newest   rotunda.Seq
	power    float64 // of the last frame
	wrong    int     // consecutive frames with a wrong level
	distrust int     // remaining frames whose level is replaced
	settling int     // remaining frames whose audio Audio does not return
	decoded  bool    // samples hold the last frame
}

// Measure sets f.Loudness, and corrects f.Level if the sender reports false levels. A frame that cannot be decoded counts as the loudest.
func (m *Meter) Measure(f *rotunda.Frame) {
	if m.decoded = false; m.newest != 0 && f.Seq != m.newest+1 {
		m.Interrupt()
	}
	info, err := packet.Parse(f.Payload)
	if err == nil && info.Empty && m.power < pausePower { // after a loud frame, decoders would continue its audio
		f.Loudness, m.newest = loudnessOf(0), max(m.newest, f.Seq)
		return
	}
	if err != nil || m.prepare(info.Stereo) != nil {
		f.Loudness = loudnessOf(math.Inf(1))
		return
	}
	recovered := 0.0
	if m.newest != 0 && f.Seq > m.newest+1 && !info.Empty { // listeners may play the packet's copy of the lost one
		recovered = m.weigh(m.decoder.DecodeLost(f.Payload, m.samples))
	}
	m.newest, m.power = max(m.newest, f.Seq), m.weigh(m.decoder.Decode(f.Payload, m.samples))
	if f.Loudness = loudnessOf(max(m.power, recovered)); math.IsInf(m.power, 1) {
		m.decoder = nil
	} else if !info.Empty {
		m.correctLevel(f)
		m.decoded, m.settling = m.settling == 0, max(0, m.settling-1)
	}
}

// Audio returns the samples of the last frame, which are valid until the next call of Measure, and their pitch period.
// It returns nil unless the stream is mono and its recent frames came in order.
func (m *Meter) Audio() (samples []float32, pitch int) {
	if !m.decoded || len(m.samples) != frameSamples {
		return nil, 0
	}
	return m.samples, m.decoder.Pitch()
}

// Interrupt makes Audio return nil until the frames so far no longer affect the decoder.
func (m *Meter) Interrupt() { m.decoded, m.settling = false, settleFrames }

// prepare creates a decoder with enough channels.
func (m *Meter) prepare(stereo bool) error {
	channels := 1
	if stereo {
		channels = 2
	}
	if m.decoder != nil && len(m.samples) >= channels*frameSamples {
		return nil
	}
	decoder, err := opus.Codecs().NewDecoder(channels)
	if err == nil {
		m.decoder, m.samples, m.filters = decoder, make([]float32, channels*frameSamples), [2]loudness.Weighting{}
	}
	return err
}

// weigh returns the power of the n samples that the decoder has returned with err. It is infinite if they are invalid.
func (m *Meter) weigh(n int, err error) (power float64) {
	if len(m.samples) == frameSamples {
		power = 2 * m.filters[0].Power(m.samples, 1)
	} else {
		power = m.filters[0].Power(m.samples, 2) + m.filters[1].Power(m.samples[1:], 2)
	}
	if err != nil || n != frameSamples || math.IsNaN(power) {
		return math.Inf(1)
	}
	return power
}

func (m *Meter) correctLevel(f *rotunda.Frame) {
	level := pcm.Level(m.samples)
	if difference := int(min(level, levelFloor)) - int(min(f.Level, levelFloor)); max(difference, -difference) <= levelError {
		m.wrong = 0
	} else if m.wrong++; m.wrong >= falseFrames {
		m.distrust = distrustFrames
	}
	if m.distrust == 0 {
		return
	}
	if m.distrust, f.Level = m.distrust-1, level; level == rotunda.LevelUnknown {
		f.Level--
	}
}
