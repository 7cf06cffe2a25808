package store

import (
	"cmp"
	"math"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/instant"
	"rotunda/node/audio/gaps"
	"rotunda/node/feature/recording/segment"
)

const (
	frameMicros  = int64(rotunda.FrameDuration / time.Microsecond)
	labelError   = int64(time.Second / time.Microsecond)     // how far a run's times may be from those of its frames
	reconnectMax = int64(time.Minute / time.Microsecond)     // how soon a speaker must return for the time in between to be a gap
	handoverMax  = int64(5 * time.Second / time.Microsecond) // how long a client sends the same audio to two sessions
	delaySpread  = 10 * frameMicros                          // how much the delays of a speaker's uplinks may differ
)

// Gap is a period in which a speaker was live, but the recording lacks their audio.
type Gap struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// voice identifies a speaker on the floor or in a channel.
type voice struct {
	ssrc     rotunda.SSRC
	language string
}

// sessions holds the stored frames of one voice. If sessions have the same epoch, the frames' numbers tell them apart.
type sessions map[rotunda.Epoch][]gaps.Span

// countFrames changes the sources so that they note the frames that are read from them. The function that it returns reads the other sources,
// because playback skips those outside the trim points, and returns all frames of the floor and of a channel.
func countFrames(sources []segment.Source, language string) func() map[voice]sessions {
	stored, unread := map[voice]sessions{}, map[int]segment.Source{}
	for i, s := range sources {
		v := voice{s.SSRC, s.Label.Language()}
		if s.SSRC == premixSSRC || v.language != "" && v.language != language {
			continue
		}
		if stored[v] == nil {
			stored[v] = sessions{}
		}
		sources[i].Read = func() ([]segment.Packet, error) {
			delete(unread, i)
			packets, err := s.Read()
			spans := stored[v][s.Epoch]
			for j, p := range packets {
				if j == 0 || p.Seq != packets[j-1].Seq+1 {
					spans = append(spans, gaps.Span{First: p.Seq, From: p.Origin})
				}
				x := &spans[len(spans)-1]
				x.End, x.Until, x.Speech = p.Seq+1, p.Origin+frameMicros, p.Level < speechLevel
			}
			stored[v][s.Epoch] = spans
			return packets, err
		}
		unread[i] = sources[i]
	}
	return func() map[voice]sessions {
		for _, i := range sortedKeys(unread) {
			_, _ = unread[i].Read() // a failure marks the file as incomplete
		}
		return stored
	}
}

// missing returns the periods in which a run lacks frames, unless another session or an upload has the speaker's audio.
func (s sessions) missing(r room.Run) (all []Period) {
	own, others := s.split(r.Epoch, r.First.Session())
	if r.Pending != 0 { // nothing is known, so it has any number of frames, from its start on
		own = slices.DeleteFunc(own, func(x gaps.Span) bool { return x.Until < r.From-labelError })
		r.End, r.Broken = math.MaxInt64, true
	}
	for _, h := range gaps.Missing(r, own) {
		if r.Pending == 0 || h.First > r.First || h.End == r.End || h.Until-h.From > labelError {
			all = append(all, Period{h.From, max(h.Until, h.From+frameMicros)})
		}
	}
	if r.Broken {
		all = append(all, untilReturn(r, own, others))
	}
	return subtract(all, others)
}

// split returns the frames of one session, and the times at which the others have audio.
func (s sessions) split(epoch rotunda.Epoch, id rotunda.Session) (own []gaps.Span, others []Period) {
	for e, spans := range s {
		for _, x := range spans {
			if pause := holeMin.Microseconds(); e == segment.Backfill { // an upload omits pauses
				others = append(others, Period{x.From - pause, x.Until + pause})
			} else if e == epoch && x.First.Session() == id {
				own = append(own, x)
			} else {
				others = append(others, Period{x.From, x.Until})
			}
		}
	}
	return own, others
}

// untilReturn returns the period from the last frame of a broken run to the speaker's next one. It is empty if they do not return, or if a
// pause or the difference between two uplinks' delays explains it.
func untilReturn(r room.Run, own []gaps.Span, others []Period) Period {
	last := slices.MaxFunc(append(own, gaps.Span{Until: r.From}), func(a, b gaps.Span) int { return cmp.Compare(a.Until, b.Until) })
	others = slices.DeleteFunc(slices.Clone(others), func(p Period) bool { return p.Until <= last.Until })
	next := slices.MinFunc(append(others, Period{From: stillOpen}), func(a, b Period) int { return cmp.Compare(a.From, b.From) }).From
	if hole := next - last.Until; hole < delaySpread || hole < holeMin.Microseconds() && !last.Speech || next > max(last.Until, r.Until)+reconnectMax {
		return Period{}
	}
	return Period{last.Until, next}
}

// overwritten returns the periods that two sessions occupy, because a node has started with a clock that was set back. A replay plays only one of them.
// A damaged segment still occupies its time. Such a node may also have waited for the recording's announcement again.
func (s sessions) overwritten(v voice, losses []loss) (all []Period) {
	var end int64 // of the earlier sessions
	for _, epoch := range sortedKeys(s) {
		for _, l := range losses {
			if (voice{l.SSRC, l.Language}) == v && l.Epoch != 0 && l.Epoch < epoch {
				end = max(end, l.Until)
			}
		}
		first, before := int64(math.MaxInt64), end
		for _, x := range s[epoch] {
			first, end = min(first, x.From), max(end, x.Until)
		}
		if epoch != segment.Backfill && first < before-handoverMax {
			all = append(all, Period{first - room.RecordAfter.Microseconds(), before})
		}
	}
	return all
}

// gaps returns the gaps of the floor or of a channel after the trim points and cuts, in order and without overlaps.
func (r Room) gaps(language string, stored map[voice]sessions, losses []loss) (merged []Gap) {
	plays := func(v voice) bool { return r.Speakers[v.ssrc] && (v.language == "" || v.language == language) }
	all := r.uncountedGaps(plays, stored, losses)
	for _, run := range r.Runs {
		if v := (voice{run.SSRC, run.Language}); plays(v) {
			all = append(all, stored[v].missing(run)...)
		}
	}
	for v, s := range stored {
		if plays(v) {
			all = append(all, s.overwritten(v, losses)...)
		}
	}
	slices.SortFunc(all, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	for _, p := range all {
		g := Gap{time.UnixMicro(max(p.From, r.TrimStart.UnixMicro())).UTC(), instant.Sooner(time.UnixMicro(p.Until).UTC(), r.TrimEnd)}
		switch last := len(merged) - 1; {
		case !g.From.Before(g.Until) || r.Cuts.Cover(g.From, g.Until):
		case last < 0 || g.From.After(merged[last].Until):
			merged = append(merged, g)
		case g.Until.After(merged[last].Until):
			merged[last].Until = g.Until
		}
	}
	return merged
}
