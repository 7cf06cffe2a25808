package opus

import "github.com/thesyncim/gopus"

const (
	// lowBitrate is the bitrate of a Transcoder's output. In packets of 60 ms, it takes 21 kbit/s with all headers.
	lowBitrate = 12000
	// lowComplexity keeps a Transcoder below two percent of a core.
	lowComplexity = 2
)

// A Transcoder re-encodes one stream of 20 ms packets as mono wideband speech at a low bitrate. Its packets all have the
// same TOC byte, whatever the modes of the input, so consecutive ones can be merged.
type Transcoder struct {
	dec     *Decoder
	enc     *Encoder
	samples [SamplesMax]float32
	out     [PacketMax]byte
}

// NewTranscoder returns a Transcoder.
func NewTranscoder() (*Transcoder, error) {
	dec, err := NewDecoder()
	if err != nil {
		return nil, err
	}
	enc, err := NewEncoder(EncoderConfig{
		Bitrate: lowBitrate, Complexity: lowComplexity, LossPercent: -1, silkOnly: true, silkBandwidth: gopus.BandwidthWideband,
	})
	if err != nil {
		return nil, err
	}
	return &Transcoder{dec: dec, enc: enc}, nil
}

// Transcode re-encodes the next packet. The result is valid until the next call.
func (t *Transcoder) Transcode(packet []byte) ([]byte, error) {
	return t.encode(t.dec.Decode(packet, t.samples[:]))
}

// Recover returns a replacement for the lost packet that precedes next. It uses the in-band error correction of next if
// there is any, and conceals the loss otherwise. The result is valid until the next call.
func (t *Transcoder) Recover(next []byte) ([]byte, error) {
	return t.encode(t.dec.DecodeLost(next, t.samples[:FrameSamples]))
}

// encode encodes the n samples that the decoder has returned with err.
func (t *Transcoder) encode(n int, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	for _, v := range t.samples[:n] {
		if !(v > -100 && v < 100) { // also true for NaN, which would stay in the encoder's state
			return nil, ErrCorrupt
		}
	}
	size, err := t.enc.Encode(t.samples[:n], t.out[:])
	return t.out[:size], err
}
