package store

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/segment"
)

const (
	indexSuffix = ".index"
	// pauseMax is the longest silence within a Turn. Turns shorter than turnMin are not listed in the index.
	pauseMax, turnMin = 3 * time.Second, time.Second
	// quietMin is the shortest silence that is listed as a pause.
	quietMin = 2 * time.Second
)

// Index describes the contents of a file.
type Index struct {
	Began  time.Time     `json:"began"` // wall-clock time at position 0
	Length time.Duration `json:"length"`
	Turns  []Turn        `json:"turns"`
	Pauses []Pause       `json:"pauses"`
	Skips  []Skip        `json:"skips,omitempty"` // in order of position
	Gaps   []Gap         `json:"gaps,omitempty"`

	Cuts []CutLength `json:"cuts,omitempty"`

	Uploads []room.Upload `json:"uploads,omitempty"` // including the dropped ones, and those outside the trim points

	Languages []string `json:"languages,omitempty"` // the recording's interpretation channels, sorted
}

// Skip is a silence or a cut that was removed from the file. The wall-clock time at a position is Index.Began plus the
// position plus the lengths of all skips at or before it.
type Skip struct {
	At     time.Duration `json:"at"` // position in the file
	Length time.Duration `json:"length"`
}

// Pause is an interval without an active speaker, measured from the start of the file.
type Pause struct {
	From  time.Duration `json:"from"`
	Until time.Duration `json:"until"`
}

// Turn is an interval in which one floor speaker talks, measured from the start of the file.
type Turn struct {
	SSRC  rotunda.SSRC  `json:"ssrc"`
	From  time.Duration `json:"from"`
	Until time.Duration `json:"until"`
}

// errEndReached stops playback when a file or an excerpt is complete. It is not a failure.
var errEndReached = errors.New("end of the requested range")

// fileWriter writes the trimmed program as Ogg Opus and builds its index.
type fileWriter struct {
	begins, ends time.Time // the trim points; zero: not trimmed
	cuts         room.Cuts // their frames must have been removed by a cutter
	writer       *opus.Writer
	last         map[rotunda.SSRC]int // index in Turns of each speaker's latest turn
	silentSince  time.Duration        // end of the last frame with a speaker
	end          segment.Ticks        // end of the last frame
	removed      segment.Ticks        // sum of the skips
	Index
}

// first returns the position from which the program must be read, or 0 for its beginning.
func (p *fileWriter) first() segment.Ticks {
	if p.begins.IsZero() {
		return 0
	}
	return segment.TicksOf(p.begins.Add(-opus.PreRoll - rotunda.FrameDuration).UnixMicro())
}

// frame writes the program's next frame.
func (p *fileWriter) frame(out io.Writer, position segment.Ticks, f *rotunda.Frame) (err error) {
	at := position.Time()
	if !p.ends.IsZero() && !at.Before(p.ends) {
		return errEndReached
	}
	if p.writer == nil {
		early := max(0, p.begins.Sub(at))
		if early > opus.PreRoll {
			return nil
		}
		if p.writer, err = opus.NewTrimmedWriter(out, early); err != nil {
			return err
		}
		p.Began, p.end = at.Add(early), position
	}
	if position >= p.end.Add(segment.BreakMin) || p.cuts.Overlap(p.end.Time(), at) {
		p.skip(position - p.end)
	}
	p.end = max(p.end, position.Add(rotunda.FrameDuration))
	position -= p.removed
	now := position.Time().Sub(p.Began)
	p.Length = now + rotunda.FrameDuration
	p.indexSpeakers(max(0, now), &f.Sources)
	return ignoreError(opus.ErrCorrupt, p.writer.Write(uint32(position), f.Payload)) // a corrupt packet is skipped
}

// skip removes the whole frames of a gap that follows the last frame.
func (p *fileWriter) skip(gap segment.Ticks) {
	frames := gap / rotunda.FrameTicks
	p.Skips = append(p.Skips, Skip{At: max(0, p.Length), Length: time.Duration(frames) * rotunda.FrameDuration})
	p.removed += frames * rotunda.FrameTicks
}

// indexSpeakers adds the speakers of a frame to the turns and pauses.
func (p *fileWriter) indexSpeakers(at time.Duration, sources *rotunda.Sources) {
	if sources.Len() > 0 {
		if at-p.silentSince >= quietMin {
			p.Pauses = append(p.Pauses, Pause{p.silentSince, at})
		}
		p.silentSince = at + rotunda.FrameDuration
	}
	for i := range sources.Len() {
		ssrc := sources.At(i)
		if ssrc == segment.Interpreter {
			continue
		}
		n, spoke := p.last[ssrc]
		if !spoke || at-p.Turns[n].Until > pauseMax {
			n = len(p.Turns)
			p.last[ssrc] = n
			p.Turns = append(p.Turns, Turn{SSRC: ssrc, From: at})
		}
		p.Turns[n].Until = at + rotunda.FrameDuration
	}
}

// encodeIndex returns the content of the index file.
func (p *fileWriter) encodeIndex() ([]byte, error) {
	p.Turns = slices.DeleteFunc(p.Turns, func(t Turn) bool { return t.Until-t.From < turnMin })
	return json.Marshal(p.Index)
}
