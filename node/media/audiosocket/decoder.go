package audiosocket

import (
	"fmt"
	"slices"

	"rotunda"
	"rotunda/node/audio/demux"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

const (
	// decodeStep is how many bytes are decoded at a time. It bounds the decoder's buffers.
	decodeStep = 16 << 10
	// opusPacketMax is the size of a TOC byte and the largest Opus frame (RFC 6716 §3.2.1).
	opusPacketMax = 1 + packet.FrameBytesMax
)

// wavRates are the sample rates that a WAV header may select. The list is fixed because each rate needs a filter table.
var wavRates = []int{8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}

// containers maps the first bytes of compressed audio files to their names.
var containers = map[string]string{"OggS\x00": "an Ogg", "ID3\x03\x00": "an MP3", "ID3\x04\x00": "an MP3", "fLaC\x00": "a FLAC", "\x1a\x45\xdf\xa3\x9f": "a WebM"}

// checkOpus returns an error unless b is one Opus packet of 20 ms.
func checkOpus(b []byte) error {
	if name := containers[string(b[:min(len(b), 5)])]; name != "" {
		return fmt.Errorf("the audio is %s file, want raw %s", name, Opus)
	}
	if len(b) > opusPacketMax {
		return fmt.Errorf("the Opus packet has %d bytes, want one packet of at most %d in each message", len(b), opusPacketMax)
	}
	info, err := packet.Parse(b)
	if err != nil {
		return fmt.Errorf("the audio is not an Opus packet: %v", err)
	}
	if info.Ticks() != rotunda.FrameTicks {
		return fmt.Errorf("the Opus packet lasts %g ms, want 20", float64(info.Ticks())*1000/rotunda.ClockRate)
	}
	return nil
}

// A decoder converts a client's PCM16 or μ-law chunks to samples. A WAV or MP3 file in the stream overrides the format.
type decoder struct {
	format   Format
	splitter demux.Splitter
	stream   *pcm.StreamDecoder // of the current file
	samples  []float32
	expanded int // bytes of samples that MP3 frames have been decoded to; the caller resets it
}

// reset discards incomplete input and the format of the current file.
func (d *decoder) reset() { d.splitter.Reset() }

// decode passes the samples of a chunk to emit, in any number of calls. It stops at the first error.
func (d *decoder) decode(b []byte, emit func(x []float32, rate int) error) error {
	d.splitter.Raw = true
	return d.splitter.Write(b, func(p demux.Piece) error {
		if p.Start {
			return d.start(p.Header)
		}
		if p.Decoded {
			d.expanded += len(p.Data)
		}
		for part := range slices.Chunk(p.Data, decodeStep) {
			d.samples = d.stream.Decode(d.samples[:0], part)
			if err := emit(d.samples, d.stream.Rate()); err != nil {
				return err
			}
		}
		if len(p.Data) == 0 { // the caller reports a skipped frame as dropped
			return emit(nil, d.stream.Rate())
		}
		return nil
	})
}

// start selects the format of a WAV header, or the socket's format if header is nil.
func (d *decoder) start(header []byte) (err error) {
	switch {
	case header != nil:
		if d.stream, _, err = pcm.NewWAVDecoder(header); err != nil {
			return err
		}
		if rate := d.stream.Rate(); rate != d.format.Rate && !slices.Contains(wavRates, rate) {
			return fmt.Errorf("the WAV header has %d Hz, want sendRate or a standard rate from 8000 to 48000", rate)
		}
	case d.format.Encoding == MuLaw:
		d.stream = pcm.NewMuLawDecoder(d.format.Rate)
	default:
		d.stream = pcm.NewInt16Decoder(d.format.Rate)
	}
	return nil
}
