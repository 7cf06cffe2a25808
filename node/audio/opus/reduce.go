package opus

import (
	"errors"
	"fmt"

	"github.com/thesyncim/gopus"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// reducedBitrate is the bitrate of re-encoded packets. It preserves the quality of music, and 60 ms still fit in one
// packet.
const reducedBitrate = 96000

// Reducer re-encodes packets that are too large to send between nodes; Opus allows up to 510 kbit/s. The zero value is
// ready to use and allocates nothing before the first such packet.
type Reducer struct {
	stereo  bool
	dec     *gopus.Decoder
	enc     *Encoder
	samples []float32
	parts   [3][]byte // the frames of up to 60 ms
	out     []byte
}

// Reduce re-encodes b as a packet of at most PacketMax bytes, which is valid until the next call. It accepts packets of
// 20, 40 and 60 ms.
func (r *Reducer) Reduce(b []byte) ([]byte, error) {
	info, err := packet.Parse(b)
	if err != nil {
		return nil, err
	}
	if r.enc == nil || info.Stereo != r.stereo {
		if err := r.open(info.Stereo); err != nil {
			return nil, err
		}
	}
	n, err := r.dec.Decode(b, r.samples)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	frames := n / FrameSamples
	if n%FrameSamples != 0 || frames < 1 || frames > len(r.parts) {
		return nil, fmt.Errorf("opus: packet has %d samples, want a duration of 20, 40 or 60 ms", n)
	}
	for i := range frames {
		if r.parts[i] == nil {
			r.parts[i] = make([]byte, PacketMax)
		}
		part := r.parts[i][:PacketMax]
		size, err := r.enc.Encode(r.samples[i*r.enc.size:(i+1)*r.enc.size], part)
		if err != nil {
			return nil, err
		}
		r.parts[i] = part[:size]
	}
	var ok bool
	if r.out, ok = packet.Merge(r.out[:0], r.parts[:frames]); !ok || len(r.out) > rotunda.PayloadMax {
		return nil, errors.New("opus: cannot merge the re-encoded frames into one packet")
	}
	return r.out, nil
}

func (r *Reducer) open(stereo bool) error {
	enc, err := NewEncoder(EncoderConfig{Application: Music, Bitrate: reducedBitrate, LossPercent: -1, Stereo: stereo})
	if err != nil {
		return err
	}
	channels := enc.size / FrameSamples
	dec, err := gopus.NewDecoder(gopus.DecoderConfig{
		SampleRate: rotunda.ClockRate, Channels: channels, MaxPacketSamples: SamplesMax, MaxPacketBytes: 2 * packet.FrameBytesMax,
	})
	enc.enc.SetVBR(false) // at a constant bitrate, three frames always fit
	// Frames in one packet must have the same bandwidth and channel count.
	if err := errors.Join(err, enc.enc.SetBandwidth(gopus.BandwidthFullband), enc.enc.SetForceChannels(channels)); err != nil {
		return fmt.Errorf("opus: %v", err)
	}
	r.stereo, r.enc, r.dec, r.samples = stereo, enc, dec, make([]float32, channels*SamplesMax)
	return nil
}
