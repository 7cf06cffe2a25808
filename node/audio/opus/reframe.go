package opus

import (
	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

const (
	// reframedBitrate is the bitrate of each channel of a re-encoded stream.
	reframedBitrate = 48000
	// encodeFor is the number of frames for which re-encoding continues after it was last needed. Every switch between two encoders is
	// slightly audible.
	encodeFor = 100
	// flushGapMax is the longest gap, in ticks, after which the incomplete frame before it is still completed.
	flushGapMax = rotunda.ClockRate
)

// reframedConfig returns the settings of a re-encoded stream.
func reframedConfig(channels int) EncoderConfig {
	return EncoderConfig{Application: Music, Bitrate: channels * reframedBitrate, LossPercent: -1, Stereo: channels == 2}
}

// A Reframer converts one stream of Opus packets to packets of 20 ms and at most PacketMax bytes, and measures their levels.
// It splits packets without loss where it can. It re-encodes other frame lengths, larger frames, stereo that has audio on
// only one side, which it moves to the center, and stereo with an inverted channel, which it corrects. The zero value is ready
// to use, and allocates nothing before the first packet.
type Reframer struct {
	dec      *Decoder // always stereo
	enc      *Encoder // nil until it is needed
	balance  pcm.Balance
	stereo   bool // re-encoded frames have two channels
	inverted bool // the right channel is negated before it is re-encoded
	afterGap bool // decoders have concealed a gap, so the next frame must not depend on their state
	encoding int  // frames that remain to be re-encoded

	position int64     // of the first sample of pending; a multiple of FrameSamples
	pending  []float32 // interleaved stereo; less than a frame between two calls
	decoded  []float32
	mono     []float32
	out      []byte
}

// Encodes reports whether the stream is being re-encoded, in which case every packet must be passed to Reframe.
func (r *Reframer) Encodes() bool { return r.encoding > 0 }

// Reset discards the buffered audio and releases the codecs.
func (r *Reframer) Reset() { *r = Reframer{balance: r.balance} }

// Reframe adds a packet that starts at a position in ticks, and calls out with each frame that is complete. Packets must be in order and must not
// overlap. The positions of frames are multiples of FrameSamples, and their payloads are valid during the call.
func (r *Reframer) Reframe(position int64, payload []byte, out func(position int64, payload []byte, level uint8)) error {
	info, err := packet.Parse(payload)
	if err != nil {
		return ErrCorrupt
	}
	if info.Frames > 1 && info.Ticks() != FrameSamples {
		for i, part := range packet.Split(payload) {
			if err := r.Reframe(position+int64(i*info.FrameTicks), part, out); err != nil {
				return err
			}
		}
		return nil
	}
	if err := r.seek(position, out); err != nil {
		return err
	}
	fits := info.Ticks() == FrameSamples && len(r.pending) == 0 && len(payload) <= PacketMax
	if fits && info.Empty {
		out(position, payload, pcm.Silence)
		return nil
	}
	samples, err := r.decode(payload, info.Ticks())
	if err != nil {
		return err
	}
	oneSided, inverted := false, false
	if info.Stereo {
		oneSided, inverted = r.balance.Add(samples)
	}
	if r.stereo, r.inverted = info.Stereo && !oneSided, inverted; !fits || oneSided || inverted {
		r.encoding = encodeFor
	}
	if r.encoding == 0 {
		r.enc = nil
		out(position, payload, pcm.Level(r.downmix(samples)))
		return nil
	}
	return r.encode(samples, out)
}

// seek continues the stream at a position. It conceals the missing parts of the frames on both sides of a gap.
func (r *Reframer) seek(position int64, out func(int64, []byte, uint8)) error {
	if start := position - position%FrameSamples; start != r.position {
		if len(r.pending) > 0 && start-r.position <= flushGapMax {
			if err := r.conceal(FrameSamples-len(r.pending)/2, out); err != nil {
				return err
			}
		}
		r.afterGap, r.position, r.pending = start != r.position, start, r.pending[:0]
	}
	return r.conceal(int(position-r.position)-len(r.pending)/2, out)
}

func (r *Reframer) conceal(ticks int, out func(int64, []byte, uint8)) error {
	if ticks <= 0 {
		return nil
	}
	samples, err := r.decode(nil, ticks)
	if err != nil {
		samples = make([]float32, 2*ticks)
	}
	return r.encode(samples, out)
}

// decode returns the samples of a packet, or concealment if payload is nil. They are valid until the next call.
func (r *Reframer) decode(payload []byte, ticks int) (samples []float32, err error) {
	if r.dec == nil {
		if r.dec, err = newDecoder(2); err != nil {
			return nil, err
		}
		r.decoded, r.mono, r.out = make([]float32, 2*SamplesMax), make([]float32, FrameSamples), make([]byte, PacketMax)
	}
	samples = r.decoded[:2*ticks]
	if n, err := r.dec.decode(payload, samples, false); err != nil || n != ticks || !(pcm.Power(samples) < 100) { // NaN would stay in the encoder's state
		r.dec.dec.Reset()
		return nil, ErrCorrupt
	}
	return samples, nil
}

// encode appends samples to the pending ones, and encodes the complete frames.
func (r *Reframer) encode(samples []float32, out func(int64, []byte, uint8)) (err error) {
	for i := 1; r.inverted && i < len(samples); i += 2 {
		samples[i] = -samples[i]
	}
	for r.pending = append(r.pending, samples...); len(r.pending) >= 2*FrameSamples; r.position += FrameSamples {
		input := r.pending[:2*FrameSamples]
		mono := r.downmix(input)
		if !r.stereo {
			input = mono
		}
		if r.enc == nil || r.enc.size != len(input) {
			if r.enc, err = NewEncoder(reframedConfig(len(input) / FrameSamples)); err != nil {
				return err
			}
		}
		r.enc.Independent(r.afterGap)
		r.afterGap = false
		n, err := r.enc.Encode(input, r.out)
		if err != nil {
			r.Reset()
			return err
		}
		r.pending, r.encoding = r.pending[:copy(r.pending, r.pending[2*FrameSamples:])], max(0, r.encoding-1)
		out(r.position, r.out[:n], pcm.Level(mono))
	}
	return nil
}

// downmix returns a stereo frame as a mono decoder would play it. The result is valid until the next call.
func (r *Reframer) downmix(stereo []float32) []float32 {
	for i := range r.mono {
		r.mono[i] = (stereo[2*i] + stereo[2*i+1]) / 2
	}
	return r.mono
}
