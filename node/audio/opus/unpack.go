package opus

import (
	"errors"
	"io"
	"math"

	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// Unpacker decodes the packets of an Ogg Opus file to 48 kHz mono. Like a player, it applies the header's gain and
// pre-skip. Stereo is mixed down, and packets that cannot be decoded become silence. The zero value is ready to use.
type Unpacker struct {
	head *Head
	dec  *Decoder
	skip int // remaining pre-skip, in samples per channel
	gain float32
	mix  pcm.Mixdown
	buf  []float32
	out  []float32
}

// Unpack returns the audio of the next packet, valid until the next call. It supports chained streams.
func (u *Unpacker) Unpack(p FilePacket) ([]float32, error) {
	if p.Head != u.head {
		dec, err := newSizedDecoder(p.Head.Channels, packetMax)
		if err != nil {
			return nil, err
		}
		u.head, u.dec, u.skip, u.gain = p.Head, dec, p.Head.PreSkip, float32(math.Pow(10, p.Head.Gain/20))
		u.mix, u.buf = pcm.Mixdown{}, make([]float32, packet.TicksMax*p.Head.Channels)
	}
	n, err := u.dec.decode(p.Payload, u.buf, false)
	if err != nil {
		n = p.Ticks
		clear(u.buf)
	}
	u.out = u.mix.Mix(u.out[:0], u.buf[:n*u.head.Channels], u.head.Channels)
	if u.gain != 1 {
		for i := range u.out {
			u.out[i] *= u.gain
		}
	}
	skipped := min(u.skip, len(u.out))
	u.skip -= skipped
	return u.out[skipped:], nil
}

// OutOfPhase reports whether the two channels of the last packet are out of phase, so that a plain downmix would cancel
// them.
func (u *Unpacker) OutOfPhase() bool { return u.mix.OutOfPhase() }

// DecodeFile decodes a whole Ogg Opus file to 48 kHz mono, at most samplesMax samples.
func DecodeFile(r io.Reader, samplesMax int) ([]float32, error) {
	in, err := NewReader(r)
	if err != nil {
		return nil, err
	}
	var out []float32
	var u Unpacker
	for len(out) < samplesMax {
		p, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		x, err := u.Unpack(p)
		if err != nil {
			return nil, err
		}
		out = append(out, x...)
	}
	return out[:min(len(out), samplesMax)], nil
}
