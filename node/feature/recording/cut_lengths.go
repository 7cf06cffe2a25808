package recording

import (
	"context"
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

// recordingCut is a CutLength in the API.
type recordingCut struct {
	From   time.Time `json:"from" doc:"The wall-clock time at which the cut starts." example:"2026-11-23T12:11:12Z"`
	Until  time.Time `json:"until" doc:"The wall-clock time at which it ends." example:"2026-11-23T12:11:25Z"`
	Length float64   `json:"length" doc:"The seconds of audio that undoing the cut would restore." example:"11"`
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

// ownCuts returns the lengths of the cuts, if the caller may edit the recording.
func ownCuts(ctx context.Context, s *room.State, lengths []CutLength) (all []recordingCut) {
	if !mayEdit(ctx, s) {
		return nil
	}
	for _, c := range lengths {
		all = append(all, recordingCut{c.Cut.From, c.Cut.Until, c.Length.Seconds()})
	}
	return all
}
