package store

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

// CutLength is the playing time that undoing a cut would restore. It is less than the cut's wall-clock length if the cut
// includes a shortened silence, another cut or trimmed audio.
type CutLength struct {
	Cut    room.Cut      `json:"cut"`
	Length time.Duration `json:"length"`
}

// addFrame appends a frame of the uncut program to the timeline.
func (t *timeline) addFrame(at segment.Ticks) {
	if n := len(*t) - 1; n >= 0 && at < (*t)[n].until.Add(segment.BreakMin) {
		(*t)[n].until = max((*t)[n].until, at+rotunda.FrameTicks)
		return
	}
	*t = append(*t, interval{at, at + rotunda.FrameTicks})
}

// without returns the timeline without a period.
func (t timeline) without(from, until segment.Ticks) (rest timeline) {
	for _, p := range t {
		if p.from < from {
			rest = append(rest, interval{p.from, min(p.until, from)})
		}
		if p.until > until {
			rest = append(rest, interval{max(p.from, until), p.until})
		}
	}
	return rest
}

// cutLengths measures the cuts on the timeline of the uncut program. A zero trim point is not set.
func cutLengths(uncut timeline, cuts room.Cuts, begins, ends time.Time) (all []CutLength) {
	ticks := func(t time.Time) segment.Ticks { return segment.TicksOf(t.UnixMicro()) }
	for i, cut := range cuts {
		from, until := ticks(cut.From), ticks(cut.Until)
		if !begins.IsZero() {
			from = max(from, ticks(begins))
		}
		if !ends.IsZero() {
			until = min(until, ticks(ends))
		}
		rest := uncut
		for _, other := range slices.Concat(cuts[:i], cuts[i+1:]) {
			if other.From.Before(cut.Until) && other.Until.After(cut.From) {
				rest = rest.without(ticks(other.From), ticks(other.Until))
			}
		}
		var length time.Duration
		for _, p := range rest {
			length += max(0, min(p.until, until).Time().Sub(max(p.from, from).Time()))
		}
		all = append(all, CutLength{cut, length})
	}
	return all
}
