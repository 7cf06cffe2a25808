package store

import (
	"cmp"
	"slices"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/gaps"
)

// Recordings of release 0.8.0 and earlier have no runs. Their gaps are plain intervals: the outages in the log, and the losses in the state files.

// The kinds of loss. Release 0.8.0 stored others too.
const (
	lost        = "lost"        // a holder had audio in the period, and no longer has it
	interrupted = "interrupted" // a holder's audio breaks off in the period; the loss lasts until the speaker's next frame
	misplaced   = "misplaced"   // a wrong clock has stamped the audio
)

// A loss is a period in which one holder may lack a speaker's audio. Holders still note damaged segments, because these may have no run.
type loss struct {
	SSRC     rotunda.SSRC `json:"ssrc"`
	Language string       `json:"language,omitempty"` // of an interpreter
	Kind     string       `json:"kind"`
	Period
	Epoch rotunda.Epoch `json:"epoch,omitempty"` // of a damaged segment
}

// joinLosses returns the union of the lists, sorted.
func joinLosses(lists ...[]loss) []loss {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(lists...)), func(a, b loss) int {
		return cmp.Or(cmp.Compare(a.SSRC, b.SSRC), cmp.Compare(a.From, b.From), cmp.Compare(a.Until, b.Until), cmp.Compare(a.Kind+a.Language, b.Kind+b.Language))
	}))
}

// absent returns the periods without stored frames, apart from mutes and ordinary loss within a session.
func (s sessions) absent() []Period {
	_, present := s.split(0, 0)
	for _, spans := range s {
		var last gaps.Span
		for _, x := range slices.SortedFunc(slices.Values(spans), func(a, b gaps.Span) int { return cmp.Compare(a.First, b.First) }) {
			if last.End > 0 && x.First <= last.End+gaps.SkipMax && last.Until < x.From {
				present = append(present, Period{last.Until, x.From})
			}
			if x.End > last.End {
				last = x
			}
		}
	}
	return subtract([]Period{{0, stillOpen}}, present)
}

// uncountedGaps returns the parts of the outages and losses in which no holder has the speaker's audio.
func (r Room) uncountedGaps(plays func(voice) bool, stored map[voice]sessions, losses []loss) (all []Period) {
	absent := map[voice][]Period{}
	add := func(v voice, kind string, p Period, shortest int64) {
		counted := slices.ContainsFunc(r.Runs, func(run room.Run) bool { return run.SSRC == v.ssrc && run.From < p.From })
		if !plays(v) || kind == interrupted && counted {
			return
		}
		if absent[v] == nil {
			absent[v] = stored[v].absent()
		}
		for _, h := range absent[v] {
			g := Period{max(h.From, p.From, r.StartedAt.UnixMicro()), min(h.Until, p.Until)}
			if g.Until-g.From >= frameMicros/2 && kind == interrupted && h.From > 0 {
				if g = h; h.Until > p.Until+reconnectMax {
					g.Until = max(p.Until, min(p.Until+reconnectMax, r.EndedAt.UnixMicro()))
				}
			}
			if g.Until-g.From >= shortest {
				all = append(all, g)
			}
		}
	}
	for _, l := range losses {
		if add(voice{l.SSRC, l.Language}, l.Kind, l.Period, frameMicros/2); l.Kind == misplaced && plays(voice{l.SSRC, l.Language}) {
			all = append(all, l.Period)
		}
	}
	for _, o := range r.Outages {
		at := o.At.UnixMicro()
		if o.Suspended {
			all = append(all, Period{o.Since.UnixMicro(), o.At.Add(room.RecordAfter).UnixMicro()})
		}
		for _, ssrc := range o.Speakers {
			if v := (voice{ssrc, o.Language}); o.Unmixed {
				add(v, lost, Period{max(o.Since.UnixMicro(), r.ConsentedAt[ssrc].UnixMicro()), at}, frameMicros)
			} else if o.Dropped || !o.Republished {
				add(v, interrupted, Period{at - 2*labelError, at - 2*labelError + frameMicros}, gaps.OutageMin.Microseconds())
			}
		}
	}
	return all
}
