package room

import (
	"cmp"
	"fmt"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// Why a node ended a room: the Reason of an EventEnded.
const (
	EndedEmpty       = "nobody on stage"
	EndedUnstarted   = "not started"
	EndedHostRemoved = "host removed"
	EndedErased      = "erased"
)

// UnstartedMax is how long after its time a scheduled room waits to be started.
const UnstartedMax = 24 * time.Hour

// missedAt returns when a scheduled room that has not started is cancelled. A daily room waits only half as long, so
// that the next day's occurrence is created in time.
func (s *State) missedAt() time.Time {
	if s.Series.Repeat.Rule == Daily {
		return s.Details.StartsAt.Add(UnstartedMax / 2)
	}
	return s.Details.StartsAt.Add(UnstartedMax)
}

// Missed reports whether the room is scheduled, and a Tick at the given time would cancel it.
func (s *State) Missed(now time.Time) bool { return s.Phase == Scheduled && !now.Before(s.missedAt()) }

// leadYearsMax is how far ahead a room may be scheduled. Every node keeps its summary until it has ended.
const leadYearsMax = 2

// planned refuses a start time that is too far ahead, or so long ago that the room would have been cancelled.
func (d *draft) planned(start time.Time) error {
	if !start.IsZero() && !start.Add(UnstartedMax).After(d.now) {
		return fmt.Errorf("startsAt: %w: more than %v ago", ErrInvalid, UnstartedMax)
	}
	if start.After(d.now.AddDate(leadYearsMax, 0, 0)) {
		return fmt.Errorf("startsAt: %w: more than %d years ahead", ErrInvalid, leadYearsMax)
	}
	return nil
}

// dueMax bounds how much one Tick does. It is more than can be due at once.
const dueMax = 16

// Tick does what is due at the time it is decided. Nothing in a room happens by itself: nodes say Tick at the Deadline,
// and the log lets one of them be first.
type Tick struct {
	// Due is set if the time of day has stepped. It is the deadline that has passed by the sender's monotonic clock.
	Due time.Time `json:"-"`
}

func (Tick) Name() string                         { return "tick" }
func (Tick) subject(*State, Actor) rotunda.UserID { return "" }

// Deadline is when Tick will have something to do if nothing else happens before; zero: never.
func (s *State) Deadline() time.Time {
	switch s.Phase {
	case Scheduled:
		return instant.Sooner(s.silenceDue(), instant.Sooner(s.revocationDue(), instant.Sooner(s.missedAt(), s.backstageDue())))
	case Live:
		return instant.Sooner(s.silenceDue(), instant.Sooner(s.revocationDue(), instant.Sooner(s.hostDue(), s.turnDue())))
	}
	return time.Time{}
}

func (c Tick) decide(d *draft) error {
	for range dueMax {
		due := d.Deadline()
		if due.IsZero() || !due.Equal(c.Due) && due.After(instant.Sooner(d.now, c.Due)) {
			return nil
		}
		switch {
		case due.Equal(d.silenceDue()): // settle mutes the users
		case due.Equal(d.revocationDue()):
			d.revokeLapsed()
			return nil // the events may fill an append, so the next Tick does the rest
		case due.Equal(d.backstageDue()):
			d.closeBackstage(d.emitAsNode)
		case d.Phase == Scheduled:
			d.emitAsNode(EventEnded{Reason: EndedUnstarted})
		case due.Equal(d.hostDue()):
			d.passOn()
		default:
			d.turnOn(cmp.Or(c.Due, d.now))
		}
		d.settle()
	}
	return nil
}

// settle adds what follows from the events so far whatever the time: a former host who is back has the room again, silenced
// users are muted, the next in the queue has a turn, and credentials end with their issuer's role.
func (d *draft) settle() {
	d.restore()
	d.muteSilenced()
	d.nextTurn()
	d.revokeLapsed()
}

// emitAsNode adds an event that nobody asked for: it follows from the others, or from the time.
func (d *draft) emitAsNode[B Body](body B) {
	by := d.actor
	d.actor = Actor{System: true}
	d.emit(body)
	d.actor = by
}
