package segment

import (
	"bytes"
	"time"

	"rotunda"
)

// Sink receives the frames of a program with their positions. f is valid only during the call.
type Sink = func(at Ticks, f *rotunda.Frame) error

const (
	// BreakMin is the shortest gap between two frames that counts as a break in the recording. During recorded silence,
	// frames are about 400 ms apart.
	BreakMin = 700 * time.Millisecond
	// breakMargin is how much silence is kept on each side of a break.
	breakMargin = 400 * time.Millisecond
	// silenceMax is the longest silence that is kept. It bounds the frames that a Shortener holds.
	silenceMax = 10 * time.Minute
)

// Shortener removes the silence before the first speaker, and any silence that contains a break (a period without
// packets). Other pauses keep their length. Frames keep their positions, so removed silence appears as a gap between
// them.
type Shortener struct {
	Out Sink

	started bool   // a frame had a speaker, or StartAt was called
	since   Ticks  // end of the last frame with a speaker
	end     Ticks  // end of the last frame
	remove  bool   // the current silence is to be removed
	held    []held // buffered frames of the current silence
}

type held struct {
	at    Ticks
	frame rotunda.Frame
}

// StartAt starts the program at a trim point that the host has chosen. Silence at that point is kept like any other
// pause.
func (s *Shortener) StartAt(at Ticks) { s.started, s.since, s.end = true, at, at }

// Frame processes the next frame of the program.
func (s *Shortener) Frame(at Ticks, f *rotunda.Frame) error {
	s.remove = s.remove || !s.started || at >= s.end.Add(BreakMin) || at >= s.since.Add(silenceMax)
	s.end = at + frameTicks
	for s.remove && len(s.held) > 0 && s.held[0].at < at.Add(-breakMargin) {
		h := &s.held[0]
		s.held = s.held[1:]
		if s.started && h.at < s.since.Add(breakMargin) {
			if err := s.Out(h.at, &h.frame); err != nil {
				return err
			}
		}
	}
	if f.Sources.Len() == 0 {
		h := held{at, *f}
		h.frame.Payload = bytes.Clone(f.Payload)
		s.held = append(s.held, h)
		return nil
	}
	if err := s.Flush(); err != nil {
		return err
	}
	s.started, s.since, s.remove = true, s.end, false
	return s.Out(at, f)
}

// Flush sends the buffered silence to Out. It must be called after the last frame.
func (s *Shortener) Flush() error {
	held := s.held
	s.held = nil
	for i := range held {
		if err := s.Out(held[i].at, &held[i].frame); err != nil {
			return err
		}
	}
	return nil
}
