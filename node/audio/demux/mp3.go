package demux

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hajimehoshi/go-mp3"

	"rotunda/node/audio/pcm"
)

const (
	// syncFrames is how many consecutive frame headers identify a compressed stream. μ-law silence resembles a single one.
	syncFrames = 3
	// junkMax is how many bytes may precede an MP3 frame, such as the rest of a frame, padding or an APE tag without a header.
	junkMax = 8 << 10
	// frameHeaderSize is enough for the headers of MPEG audio and ADTS.
	frameHeaderSize = 6
	// adtsFrameMax is the size of the largest AAC frame with two channels.
	adtsFrameMax = 2*768 + 9
)

// frame describes a frame of MPEG audio (ISO/IEC 11172-3 and 13818-3) or of AAC in ADTS.
type frame struct {
	size int // in bytes; 0 if there is no valid header
	frameFormat
}

// frameFormat holds the properties that all frames of a file share.
type frameFormat struct {
	rate, channels, samples int
	unsupported             string // the name of a format that cannot be decoded
}

// Bit rates in kbit/s.
var (
	bitratesLayer2 = [16]int{0, 32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384}
	bitratesLayer3 = [16]int{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}
	bitratesMPEG2  = [16]int{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}
)

// parseFrame reads the first frameHeaderSize bytes of b.
func parseFrame(b []byte) frame {
	if b[0] != 0xff || b[1] < 0xe0 {
		return frame{}
	}
	if b[1]&0xf6 == 0xf0 {
		size := int(b[3]&3)<<11 | int(b[4])<<3 | int(b[5]>>5)
		if size < 7 || size > adtsFrameMax {
			return frame{}
		}
		return frame{size, frameFormat{rate: int(b[2]), unsupported: "an AAC file"}}
	}
	version, layer := b[1]>>3&3, 4-b[1]>>1&3
	f := frame{rate: [4]int{44100, 48000, 32000}[b[2]>>2&3], channels: 2, samples: 1152}
	if version == 1 || layer != 2 && layer != 3 || f.rate == 0 || b[3]&3 == 2 {
		return frame{}
	}
	bitrates := &bitratesLayer3
	if layer == 2 {
		bitrates, f.unsupported = &bitratesLayer2, "an MP2 file"
	}
	if version != 3 {
		if bitrates, f.rate = &bitratesMPEG2, f.rate/2; layer == 3 {
			f.samples /= 2
		}
	}
	if version == 0 {
		f.rate, f.unsupported = f.rate/2, "an MP3 file with less than 16000 Hz"
	}
	if b[3]>>6 == 3 {
		f.channels = 1
	}
	if bitrate := bitrates[b[2]>>4]; bitrate != 0 {
		f.size = f.samples/8*bitrate*1000/f.rate + int(b[2]>>1&1)
	}
	return f
}

// findFrames returns the frame at the start of b if enough frames of its format follow. more reports that b is too short to tell.
func findFrames(b []byte, count int) (first frame, more bool) {
	for i := range count {
		if len(b) < frameHeaderSize {
			return frame{}, len(b) == 0 || b[0] == 0xff
		}
		f := parseFrame(b)
		if i == 0 {
			first = f
		}
		if f.size == 0 || f.frameFormat != first.frameFormat {
			return frame{}, false
		}
		b = b[min(f.size, len(b)):]
	}
	return first, false
}

// declaredFrames returns the number of frames that follow the frame b, if that is a Xing header. The tag follows empty side information.
func declaredFrames(b []byte) (frames int64, ok bool) {
	tag := bytes.TrimLeft(b[frameHeaderSize:], "\x00") // the header may end in a checksum
	if len(tag) < 12 || string(tag[:4]) != "Xing" && string(tag[:4]) != "Info" || tag[7]&1 == 0 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint32(tag[8:])), true
}

