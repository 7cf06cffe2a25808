package store

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/feature/recording/segment"
)

// program is a room's recorded program. Its frames depend only on the set of packets in tracks. Premixed spans save
// mixing time but do not change the result. A program can be played only once.
type program struct {
	codecs   mix.Codecs
	tracks   []segment.Source                 // segments of the speakers who consented
	premixed map[segmentInfo][]segment.Source // several nodes can have the same span
}

// newProgram returns the program for the segments of all nodes: the floor, mixed with the interpreters of the
// given language unless it is empty.
func newProgram(all []segment.Source, language string, consenting map[rotunda.SSRC]bool, codecs mix.Codecs) *program {
	p := &program{codecs: codecs, premixed: map[segmentInfo][]segment.Source{}}
	for _, s := range all {
		switch {
		case s.SSRC == premixSSRC:
			name := segmentInfo{Track: s.Track, Begun: s.Begun}
			p.premixed[name] = append(p.premixed[name], s)
		case (s.Label == "" || s.Label.Language() == language) && infoOf(s).consented(consenting):
			p.tracks = append(p.tracks, s)
		}
	}
	return p
}

// languages returns the sorted languages that have playable interpretation. It ignores segments that must lie outside the
// room's trim points.
func languages(all []segment.Source, room Room) []string {
	found := map[string]bool{}
	for _, s := range all {
		if s.Label != "" && room.plays(s) {
			found[s.Label.Language()] = true
		}
	}
	return sortedKeys(found)
}

// plays reports whether a segment has a speaker's audio with all consents, and may lie between the trim points.
func (r Room) plays(s segment.Source) bool {
	begun := time.UnixMicro(s.Begun)
	trimmed := begun.Add(segmentSpanMax).Before(r.TrimStart) || !r.TrimEnd.IsZero() && begun.After(r.TrimEnd)
	return s.SSRC != premixSSRC && !trimmed && infoOf(s).consented(r.Speakers)
}

// premixName returns the identity of the segment that stores a mixed span. It contains the digest of the span's
// packets, so a premix that lacks a packet or contains a withdrawn one is never used.
func premixName(s segment.Span) segmentInfo {
	return segmentInfo{SSRC: premixSSRC, Epoch: rotunda.Epoch(s.Digest()), Begun: s.From.Micros()}
}

// play sends the frames of the file to out, starting at from; 0 is the beginning. Breaks and initial silence are
// removed. It returns the number of unreadable segments and the first error of out.
func (p *program) play(from segment.Ticks, out segment.Sink) (unread int, err error) {
	short := segment.Shortener{Out: out}
	if slices.ContainsFunc(p.tracks, func(s segment.Source) bool { return s.Begun < from.Micros() }) {
		short.StartAt(from)
	}
	if unread, err = p.frames(from, 0, short.Frame); err != nil {
		return unread, err
	}
	return unread, short.Flush()
}

// frames sends the program's frames from position from to out. If a span has no premix, frames skips the part of it
// before mixFrom instead of mixing it. That saves time, but the encoded output then depends on which premixes exist.
// With a mixFrom of 0, the output is always the same.
func (p *program) frames(from, mixFrom segment.Ticks, out segment.Sink) (unread int, err error) {
	trimmed := func(at segment.Ticks, f *rotunda.Frame) error {
		if at < from {
			return nil
		}
		return out(at, f)
	}
	spans := segment.NewSpans(p.tracks, max(0, from.Add(-segment.SpanCell)))
	for span, ok := spans.Next(); ok; span, ok = spans.Next() {
		if span.Until <= from {
			continue
		}
		found, err := p.playPremix(span, trimmed)
		if !found {
			span.From = max(span.From, mixFrom)
			err = span.Mix(p.codecs, trimmed)
		}
		if err != nil {
			return spans.Unread, err
		}
	}
	return spans.Unread, nil
}

// playPremix sends the frames of a span to out if a node has an intact premix of it.
func (p *program) playPremix(span segment.Span, out segment.Sink) (found bool, err error) {
	for _, source := range p.premixed[premixName(span)] {
		packets, err := source.Read()
		if err != nil {
			continue // try another copy; without one, the caller mixes the span again
		}
		if _, intact, err := segment.UnpackSpan(span.From, packets, out); intact {
			return true, err
		}
	}
	return false, nil
}
