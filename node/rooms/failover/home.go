// Package failover decides which node writes a room's program when its home fails. A room has a home, which writes the
// program, and a standby, which receives the same speakers and writes nothing until the home's frames stop. The type
// Home represents both.
//
// The package has no clock and does no I/O. The caller reports events with their times and carries out the returned
// steps, so the simulator and the node can share the code. The invariant is that if two nodes write, the one with the
// lower epoch stops as soon as it receives the other's program or learns of it from the log.
//
// A Home is not safe for concurrent use.
package failover

import (
	"time"

	"rotunda"
)

const (
	// CheckEvery is how often a standby checks that the home's program still arrives.
	CheckEvery = 25 * time.Millisecond
	// LingerMax is how long a replaced home may keep writing its program while its subscribers switch to the new home.
	LingerMax = time.Second
	// suspendMax is how long a home stops writing after its process has stalled, because the standby may have taken
	// over during the stall. While it is suspended, the home watches for a program from the standby. It resumes sooner
	// if the log confirms that it is still the home.
	suspendMax = 300 * time.Millisecond
	// suppressSilenceMax is how long a newly promoted home withholds silent frames. Its first frames are silent because
	// the speakers' streams have not reached it yet. Sending them would make listeners switch away from the old home,
	// which may still be alive and carrying the speakers' audio.
	suppressSilenceMax = 200 * time.Millisecond
)

// Home is one node's role in a room's program: home or standby. Create it with New.
type Home struct {
	epoch          rotunda.Epoch
	writes         bool
	replaced       bool          // another node has permanently taken over
	alone          bool          // the room has no standby
	watch          Watch         // watches the home's frames while this is the standby
	stalls         StallDetector // counts stalls since this node became home
	due            time.Time     // when Step is due next; zero before the first step
	lastWrite      time.Time     // when the last frame was written
	suspendedUntil time.Time     // when writing resumes after a stall; zero if not suspended
	suppressUntil  time.Time     // silent frames are suppressed until this time; zero if they are not
}

// New returns a Home that starts now, as the home or as the standby. minTenure is how long it must be the home before
// it may hand the room over because of overload; see HandoverBackoff.
func New(now time.Time, epoch rotunda.Epoch, home bool, minTenure time.Duration) Home {
	h := Home{epoch: epoch, writes: home}
	h.watch.Begin(now)
	h.stalls.Begin(now, minTenure)
	return h
}

// Writes reports whether this is the home rather than the standby.
func (h *Home) Writes() bool { return h.writes }

// SetAlone records whether the room has no standby. Without a standby, no node can take over during a stall unless the
// log assigns it, so the home keeps writing after a stall and does not query the log. If it did, all rooms of an
// overloaded node would query the log at once, and that load would cause the next stall.
func (h *Home) SetAlone(alone bool) { h.alone = alone }

// Promote makes a standby the home. It reports whether the role changed, in which case the caller must drop the mixer's
// buffered input.
func (h *Home) Promote(now time.Time) bool {
	if h.writes {
		return false
	}
	h.writes, h.due, h.suppressUntil = true, time.Time{}, now.Add(suppressSilenceMax)
	h.stalls.Begin(now, h.stalls.minTenure)
	return true
}

// Watches reports whether the caller should be subscribed to the other node's program, which has the given epoch. A
// standby always watches the home's program. A home watches the standby's program only while it is suspended after a
// stall, to detect whether the standby has taken over.
func (h *Home) Watches(epoch rotunda.Epoch) bool {
	return !h.writes || !h.suspendedUntil.IsZero() && epoch >= h.epoch
}

// Listen records that the subscription to the other node's program starts now.
func (h *Home) Listen(now time.Time) { h.watch.Begin(now) }

// Direct records whether the other node's program arrives over a working link to that node.
func (h *Home) Direct(direct bool) { h.watch.Direct(direct) }

// Receive records a frame of the other node's program. speech is whether the frame contains any speaker. On a standby,
// the frame shows that the home is alive. A home stops writing if the frame's epoch is higher than its own, and
// otherwise ignores the frame.
func (h *Home) Receive(now time.Time, epoch rotunda.Epoch, speech bool) {
	if h.writes {
		h.Superseded(epoch)
		return
	}
	h.watch.Frame(now, speech)
}

