// Package expiry decides when expired data may be deleted.
//
// Data is hidden as soon as it expires. It is deleted only after it has been expired, by every reading of the clock and under
// every setting, for a day in which this node was running. That day is measured with the monotonic clock, so neither a leap
// of the wall clock nor a restart shortens it.
//
// To add a kind of expiry, write its rule as a function of the time. Hide data by the current time, and delete it by the
// time of [Clock.Horizon]. If the period is a setting, add it to [Retention] and read it from the horizon too.
//
// A Clock is safe for concurrent use.
package expiry

import (
	"fmt"
	"time"

	"rotunda/control/room"
	"rotunda/internal/english"
)

// Grace is how long expired data is kept.
const Grace = 24 * time.Hour

// Retention holds the settings that make data expire.
type Retention struct {
	Keep    time.Duration  `json:"keep,omitempty"`   // of an ended room's descriptions, participants and user-written text; 0 means forever
	Record  time.Duration  `json:"record,omitempty"` // of its moderation record and all remaining data; 0 means forever
	Replays room.Retention `json:"replays"`
}

// Longest returns the longer of each period in r and o.
func (r Retention) Longest(o Retention) Retention {
	r.Keep, r.Record, r.Replays.Max = longer(r.Keep, o.Keep), longer(r.Record, o.Record), longer(r.Replays.Max, o.Replays.Max)
	r.Replays.Period = max(r.Replays.Period, o.Replays.Period)
	return r
}

// longer returns the longer of two periods, where 0 means forever.
func longer(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// Horizon is the time and the settings by which expired data is deleted. Nothing has expired at the zero Horizon.
type Horizon struct {
	Time time.Time `json:"time"`
	Retention
}

// Passed reports whether data that expires at the given time may be deleted.
func (h Horizon) Passed(expires time.Time) bool { return h.Time.After(expires) }

// RecordingExpired reports whether a room's recording, and everything that expires with it, may be deleted.
func (h Horizon) RecordingExpired(s *room.State) bool { return s.RecordingExpired(h.Time, h.Replays) }

// Erasure returns the command that erases what has expired of an ended room, and false if there is nothing left to erase.
func (h Horizon) Erasure(s *room.State) (room.Erase, bool) {
	over := func(keep time.Duration) bool { return keep > 0 && h.Passed(s.RetainedFrom().Add(keep)) }
	if over(h.Record) {
		return room.Erase{}, !s.FullyErased()
	}
	return room.Erase{Record: true}, over(h.Keep) && s.Erased.At.IsZero()
}

// Loss counts what a change of the settings would expire at once.
type Loss struct {
	Recordings int  `json:"recordings"`
	Kept       int  `json:"kept"` // the recordings that are kept replays
	Rooms      int  `json:"rooms"`
	Partial    bool `json:"partial,omitempty"` // some rooms were not examined
}

// None reports whether it is certain that nothing would expire.
func (l Loss) None() bool { return l == Loss{} }

// String returns a noun phrase for operators.
func (l Loss) String() string {
	var parts []string
	if l.Kept > 0 {
		parts = append(parts, fmt.Sprintf("%s (including %s)", english.Count(l.Recordings, "recording"), english.Count(l.Kept, "kept replay")))
	} else if l.Recordings > 0 {
		parts = append(parts, english.Count(l.Recordings, "recording"))
	}
	if l.Rooms > 0 {
		parts = append(parts, "the text or the moderation record of "+english.Count(l.Rooms, "room"))
	}
	if l.Partial {
		parts = append(parts, "whatever is too old in the rooms that this node could not examine")
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return english.List(parts)
}
