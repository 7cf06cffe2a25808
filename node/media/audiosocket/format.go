package audiosocket

import (
	"encoding/base64"
	"encoding/binary"
	"sync"

	"rotunda"
	"rotunda/node/audio/pcm"
)

// Encoding is how mono audio is represented as bytes.
type Encoding string

// The encodings.
const (
	PCM16 Encoding = "pcm16" // signed 16-bit little-endian
	MuLaw Encoding = "mulaw" // G.711 μ-law at 8 kHz
	Opus  Encoding = "opus"  // one packet per chunk
)

// Sample rates in Hz.
const (
	rateMin     = 8000
	rateMax     = pcm.Rate
	rateDefault = 24000
)

// Format is an encoding and a sample rate in Hz. It can be used as a map key.
type Format struct {
	Encoding Encoding
	Rate     int
}

// A Chunk is a piece of one stream of a room's audio, normally 20 ms. It must not be modified after its first use. Any
// number of sessions may share it, and it is encoded as base64 at most once.
type Chunk struct {
	User      rotunda.UserID // the speaker; empty for the mix
	Timestamp uint32         // of the first sample, in 48 kHz ticks from any origin; it may jump and wrap
	Payload   []byte

	once    sync.Once
	encoded []byte
}

func (c *Chunk) base64() []byte {
	c.once.Do(func() { c.encoded = base64.StdEncoding.AppendEncode(nil, c.Payload) })
	return c.encoded
}

// A Converter converts one stream of 48 kHz samples to PCM16 or μ-law. Resampling delays the audio by at most 3.2 ms.
// A Converter is not safe for concurrent use.
type Converter struct {
	encoding  Encoding
	resampler *pcm.Resampler
	samples   []float32
}

// NewConverter returns a Converter to f, whose encoding must be PCM16 or MuLaw.
func NewConverter(f Format) *Converter {
	c := &Converter{encoding: f.Encoding, resampler: pcm.NewResampler(pcm.Rate, f.Rate)}
	c.resampler.Restart()
	return c
}

// Convert returns the next samples in a newly allocated payload. The payload has the same duration as x, to the
// nearest sample.
func (c *Converter) Convert(x []float32) []byte {
	c.samples = c.resampler.Add(c.samples[:0], x)
	if c.encoding == MuLaw {
		b := make([]byte, len(c.samples))
		for i, v := range c.samples {
			b[i] = pcm.ToMuLaw(pcm.ToInt16(v))
		}
		return b
	}
	b := make([]byte, 2*len(c.samples))
	for i, v := range c.samples {
		binary.LittleEndian.PutUint16(b[2*i:], uint16(pcm.ToInt16(v)))
	}
	return b
}
