package audiosocket

import (
	"bytes"
	"fmt"
	"slices"

	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

const (
	// decodeStep is how many bytes are decoded at a time. It bounds the decoder's buffers.
	decodeStep = 16 << 10
	// headerMax is the longest WAV header that may be split across chunks.
	headerMax = 4 << 10
	// opusPacketMax is the size of a TOC byte and the largest Opus frame (RFC 6716 §3.2.1).
	opusPacketMax = 1 + packet.FrameBytesMax
)

// wavRates are the sample rates that a WAV header may select. The list is fixed because each rate needs a filter table.
var wavRates = []int{8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}

// containers maps the first bytes of compressed audio files to their names.
var containers = map[string]string{"OggS\x00": "an Ogg", "ID3\x03\x00": "an MP3", "ID3\x04\x00": "an MP3", "fLaC\x00": "a FLAC", "\x1a\x45\xdf\xa3\x9f": "a WebM"}

// checkContainer returns an error if b starts a compressed file, which would be loud noise if it were played as samples.
func checkContainer(b []byte, want Encoding) error {
	if name := containers[string(b[:min(len(b), 5)])]; name != "" {
		return fmt.Errorf("the audio is %s file, want raw %s", name, want)
	}
	return nil
}

// checkOpus returns an error unless b is one Opus packet of 20 ms.
func checkOpus(b []byte) error {
	if err := checkContainer(b, Opus); err != nil {
		return err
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

// A decoder converts a client's PCM16 or μ-law chunks to samples. A WAV header in the stream overrides the format.
type decoder struct {
	format  Format
	stream  *pcm.StreamDecoder // nil: the next byte starts headerless audio
	header  []byte             // the start of a WAV header that continues in the next chunk
	samples []float32
}

// reset discards incomplete input and the format of a WAV header.
func (d *decoder) reset() { d.stream, d.header = nil, nil }

// decode passes the samples of a chunk to emit, in one or more calls. It stops at the first error.
func (d *decoder) decode(b []byte, emit func(x []float32, rate int) error) error {
	if err := checkContainer(b, d.format.Encoding); err != nil {
		return err
	}
	if d.header != nil {
		b, d.header = append(d.header, b...), nil
	}
	for {
		at := indexWAV(b)
		if err := d.decodeSamples(b[:at], emit); err != nil {
			return err
		}
		if b = b[at:]; len(b) == 0 {
			return nil
		}
		stream, rest, err := pcm.NewWAVDecoder(b)
		if err != nil {
			if len(b) < headerMax && !bytes.Contains(b[:len(b)-4], []byte("data")) {
				d.header = bytes.Clone(b)
				return nil
			}
			return err
		}
		if rate := stream.Rate(); rate != d.format.Rate && !slices.Contains(wavRates, rate) {
			return fmt.Errorf("the WAV header has %d Hz, want sendRate or a standard rate from 8000 to 48000", rate)
		}
		d.stream, b = stream, rest
	}
}

// decodeSamples decodes bytes that contain no header. It ignores those that follow the audio of a WAV file.
func (d *decoder) decodeSamples(b []byte, emit func(x []float32, rate int) error) error {
	switch {
	case d.stream != nil:
	case d.format.Encoding == MuLaw:
		d.stream = pcm.NewMuLawDecoder(d.format.Rate)
	default:
		d.stream = pcm.NewInt16Decoder(d.format.Rate)
	}
	for piece := range slices.Chunk(b, decodeStep) {
		d.samples = d.stream.Decode(d.samples[:0], piece)
		if err := emit(d.samples, d.stream.Rate()); err != nil {
			return err
		}
	}
	if d.stream.Done() {
		d.stream = nil
	}
	return nil
}

// indexWAV returns the position of the first WAV header in b, or len(b) if there is none.
func indexWAV(b []byte) int {
	for at := 0; ; at++ {
		i := bytes.Index(b[at:], []byte("RIFF"))
		if at += i; i < 0 || len(b)-at < 12 {
			return len(b)
		}
		if string(b[at+8:at+12]) == "WAVE" {
			return at
		}
	}
}
