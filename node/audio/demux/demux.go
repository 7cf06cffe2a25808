// Package demux separates a byte stream of consecutive WAV files, MP3 files and headerless audio, as speech synthesizers
// write it. It removes metadata, decodes MP3, and rejects other formats, which would be loud noise if they were played as samples.
//
// Invariant: the audio does not depend on how the stream is split into calls of Write.
package demux

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"rotunda/node/audio/pcm"
)

// ErrFormat is wrapped by the errors for input that is not in a supported format.
var ErrFormat = errors.New("want WAV, MP3 or raw samples")

// formatChunkMax limits the chunks of a WAV header that are kept. Other chunks may have any size.
const formatChunkMax = 1 << 10

// sizeError is how many bytes a WAV header may declare beyond its audio.
const sizeError = 64

// A Piece is the start of a file, or a part of its audio. Its slices are valid only until the callback returns.
type Piece struct {
	Start   bool
	Header  []byte // with Start, a WAV header that describes the audio; nil for headerless audio
	Data    []byte // samples in the format of the last start
	Decoded bool   // Data is from an MP3 frame
}

type state int

const (
	between  state = iota // before a file or a tag
	inHeader              // at a chunk of a WAV header
	inAudio               // in the audio of a WAV file
	inRaw                 // in headerless audio
)

// A Splitter splits one stream. The zero value accepts only files.
type Splitter struct {
	// Raw allows headerless audio, until the first MP3 file.
	Raw bool
	// SkipMP3 saves the work of decoding. While it is set, each MP3 frame results in a Piece without data.
	SkipMP3 bool

	state  state
	buf    []byte // input that is not consumed yet
	sent   int    // leading bytes of buf that have been emitted as headerless audio
	skip   int64  // bytes of metadata to discard
	padded bool   // a zero may follow, because the last RIFF chunk had an odd size
	header []byte // the chunks of the current WAV header that describe the audio
	left   int64  // remaining bytes of the current WAV file's audio
	inRIFF int64  // remaining bytes of the current WAV file, according to its header
	closed bool
	short  bool // an earlier file had less audio than it declared
	sized  bool // the current WAV header declares the size of its audio
	mp3    mp3Stream
}

// Reset discards the current file. If that was an MP3 file, the input may continue at any byte of one.
func (s *Splitter) Reset() { *s = Splitter{Raw: s.Raw, mp3: mp3Stream{seen: s.mp3.seen}} }

// Write passes the pieces in b to emit, and stops at the first error. It holds back the last bytes if they may start a header.
func (s *Splitter) Write(b []byte, emit func(Piece) error) error {
	if len(s.buf) > 0 {
		b = append(s.buf, b...)
	}
	for s.buf = nil; len(b) > 0; {
		before := s.state
		n, err := s.step(b, emit)
		if err != nil {
			return err
		}
		if b = b[n:]; n == 0 && s.state == before {
			s.buf = bytes.Clone(b)
			break
		}
	}
	return nil
}

// Close emits the audio that Write has held back. It returns an error if the stream has ended before a file's audio began.
func (s *Splitter) Close(emit func(Piece) error) error {
	s.closed = true
	switch err := s.Write(nil, emit); {
	case err != nil:
		return err
	case s.state == inHeader:
		return fmt.Errorf("%w: no data chunk", pcm.ErrNotWAV)
	case s.mp3.junk > 0 && s.mp3.frame.size == 0:
		return ErrUnknown
	}
	return nil
}

// Damaged reports whether unknown bytes were skipped between two frames of an MP3 file.
func (s *Splitter) Damaged() bool { return s.mp3.damaged }

// Short reports, after Close, whether a file had less audio than its header declared. A program that writes to a pipe may declare any size.
func (s *Splitter) Short() bool { return s.short || s.unfinished() }

// unfinished reports whether the current file has declared more audio than has been read. Some programs count the header as audio.
func (s *Splitter) unfinished() bool { return s.sized && s.left > sizeError || s.mp3.declared > 1 }

// ErrUnknown is the error for data that has no known signature. It wraps ErrFormat.
var ErrUnknown = fmt.Errorf("the audio has an unknown format, %w", ErrFormat)

// step consumes the start of b. It needs more input if it neither consumes a byte nor changes the state.
func (s *Splitter) step(b []byte, emit func(Piece) error) (n int, err error) {
	switch {
	case s.skip > 0:
		n = int(min(s.skip, int64(len(b))))
		s.skip -= int64(n)
	case s.padded && s.state != inAudio:
		if s.padded = false; b[0] != 0 {
			return s.step(b, emit)
		}
		n = 1
	case s.state == between:
		n, err = s.identify(b, emit)
	case s.state == inHeader:
		n, err = s.readChunk(b, emit)
	default:
		n, err = s.readAudio(b, emit)
	}
	s.inRIFF -= int64(n)
	return n, err
}