// Congested records that a full link may be dropping the other node's program. That node is alive, and a takeover would not relieve the link.
func (h *Home) Congested(now time.Time) {
	if !h.writes {
		h.watch.Frame(now, false)
	}
}

// Step lists the actions that the caller must take, in this order.
type Step struct {
	Drop     bool // drop the mixer's buffered input, which is stale
	Claim    bool // this standby has taken over: record that in the log, with retries
	HandOver bool // this node is overloaded: hand the room to the standby through the log
	Verify   bool // this process stalled: check in the log who is home, then call Confirm or Yield
	Write    bool // write the frames that are due, then call Due
	Next     time.Time
}

// Rewatch reports whether the result of Home.Watches may have changed, so that the caller must check it again.
func (s Step) Rewatch() bool { return s.Drop || s.Verify }

// Step returns what to do now. watching is whether the caller is subscribed to the other node's program.
func (h *Home) Step(now time.Time, watching bool) Step {
	switch {
	case !h.writes:
		if !watching || !h.watch.Stopped(now) {
			return Step{Next: now.Add(CheckEvery)}
		}
		h.Promote(now)
		return Step{Drop: true, Claim: true, Next: now}
	case h.replaced:
		return Step{Next: now.Add(rotunda.FrameDuration)}
	// Stalls are also detected while the home is suspended, so that repeated stalls lead to a handover.
	case h.stalled(now):
		h.suspendedUntil, h.due = now.Add(suspendMax), now
		return Step{Verify: true, HandOver: h.stalls.Stalled(now), Next: now}
	case now.Before(h.suspendedUntil):
		h.due = now.Add(rotunda.FrameDuration)
		return Step{Next: h.due}
	case !h.suspendedUntil.IsZero():
		h.suspendedUntil, h.due = time.Time{}, time.Time{}
		return Step{Drop: true, Next: now}
	}
	return Step{Write: true}
}

// Late reports whether this process has stalled, or is still suspended after a stall. If so, another node may have
// become the home, and the caller must not write frames until Step allows it.
func (h *Home) Late(now time.Time) bool { return !h.suspendedUntil.IsZero() || h.stalled(now) }

// stalled reports whether Step is overdue by more than StallMax and no frame has been written for that long. If Step is
// late but frames are still being written, the process is only busy, and the standby has no reason to take over.
func (h *Home) stalled(now time.Time) bool {
	return !h.alone && !h.due.IsZero() && now.Sub(h.due) > StallMax && now.Sub(h.lastWrite) > StallMax
}

// Due records when the next frame is due.
func (h *Home) Due(next time.Time) { h.due = next }

// Pause records that the program is paused, so that the gap until the next Step does not count as a stall.
func (h *Home) Pause() { h.due = time.Time{} }

// Confirm records that the log still names this node as home. If the home is suspended, the next Step resumes it.
func (h *Home) Confirm(now time.Time) {
	if !h.suspendedUntil.IsZero() {
		h.suspendedUntil = now
	}
}

// Yield records that the log names another node as home. This home then stops writing permanently.
func (h *Home) Yield() { h.replaced = true }

// Superseded records that a program of the given epoch has arrived. If that epoch is higher than its own, an active
// home stops writing permanently. Superseded reports whether this call stopped it.
func (h *Home) Superseded(epoch rotunda.Epoch) bool {
	if !h.writes || h.replaced || epoch <= h.epoch {
		return false
	}
	h.replaced = true
	return true
}

// MayWrite reports whether to write a frame that is due. silence is whether the frame contains no speaker.
func (h *Home) MayWrite(now time.Time, silence bool) bool {
	return !h.replaced && !(silence && now.Before(h.suppressUntil))
}

// ShouldWrite is like MayWrite, and also records the write. Use it for the program that the standby watches.
func (h *Home) ShouldWrite(now time.Time, silence bool) bool {
	if !h.MayWrite(now, silence) {
		return false
	}
	h.suppressUntil, h.lastWrite = time.Time{}, now
	return true
}

// Lingers reports whether this home should keep writing after the log has replaced it with a home of epoch next. If so,
// it writes until its subscribers have the new program, at most for LingerMax.
func (h *Home) Lingers(next rotunda.Epoch) bool {
	return next > h.epoch && h.writes && !h.replaced && h.suspendedUntil.IsZero()
}
