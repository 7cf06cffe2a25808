package waitlist

import (
	"time"

	"rotunda"
)

// Outcome is how a wait has ended. The values are those of the label outcome of rotunda_waits_total.
type Outcome string

// The outcomes.
const (
	Entered  Outcome = "entered"
	Referred Outcome = "referred"
	Left     Outcome = "left" // the listener has given up
)

// Ended is a wait that has ended.
type Ended struct {
	Listener
	Outcome Outcome
	Waited  time.Duration // from the first request to the last
}

// Waits describes the listeners who wait for one room.
type Waits struct {
	Now     int              // listeners in line
	Began   []rotunda.UserID // the users whose waits have begun since the last report; anonymous ones are empty
	Left    []rotunda.UserID // likewise, those who have given up
	Longest time.Duration    // among those in line, and the waits that have ended since the last report
}

// tally holds what has happened since the last report.
type tally struct {
	began []Listener
	ended []Ended
}

func (t *tally) begin(e *entry) { t.began = append(t.began, e.who) }

func (t *tally) end(e *entry, o Outcome) {
	t.ended = append(t.ended, Ended{e.who, o, e.asked.Sub(e.began)})
}

// Report adds the list's figures to byRoom, and returns the waits that have ended since the last call.
func (l *List) Report(now time.Time, byRoom map[rotunda.RoomID]Waits) []Ended {
	l.count(now)
	add := func(id rotunda.RoomID, more Waits) {
		w := byRoom[id]
		byRoom[id] = Waits{w.Now + more.Now, append(w.Began, more.Began...), append(w.Left, more.Left...), max(w.Longest, more.Longest)}
	}
	for _, e := range l.order {
		if e.waits(now) {
			add(e.who.Room, Waits{Now: 1, Longest: now.Sub(e.began)})
		}
	}
	t := l.tally
	l.tally = tally{}
	for _, who := range t.began {
		add(who.Room, Waits{Began: []rotunda.UserID{who.User}})
	}
	for _, e := range t.ended {
		w := Waits{Longest: e.Waited}
		if e.Outcome == Left {
			w.Left = []rotunda.UserID{e.User}
		}
		add(e.Room, w)
	}
	return t.ended
}
