package ceiling

import (
	"math"

	"rotunda"
	"rotunda/node/audio/loudness"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

const (
	// bitrate is that of limited audio, which is mono.
	bitrate = 48_000
	// primeFrames is the number of earlier packets that bring a new decoder up to date.
	primeFrames = 4
	// fallSamples is the length of the ramp to a lower gain, 1 ms. A higher gain is reached at the end of the frame.
	fallSamples = 48
)

// attenuator re-encodes a stream at a lower volume. It has codecs only while it does.
type attenuator struct {
	recent [primeFrames][]byte // a ring of the packets that passed unchanged
	oldest int
	*codecs
}

type codecs struct {
	decoder   mix.Decoder
	encoder   mix.Encoder
	filter    loudness.Weighting // has received the output
	amplitude float32            // the gain at the end of the last frame
	samples   [frameSamples]float32
	packet    [rotunda.PayloadMax]byte
}

// remember keeps a packet that passes unchanged.
func (a *attenuator) remember(payload []byte) {
	a.recent[a.oldest] = append(a.recent[a.oldest][:0], payload...)
	a.oldest = (a.oldest + 1) % primeFrames
}

// before returns the packet that was remembered n calls ago, for n from 1 to primeFrames.
func (a *attenuator) before(n int) []byte { return a.recent[(a.oldest+primeFrames-n)%primeFrames] }

func (a *attenuator) stop() { a.codecs = nil }

// start creates the codecs, and primes the decoder.
func (a *attenuator) start() (err error) {
	c := &codecs{amplitude: 1}
	if c.decoder, err = opus.Codecs().NewDecoder(1); err != nil {
		return err
	}
	if c.encoder, err = opus.Codecs().NewEncoder(1, bitrate); err != nil {
		return err
	}
	// Listeners' decoders have the state of the original, or of another node's encoder, and would predict the wrong energy from it.
	c.encoder.Independent(true)
	for i := range primeFrames {
		p := &a.recent[(a.oldest+i)%primeFrames]
		_, _ = c.decoder.Decode(*p, c.samples[:]) // a missing or corrupt packet is skipped
		*p = (*p)[:0]
	}
	a.codecs = c
	return nil
}

// replace sets the payload and the level of f to its audio with a power gain, or quieter if that would exceed powerMax. It returns
// the new power, and reports whether the frame could be re-encoded.
func (a *attenuator) replace(f *rotunda.Frame, gain, powerMax float64) (power float64, ok bool) {
	if a.codecs == nil && a.start() != nil {
		return 0, false
	}
	x := a.samples[:]
	if n, err := a.decoder.Decode(f.Payload, x); err != nil || n != len(x) {
		return 0, false
	}
	if p := pcm.Power(x); math.IsNaN(p) || math.IsInf(p, 0) { // it would stay in the decoder's state
		a.stop()
		return 0, false
	}
	a.ramp(float32(math.Sqrt(gain)))
	// This decoder's output is measured again, because it can differ from the Meter's after a loss.
	filter := a.filter
	if power = 2 * filter.Power(x, 1); power > powerMax {
		scale := float32(math.Sqrt(powerMax / power))
		for i := range x {
			x[i] *= scale
		}
		a.amplitude, filter = a.amplitude*scale, a.filter
		power = 2 * filter.Power(x, 1)
	}
	a.filter = filter
	n, err := a.encoder.Encode(x, a.packet[:])
	if err != nil || n <= 0 {
		return 0, false
	}
	f.Payload, f.Level, f.Loudness = a.packet[:n], pcm.Level(x), loudnessOf(power)
	return power, true
}

// ramp multiplies the samples by a gain that moves from the previous one to amplitude.
func (c *codecs) ramp(amplitude float32) {
	over := frameSamples
	if amplitude < c.amplitude*.9 {
		over, c.amplitude = fallSamples, min(c.amplitude, 2*amplitude) // the start of a blast must not pass
	}
	for i := range c.samples {
		c.samples[i] *= c.amplitude + (amplitude-c.amplitude)*min(1, float32(i+1)/float32(over))
	}
	c.amplitude = amplitude
}