// identify handles the start of a file, a tag or an MP3 frame.
func (s *Splitter) identify(b []byte, emit func(Piece) error) (int, error) {
	sig, partial := matchStart(b)
	switch {
	case sig == nil && partial && !s.closed:
		return 0, nil
	case sig != nil:
		return s.begin(sig, b)
	case s.inRIFF >= 8 && len(b) < 8 && !s.closed:
		return 0, nil
	case s.inRIFF >= 8 && len(b) >= 8 && isChunk(b, s.inRIFF):
		return s.skipChunk(b), nil
	}
	if n, handled, err := s.readMP3(b, emit); handled {
		return n, err
	}
	switch {
	case s.Raw:
		s.state, s.inRIFF = inRaw, 0
		return 0, emit(Piece{Start: true})
	case b[0] == 0 && s.header != nil: // some programs pad their files
		return 1, nil
	}
	return 0, ErrUnknown
}

// begin handles a signature at the start of b.
func (s *Splitter) begin(sig *signature, b []byte) (int, error) {
	s.mp3.synced, s.mp3.broken = false, false // the bytes before a signature may belong to its tag
	switch sig.kind {
	case wavFile:
		s.short, s.sized = s.Short(), false
		s.state, s.header, s.mp3 = inHeader, bytes.Clone(b[:12]), mp3Stream{}
		if s.inRIFF = int64(binary.LittleEndian.Uint32(b[4:])) + 8; s.inRIFF >= 0x7ffff000 { // a placeholder
			s.inRIFF = 0
		}
		return 12, nil
	case riffChunk:
		return s.skipChunk(b), nil
	case id3v2:
		s.skip = int64(b[6])<<21 | int64(b[7])<<14 | int64(b[8])<<7 | int64(b[9])
		if b[5]&0x10 != 0 { // a footer follows
			s.skip += 10
		}
		s.mp3.seen = s.mp3.seen || s.inRIFF <= 0
		return 10, nil
	case id3v1:
		s.skip = 128 - 3
		return 3, nil
	case apeTag:
		if b[23]&0x20 != 0 { // this is the header, and the size covers the items and the footer
			s.skip = int64(binary.LittleEndian.Uint32(b[12:]))
		}
		s.skip += 8 // reserved
		return 24, nil
	}
	return 0, fmt.Errorf("the audio is %s, %w", sig.name, ErrFormat)
}

// isChunk reports whether b starts with the header of a RIFF chunk that has at most limit bytes.
func isChunk(b []byte, limit int64) bool {
	printable := !bytes.ContainsFunc(b[:4], func(r rune) bool { return r < ' ' || r > '~' })
	return printable && int64(binary.LittleEndian.Uint32(b[4:]))+8 <= limit
}

func (s *Splitter) skipChunk(b []byte) int {
	s.skip = int64(binary.LittleEndian.Uint32(b[4:]))
	s.padded = s.skip&1 != 0
	return 8
}

// readChunk handles one chunk of a WAV header.
func (s *Splitter) readChunk(b []byte, emit func(Piece) error) (int, error) {
	if len(b) < 8 {
		return 0, nil
	}
	switch size := int64(binary.LittleEndian.Uint32(b[4:])); string(b[:4]) {
	case "fmt ", "ds64":
		if int64(len(s.header))+size > formatChunkMax {
			return 0, fmt.Errorf("%w: the format chunk has an invalid size of %d bytes", pcm.ErrNotWAV, size)
		}
		n := 8 + int(size+size&1)
		if len(b) < n {
			return 0, nil
		}
		s.header = append(s.header, b[:n]...)
		return n, nil
	case "data":
		s.header = append(s.header, b[:8]...)
		d, _, err := pcm.NewWAVDecoder(s.header)
		if err != nil {
			return 0, err
		}
		s.state, s.left = inAudio, d.Left()
		s.sized = s.left != math.MaxInt64
		s.padded = s.left == size && size&1 != 0
		return 8, emit(Piece{Start: true, Header: s.header})
	}
	return s.skipChunk(b), nil
}

// readAudio emits samples up to the next signature or the end of the WAV file. The size in a header is only a limit, because
// a program that writes to a pipe cannot know it.
func (s *Splitter) readAudio(b []byte, emit func(Piece) error) (int, error) {
	last := s.state == inAudio && int64(len(b)) >= s.left
	if last {
		b = b[:s.left]
	}
	n, found := indexSignature(b)
	if !found && (last || s.closed) {
		n = len(b)
	}
	// One byte is too common a match to delay live audio for. It is emitted, and also kept for the next match.
	from, to := min(s.sent, n), n
	if s.sent = max(s.sent-n, 0); s.state == inRaw && !found && n == len(b)-1 {
		from, to = from+s.sent, n+1
		s.sent = 1
	}
	s.left -= int64(n)
	if found {
		s.state, s.sent, s.padded, s.inRIFF = between, 0, false, 0
	} else if last {
		s.state = between
	}
	if from == to {
		return n, nil
	}
	return n, emit(Piece{Data: b[from:to]})
}
