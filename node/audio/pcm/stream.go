package pcm

import (
	"bytes"
	"math"
	"math/bits"
)

// Restart discards the resampler's state and prepares it for a live stream. The output is then delayed by Lookahead
// input samples, and in return each call of Add produces as much audio as it is given.
func (r *Resampler) Restart() {
	if r.from != r.to {
		r.first, r.next = 1-int64(r.half), 0
		r.in = append(r.in[:0], make([]float32, 2*r.half-1)...)
	}
}

// Lookahead returns how many input samples the resampler needs beyond the position of an output sample.
func (r *Resampler) Lookahead() int { return r.half }

// ToInt16 converts a sample to 16 bits. It clips values beyond full scale and converts NaN to 0.
func ToInt16(v float32) int16 {
	if math.IsNaN(float64(v)) {
		return 0
	}
	return int16(math.RoundToEven(float64(max(math.MinInt16, min(math.MaxInt16, v*(1<<15))))))
}

// ToMuLaw compresses a sample as in ITU-T G.711.
func ToMuLaw(sample int16) byte {
	v, sign := int(sample), 0
	if v < 0 {
		v, sign = -v, 0x80
	}
	v = min(v+0x84, math.MaxInt16)
	exponent := bits.Len(uint(v)) - 8
	return ^byte(sign | exponent<<4 | v>>(exponent+3)&15)
}

// A StreamDecoder decodes audio that arrives in pieces of any length, and mixes it down to mono.
type StreamDecoder struct {
	format  wavFormat
	left    int64  // bytes until the end of the audio
	partial []byte // the start of an incomplete block
	decoded []float32
	mix     Mixdown
}

// NewInt16Decoder returns a decoder for headerless signed 16-bit little-endian mono audio.
func NewInt16Decoder(rate int) *StreamDecoder {
	return &StreamDecoder{format: wavFormat{tag: tagInteger, channels: 1, rate: rate, bytes: 2, block: 2, frames: 1}, left: math.MaxInt64}
}

// NewMuLawDecoder returns a decoder for headerless μ-law mono audio.
func NewMuLawDecoder(rate int) *StreamDecoder {
	return &StreamDecoder{format: wavFormat{tag: tagMuLaw, channels: 1, rate: rate, bytes: 1, block: 1, frames: 1}, left: math.MaxInt64}
}

// NewWAVDecoder parses the WAV header at the start of b. It returns a decoder for the file's audio and the bytes that
// follow the header.
func NewWAVDecoder(b []byte) (d *StreamDecoder, rest []byte, err error) {
	r := bytes.NewReader(b)
	w, err := NewWAV(r)
	if err != nil {
		return nil, nil, err
	}
	return &StreamDecoder{format: w.format, left: w.left}, b[len(b)-r.Len():], nil
}

// Rate returns the sample rate in Hz.
func (d *StreamDecoder) Rate() int { return d.format.rate }

// BlockSize returns the bytes of one sample of all channels, or of one block of ADPCM.
func (d *StreamDecoder) BlockSize() int { return d.format.block }

// Left returns how many more bytes of audio the decoder accepts.
func (d *StreamDecoder) Left() int64 { return d.left }

// Done reports whether the decoder has reached the end of a WAV file's audio. It ignores any further input.
func (d *StreamDecoder) Done() bool { return d.left == 0 }

// Decode appends the samples of the next piece to dst. It keeps an incomplete sample for the next call.
func (d *StreamDecoder) Decode(dst []float32, b []byte) []float32 {
	b = b[:min(int64(len(b)), d.left)]
	d.left -= int64(len(b))
	d.partial = append(d.partial, b...)
	whole := len(d.partial)
	if !d.Done() {
		whole -= whole % d.format.block
	}
	d.decoded = d.format.decode(d.decoded[:0], d.partial[:whole])
	d.partial = d.partial[:copy(d.partial, d.partial[whole:])]
	return d.mix.Mix(dst, d.decoded, d.format.channels)
}
