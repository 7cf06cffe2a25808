package pcm

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Format tags of WAV files (RFC 2361).
const (
	tagInteger    = 1
	tagMSADPCM    = 2
	tagFloat      = 3
	tagALaw       = 6
	tagMuLaw      = 7
	tagIMAADPCM   = 0x11
	tagExtensible = 0xfffe
)

// tagNames names unsupported formats for error messages.
var tagNames = map[uint16]string{0x31: "GSM 6.10", 0x50: "MPEG audio", 0x55: "MP3", 0xff: "AAC", 0x160: "Windows Media", 0x161: "Windows Media", 0x2000: "AC-3"}

// wavFormat describes the sample encoding of a WAV file. Samples are stored in blocks that can be decoded
// independently.
type wavFormat struct {
	tag                   uint16
	channels, rate, bytes int      // bytes is the size of one sample; unused for ADPCM
	block, frames         int      // bytes per block, and samples per channel in a block
	predictors            [][2]int // predictors of Microsoft ADPCM
}

// readFormat reads a format chunk of at least 16 bytes.
func readFormat(b []byte) (wavFormat, error) {
	le := binary.LittleEndian
	tag, bits := le.Uint16(b), int(le.Uint16(b[14:]))
	if tag == tagExtensible && len(b) >= 26 { // the first two bytes of the subformat GUID hold the real tag
		tag = le.Uint16(b[24:])
	}
	f := wavFormat{tag: tag, channels: int(le.Uint16(b[2:])), rate: int(le.Uint32(b[4:])), bytes: bits / 8, block: int(le.Uint16(b[12:]))}
	switch {
	case f.channels < 1 || f.channels > channelsMax:
		return wavFormat{}, fmt.Errorf("%w: the file has %d channels, want 1 to %d", ErrNotWAV, f.channels, channelsMax)
	case f.rate < rateMin || f.rate > rateMax:
		return wavFormat{}, fmt.Errorf("%w: the sample rate is %d Hz, want %d to %d", ErrNotWAV, f.rate, rateMin, rateMax)
	}
	ok := false
	switch tag {
	case tagInteger:
		ok = bits%8 == 0 && f.bytes >= 1 && f.bytes <= 4
	case tagFloat:
		ok = bits == 32 || bits == 64
	case tagALaw, tagMuLaw:
		ok = bits == 8
	case tagIMAADPCM:
		f.frames = (f.block/f.channels-4)*2 + 1
		ok = bits == 4 && f.block%(4*f.channels) == 0 && f.frames > 1
	case tagMSADPCM:
		f.frames = (f.block/f.channels-7)*2 + 2
		f.predictors = readPredictors(b)
		ok = bits == 4 && f.channels <= 2 && f.frames > 2 && len(f.predictors) > 0
	}
	if name := tagNames[tag]; name != "" {
		return wavFormat{}, fmt.Errorf("%w: it contains %s", ErrNotWAV, name)
	}
	if !ok {
		return wavFormat{}, fmt.Errorf("%w: format %d with %d bits", ErrNotWAV, tag, bits)
	}
	if f.frames == 0 {
		f.block, f.frames = f.bytes*f.channels, 1
	}
	return f, nil
}

// decode appends the interleaved samples of the blocks in b to dst. It decodes as much of a truncated block as
// possible.
func (f *wavFormat) decode(dst []float32, b []byte) []float32 {
	switch f.tag {
	case tagIMAADPCM:
		for ; len(b) > 0; b = b[min(len(b), f.block):] {
			dst = f.imaBlock(dst, b[:min(len(b), f.block)])
		}
	case tagMSADPCM:
		for ; len(b) > 0; b = b[min(len(b), f.block):] {
			dst = f.msBlock(dst, b[:min(len(b), f.block)])
		}
	default:
		for b = b[:len(b)/f.block*f.block]; len(b) > 0; b = b[f.bytes:] {
			dst = append(dst, f.sample(b))
		}
	}
	return dst
}

func (f *wavFormat) sample(b []byte) float32 {
	switch {
	case f.tag == tagFloat && f.bytes == 4:
		return math.Float32frombits(binary.LittleEndian.Uint32(b))
	case f.tag == tagFloat:
		return float32(math.Float64frombits(binary.LittleEndian.Uint64(b)))
	case f.tag == tagMuLaw:
		return muLaw(b[0])
	case f.tag == tagALaw:
		return aLaw(b[0])
	case f.bytes == 1: // unsigned
		return (float32(b[0]) - 128) / 128
	}
	v := int32(0)
	for i := range f.bytes {
		v |= int32(b[i]) << (8 * (4 - f.bytes + i))
	}
	return float32(float64(v) / (1 << 31))
}

// muLaw and aLaw are the expansions of ITU-T G.711.
func muLaw(b byte) float32 {
	b = ^b
	v := (int(b&15)<<3+0x84)<<(b>>4&7) - 0x84
	if b&0x80 != 0 {
		v = -v
	}
	return float32(v) / (1 << 15)
}

func aLaw(b byte) float32 {
	b ^= 0x55
	v := int(b&15)<<4 + 8
	if exponent := b >> 4 & 7; exponent > 0 {
		v = (v + 0x100) << (exponent - 1)
	}
	if b&0x80 == 0 {
		v = -v
	}
	return float32(v) / (1 << 15)
}
