// Package gaps finds the audio that a recording lacks. A gap consists of sent frames that should be recorded and are not stored.
//
// A speaker's node counts its frames with a [Tally], and writes the resulting room.Run to the log. [Missing] compares that run with the
// stored frames by number. Times only label the result. The package does no I/O and reads no clock.
package gaps

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
)

const (
	// An uplink that loses more than SkipMax consecutive frames, and delivers none for OutageMin, has an outage. Less is ordinary loss.
	SkipMax, OutageMin = 25, 3 * time.Second

	frameMicros = int64(rotunda.FrameDuration / time.Microsecond)
)

// A Tally counts the frames of a run. It ignores those before the initial Run.From.
type Tally struct {
	Run    room.Run
	steady rotunda.Seq // the first frame, or the first after the latest outage
}

// Add counts a frame that was sent.
func (t *Tally) Add(f *rotunda.Frame) {
	r := &t.Run
	switch skipped := f.Seq - r.End; {
	case r.End == 0 && f.Origin < r.From:
		return
	case r.End == 0:
		r.First, r.From, t.steady = f.Seq, f.Origin, f.Seq
	case f.Seq < r.End:
		if f.Seq > t.steady { // a lost frame was repaired
			r.Lost--
		}
		return
	case skipped > SkipMax && f.Origin-r.Until >= OutageMin.Microseconds():
		t.steady = f.Seq
	default:
		r.Lost, r.Longest = r.Lost+skipped, max(r.Longest, skipped)
	}
	r.End, r.Until = f.Seq+1, f.Origin+frameMicros
}

// Finish returns the run, which ends now. It includes the frames that a failed uplink may have carried in the time unknown after the last one.
// Only those that were spoken within inFlight frames before now may still be on their way.
func (t *Tally) Finish(now time.Time, unknown time.Duration, inFlight rotunda.Seq) room.Run {
	r := t.Run
	if r.End != 0 {
		r.End, r.Until = r.End+rotunda.Seq(unknown/rotunda.FrameDuration), r.Until+unknown.Microseconds()
	}
	r.Late = inFlight - min(inFlight, rotunda.Seq(max(now.UnixMicro()-r.Until, 0)/frameMicros))
	return r
}

// A Span holds the frames with the numbers from First up to End, which were spoken between the times From and Until.
type Span struct {
	First, End  rotunda.Seq
	From, Until int64
	Speech      bool // the last one is loud, so the sender does not pause after it
}

// holesIn returns the parts of whole that are in none of the stored spans, in order. These may overlap and be in any order.
func holesIn(whole Span, stored []Span) (holes []Span) {
	for _, s := range slices.SortedFunc(slices.Values(stored), func(a, b Span) int { return cmp.Compare(a.First, b.First) }) {
		if s.First >= whole.End {
			break
		}
		if s.First > whole.First {
			holes = append(holes, Span{First: whole.First, End: s.First, From: whole.From, Until: s.From})
		}
		if s.End > whole.First {
			whole.First, whole.From = s.End, s.Until
		}
	}
	if whole.First < whole.End {
		holes = append(holes, whole)
	}
	return holes
}

// Missing returns the frames of a reported run that should be stored and are not, in order. If it cannot tell them from those that the
// uplink has lost, it returns both.
func Missing(r room.Run, stored []Span) []Span {
	holes := slices.DeleteFunc(holesIn(Span{First: r.First, End: r.End, From: r.From, Until: r.Until}, stored), func(h Span) bool {
		return h.End <= r.First+r.Early || h.First+r.Late >= r.End
	})
	short, absent := func(h Span) bool { return h.End-h.First <= r.Longest }, rotunda.Seq(0)
	for _, h := range holes {
		if short(h) {
			absent += h.End - h.First
		}
	}
	if absent > r.Lost {
		return holes
	}
	return slices.DeleteFunc(holes, short)
}
