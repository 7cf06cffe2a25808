package opus

import (
	"math"
	"slices"

	"github.com/thesyncim/gopus"

	"rotunda/node/audio/opus/packet"
)

const (
	// These are the bitrates of a fade for each channel.
	fadeBitrateCELT, fadeBitrateSILK = 128_000, 32_000
	// fadeBytesMax is the size limit of a fade's packets. In stereo, a sudden sound can take more than PacketMax bytes.
	fadeBytesMax = 1 + packet.FrameBytesMax
	// fadePriming is how many frames the encoder receives before a fade.
	fadePriming = 5
)

// Silence returns a packet with 20 ms of digital silence. It clears a decoder's prediction, so a stream that resumes after it
// in the middle of a sound fades in.
func Silence() []byte { return slices.Clone(silentFrames[0].payload) }

// newFadeEncoder returns an encoder that can continue a stream. A SILK stream stays SILK, because ffmpeg's decoder clicks when
// it changes to CELT during a sound.
func newFadeEncoder(stream gopus.TOC, channels int) (*Encoder, error) {
	config := EncoderConfig{Application: LowDelay, Bitrate: channels * fadeBitrateCELT, LossPercent: -1, Stereo: stream.Stereo}
	if stream.Mode == gopus.ModeSILK {
		config.Application, config.Bitrate = Music, channels*fadeBitrateSILK // the high-pass filter of Voice would shift the phase
		config.silkOnly, config.silkBandwidth = true, stream.Bandwidth
	}
	enc, err := NewEncoder(config)
	if err != nil {
		return nil, err
	}
	enc.Independent(true)
	return enc, nil
}

// FadeOut returns a packet of 20 ms that replaces next and fades its audio to silence. before holds the preceding packets of the
// stream, from which the decoder's state is restored.
func FadeOut(before [][]byte, next []byte) ([]byte, error) {
	info, err := packet.Parse(next)
	if err != nil {
		return nil, ErrCorrupt
	}
	channels := 1
	if info.Stereo {
		channels = 2
	}
	dec, err := newSizedDecoder(channels, packetMax)
	if err != nil {
		return nil, err
	}
	enc, err := newFadeEncoder(gopus.ParseTOC(next[0]), channels)
	if err != nil {
		return nil, err
	}
	frame := channels * FrameSamples
	audio, decoded := make([]float32, fadePriming*frame), make([]float32, channels*SamplesMax)
	for _, p := range before {
		n, _ := dec.Decode(p, decoded) // a corrupt packet is skipped
		audio = append(audio, decoded[:n*channels]...)[n*channels:]
	}
	n, err := dec.Decode(next, decoded)
	if err != nil {
		return nil, err
	}
	n = min(n, FrameSamples)
	for i, sample := range decoded[:n*channels] {
		audio = append(audio, sample*float32(1+math.Cos(math.Pi*float64(i/channels)/float64(n)))/2)
	}
	// Skipping the encoder's delay aligns the result with the previous packet, whose end overlaps it.
	audio = append(audio, make([]float32, 2*frame)...)[channels*enc.Delay():]
	out := make([]byte, fadeBytesMax)
	for i := range fadePriming + 1 {
		if n, err = enc.Encode(audio[i*frame:][:frame], out); err != nil {
			return nil, err
		}
	}
	return out[:n], nil
}
