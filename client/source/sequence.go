package source

import (
	"bytes"
	"errors"
	"io"

	"rotunda/node/audio/demux"
	"rotunda/node/audio/pcm"
)

// trailerMax limits the unknown bytes that are ignored at the end of a file. A longer rest could be audio.
const trailerMax = 4 << 10

// sequence plays consecutive WAV files, MP3 files and headerless audio. Each may have its own format.
type sequence struct {
	in       io.Reader
	options  Options
	splitter demux.Splitter
	buf      [4096]byte
	pieces   []demux.Piece // not read yet
	err      error         // follows the pieces; io.EOF at the end of the input
	file     Source        // reads the current file through Read
}

// newSequence reads the first header.
func newSequence(in io.Reader, o Options) (Source, error) {
	s := &sequence{in: in, options: o, splitter: demux.Splitter{Raw: o.PCM != 0}}
	err := s.nextFile()
	if errors.Is(err, io.EOF) {
		err = errors.New("it contains no audio")
	}
	return s, err
}

func (s *sequence) next() (chunk, error) {
	for {
		c, err := s.file.next()
		if !errors.Is(err, io.EOF) {
			return c, err
		}
		if err := s.nextFile(); err != nil {
			return chunk{}, err
		}
	}
}

// nextFile skips the rest of the current file and opens the next one.
func (s *sequence) nextFile() (err error) {
	for s.fill() && !s.pieces[0].Start {
		s.pieces = s.pieces[1:]
	}
	if len(s.pieces) == 0 {
		if s.file != nil && errors.Is(s.err, demux.ErrUnknown) && s.options.PCM == 0 && isRegular(s.options) {
			if _, err := io.CopyN(io.Discard, s.in, trailerMax); errors.Is(err, io.EOF) {
				return io.EOF
			}
		}
		return s.err
	}
	header := bytes.NewBuffer(s.pieces[0].Header)
	if s.pieces = s.pieces[1:]; header.Len() == 0 { // a WAV header without samples stands for a stream of unknown length
		if err := pcm.WriteWAV(header, s.options.PCM, nil); err != nil {
			return err
		}
	}
	s.file, err = newWAV(io.MultiReader(header, s), s.options.Level)
	return err
}

// Read reads the audio of the current file.
func (s *sequence) Read(b []byte) (int, error) {
	if !s.fill() || s.pieces[0].Start {
		return 0, io.EOF
	}
	p := &s.pieces[0]
	n := copy(b, p.Data)
	if p.Data = p.Data[n:]; len(p.Data) == 0 {
		s.pieces = s.pieces[1:]
	}
	return n, nil
}

// fill waits for a piece, and reports whether there is one.
func (s *sequence) fill() bool {
	keep := func(p demux.Piece) error {
		p.Header, p.Data = bytes.Clone(p.Header), bytes.Clone(p.Data)
		s.pieces = append(s.pieces, p)
		return nil
	}
	for len(s.pieces) == 0 && s.err == nil {
		var n int
		n, s.err = s.in.Read(s.buf[:])
		err := s.splitter.Write(s.buf[:n], keep)
		if err == nil && errors.Is(s.err, io.EOF) {
			if err = s.splitter.Close(keep); err == nil && (s.splitter.Damaged() || s.splitter.Short() && isRegular(s.options)) {
				err = errDamaged
			}
		}
		if err != nil {
			s.err = err
		}
	}
	return len(s.pieces) > 0
}
