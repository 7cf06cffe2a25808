// Package failover decides which node writes a room's program when its home falls silent. A room has a home, which writes the
// program, and a standby, which mixes the same and writes nothing until the home's frames stop. Both are a Home here.
//
// The package has no clock and does nothing itself: whoever uses it says what has happened and when, and does what comes back. The
// simulator and the node use it alike. Its invariant: of two nodes that write, the one with the lower epoch stops as soon as it
// hears the other, or of the other.
//
// A Home is for one goroutine at a time.
package failover

import (
	"time"

	"rotunda"
)

const (
	// LookEvery is how often a standby looks whether home's program still comes.
	LookEvery = 25 * time.Millisecond
	// AfterMax is how long an old program goes on beside the new one, until that is heard.
	AfterMax = time.Second
	// heldMax is how long a home that stood still waits for a sign of another one, where the log does not answer.
	heldMax = 300 * time.Millisecond
	// hushMax is how long a new home writes nothing while nobody speaks: its first frames are made before the speakers' have
	// come, and the old home's, if there is one, hold them.
	hushMax = 200 * time.Millisecond
)

// Home is one node's part in a room's program: its home, or its standby. New makes one.
type Home struct {
	epoch  rotunda.Epoch
	writes bool
	over   bool      // somebody else writes, for good
	alone  bool      // the room has no standby
	watch  Watch     // of home's frames, while this is the standby
	strain Strain    // since this is home
	due    time.Time // when Step is to be called again; zero: this is the first time
	wrote  time.Time // when a frame was written last
	held   time.Time // nothing is written before: somebody else may be home; zero: not so
	hushed time.Time // from then on silence is written too; zero: always
}

// New is a node's part from now on: home, or standby. As home it keeps the room for least at least (Terms).
func New(now time.Time, epoch rotunda.Epoch, home bool, least time.Duration) Home {
	h := Home{epoch: epoch, writes: home}
	h.watch.Begin(now)
	h.strain.Begin(now, least)
	return h
}

// Writes reports whether this is home, and not the standby.
func (h *Home) Writes() bool { return h.writes }

// Alone says whether the room lacks a standby. Nobody takes such a room over without the log, so its home goes on writing after a stall. If
// every room of an overloaded node asked the log instead, the questions would cause the next stall.
func (h *Home) Alone(alone bool) { h.alone = alone }

// Take makes a standby the home, because the log says so. It reports whether that is new; then what has come for the mixer is to be
// dropped.
func (h *Home) Take(now time.Time) bool {
	if h.writes {
		return false
	}
	h.writes, h.due, h.hushed = true, time.Time{}, now.Add(hushMax)
	h.strain.Begin(now, h.strain.least)
	return true
}

// Watches reports whether the other one's program, of that epoch, is to be listened to: home's by the standby; and the standby's by
// a home that is not sure to be one.
func (h *Home) Watches(epoch rotunda.Epoch) bool {
	return !h.writes || !h.held.IsZero() && epoch >= h.epoch
}

// Listen says that the other one's program is listened to from now on.
func (h *Home) Listen(now time.Time) { h.watch.Begin(now) }

// Path says whether there is a way on which its frames can come.
func (h *Home) Path(works bool) { h.watch.Path(works) }

// Hear says that a frame of it came, of that epoch; speech is whether it names a source. To a home a higher epoch says that somebody
// else has taken over. What an older home still sends says nothing to it.
func (h *Home) Hear(now time.Time, epoch rotunda.Epoch, speech bool) {
	if h.writes {
		h.Outdone(epoch)
		return
	}
	h.watch.Frame(now, speech)
}

// Step is what to do, in this order.
type Step struct {
	Drop     bool // what has come for the mixer: it is old, or of before
	Claim    bool // this standby is home from now on: tell the log until that knows
	HandOver bool // this node is too short of time to be home: have the log give the room to the standby
	Doubt    bool // this process stood still: ask the log whether this is home still, and call Trust or Yield
	Write    bool // the frames that are due; and call Due
	Next     time.Time
}

// Rewatch reports whether Watches may have changed.
func (s Step) Rewatch() bool { return s.Drop || s.Doubt }

// Step says what to do now. watching is whether the other one's program is listened to.
func (h *Home) Step(now time.Time, watching bool) Step {
	switch {
	case !h.writes:
		if !watching || !h.watch.Stopped(now) {
			return Step{Next: now.Add(LookEvery)}
		}
		h.Take(now)
		return Step{Drop: true, Claim: true, Next: now}
	case h.over:
		return Step{Next: now.Add(rotunda.FrameDuration)}
	case h.stood(now): // also while it is held: a node that stands still again and again is no home
		h.held, h.due = now.Add(heldMax), now
		return Step{Doubt: true, HandOver: h.strain.Stood(now), Next: now}
	case now.Before(h.held):
		h.due = now.Add(rotunda.FrameDuration)
		return Step{Next: h.due}
	case !h.held.IsZero():
		h.held, h.due = time.Time{}, time.Time{}
		return Step{Drop: true, Next: now}
	}
	return Step{Write: true}
}

// Late reports whether nothing is to be written before Step has been called: this process stood still, and somebody else may be home.
func (h *Home) Late(now time.Time) bool { return !h.held.IsZero() || h.stood(now) }

// stood reports whether this process has stood still. Where Step is late and frames are written all the same, it is only short of time, and no
// standby has taken over.
func (h *Home) stood(now time.Time) bool {
	return !h.alone && !h.due.IsZero() && now.Sub(h.due) > StallMax && now.Sub(h.wrote) > StallMax
}

// Due says when the next frame is to be made.
func (h *Home) Due(next time.Time) { h.due = next }

// Rest says that nobody takes the program, and that Step is not asked for a while.
func (h *Home) Rest() { h.due = time.Time{} }

// Trust says that by the log this is home still.
func (h *Home) Trust(now time.Time) {
	if !h.held.IsZero() {
		h.held = now
	}
}

// Yield says that somebody else is home.
func (h *Home) Yield() { h.over = true }

// Outdone says that a program of that epoch is heard, and reports whether this home stops for it.
func (h *Home) Outdone(epoch rotunda.Epoch) bool {
	if !h.writes || h.over || epoch <= h.epoch {
		return false
	}
	h.over = true
	return true
}

// Worth reports whether a frame is to be written that is due; silence is whether it names no source.
func (h *Home) Worth(now time.Time, silence bool) bool {
	if h.over || silence && now.Before(h.hushed) {
		return false
	}
	h.hushed, h.wrote = time.Time{}, now
	return true
}

// Lingers reports whether a home that the log has replaced by one of the epoch next goes on, for AfterMax or until that is heard.
func (h *Home) Lingers(next rotunda.Epoch) bool {
	return next > h.epoch && h.writes && !h.over && h.held.IsZero()
}