// mp3Stream decodes consecutive MP3 frames.
type mp3Stream struct {
	seen     bool  // the input is MP3, so unknown bytes are not samples
	synced   bool  // a frame has just ended
	junk     int   // bytes skipped since the last frame
	broken   bool  // those bytes directly follow a frame, and are not padding
	damaged  bool  // another frame has followed such bytes
	declared int64 // frames that the last Xing header has announced and that have not followed yet
	frame    frame // the last one; zero before the first
	in       *bytes.Buffer
	decoder  *mp3.Decoder // reads from in; nil before a frame that needs a new one
	out      []byte
}

// readMP3 handles a frame at the start of b, or skips a byte before one. handled is false if the input is not MP3.
func (s *Splitter) readMP3(b []byte, emit func(Piece) error) (n int, handled bool, err error) {
	m := &s.mp3
	f, more := findFrames(b, 1)
	if f.size > 0 && (!m.synced || f.frameFormat != m.frame.frameFormat) {
		f, more = findFrames(b, syncFrames)
		m.decoder = nil
	}
	switch {
	case (more || len(b) < f.size) && !s.closed:
		return 0, true, nil
	case f.unsupported != "" && f.size > 0:
		return 0, true, fmt.Errorf("the audio is %s, %w", f.unsupported, ErrFormat)
	case f.size == 0 && !m.seen:
		return 0, false, nil
	case f.size == 0 || len(b) < f.size:
		m.broken = m.broken || m.synced && b[0] != 0
		if m.synced, m.junk = false, m.junk+1; m.junk > junkMax {
			return 0, true, ErrUnknown
		}
		return 1, true, nil
	}
	if at, found := indexSignature(b[:f.size]); found { // the frame is truncated, and another file follows
		return at, true, nil
	}
	if f.frameFormat != m.frame.frameFormat {
		if err := emit(Piece{Start: true, Header: wavHeader(f.rate, f.channels)}); err != nil {
			return 0, true, err
		}
	}
	m.seen, m.synced, m.junk, m.frame, s.inRIFF = true, true, 0, f, 0
	m.damaged, m.broken = m.damaged || m.broken, false
	if frames, ok := declaredFrames(b[:f.size]); ok {
		s.short, m.declared = s.Short(), frames
	} else {
		m.declared--
	}
	if s.SkipMP3 {
		m.decoder = nil
		return f.size, true, emit(Piece{Decoded: true})
	}
	return f.size, true, emit(Piece{Data: m.decode(b[:f.size]), Decoded: true})
}

// decode returns the 16-bit samples of the frame b. A damaged frame results in silence.
func (m *mp3Stream) decode(b []byte) []byte {
	m.out = append(m.out[:0], make([]byte, 4*m.frame.samples)...) // the decoder always writes two channels
	if !m.fill(b) {
		m.decoder = nil
		clear(m.out)
	}
	if m.frame.channels == 1 {
		for i := range m.frame.samples {
			copy(m.out[2*i:], m.out[4*i:4*i+2])
		}
	}
	return m.out[:2*m.frame.channels*m.frame.samples]
}

// fill decodes a frame into m.out, and reports whether that has worked.
func (m *mp3Stream) fill(b []byte) (ok bool) {
	defer func() { _ = recover() }() // go-mp3 indexes its tables with values from damaged frames
	var err error
	if m.decoder == nil {
		m.in = bytes.NewBuffer(bytes.Clone(b))
		m.decoder, err = mp3.NewDecoder(m.in)
	} else {
		m.in.Reset()
		m.in.Write(b)
	}
	if err == nil {
		_, err = io.ReadFull(m.decoder, m.out)
	}
	return err == nil
}

// wavHeader returns the header of 16-bit audio of unknown length.
func wavHeader(rate, channels int) []byte {
	var b bytes.Buffer
	_ = pcm.WriteWAV(&b, rate, nil) // a bytes.Buffer cannot fail
	header := b.Bytes()
	binary.LittleEndian.PutUint16(header[22:], uint16(channels))
	binary.LittleEndian.PutUint32(header[28:], uint32(2*channels*rate))
	binary.LittleEndian.PutUint16(header[32:], uint16(2*channels))
	return header
}
