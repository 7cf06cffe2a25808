// Package waitlist orders the listeners who wait for a place on a full node.
//
// Listeners ask again at a time that the list gives them, and less often the further back they are, so that their requests
// grow much more slowly than the list.
//
// Its invariant: a listener is admitted only if enough places remain for all earlier listeners who are still retrying.
//
// The package is pure: time is an argument. A List is not safe for concurrent use.
package waitlist

import (
	"slices"
	"time"

	"rotunda"
)

// LenMax is the number of listeners that a List remembers. Further ones get no position.
const LenMax = 65_536

const (
	retryMin, retryMax = 2 * time.Second, time.Minute
	// The wait for the next request assumes that the list advances by one place per fastStep. In a long list, it grows until the
	// position improves by a tenth: by stepPerListener for each listener in the list, and by at most slowStep, for each one ahead.
	// A list of up to 2,500 therefore never slows down, and a longer one causes no more requests than that.
	fastStep, slowStep, stepPerListener = time.Second / 400, time.Second / 50, time.Microsecond
	// frontLen is the number of listeners who may enter in any order while that many places are free. It matters when many
	// places become free at once, as after an overload.
	frontLen = 1000
	// addressLenMax limits the positions of the anonymous listeners of one room at one address. Further ones share the last.
	addressLenMax = 1024

	// A listener who does not ask again within 1.5 times their wait, plus lateMax, no longer holds up others. They keep their
	// position for absentMax, because a phone may have been asleep. So does a user who was referred, because they may not reach that node.
	lateMax, absentMax = 3 * time.Second, 2 * time.Minute
	// The positions of a list longer than frontLen are updated only this often. They are then too high, never too low.
	recountEvery = 250 * time.Millisecond
)

// Listener identifies a listener across requests.
type Listener struct {
	Room    rotunda.RoomID
	User    rotunda.UserID
	Address string // set only if there is no User
}

// List is a queue of listeners. The zero value is empty.
type List struct {
	entries   map[Listener][]*entry // by arrival; a user has one
	order     []*entry              // by arrival; includes those who left since the last count
	ended     []rotunda.RoomID      // rooms that have ended since the last count
	present   int                   // entries that hold up later ones, as of the last count
	movable   int                   // entries that count against the free places of other nodes, as of the last count
	countedAt time.Time
	tally     tally
}

type entry struct {
	who                 Listener
	ahead, movableAhead int
	stays               bool // the listener cannot use the free places of other nodes
	removed             bool // it is no longer in List.entries
	referred            bool // the listener was sent to another node or to the CDN

	began, asked  time.Time // the first and the latest request
	due, deadline time.Time // the earliest and the latest time of the next request
	advanced      time.Time // when ahead last fell by a tenth
	mark          int       // ahead at that time
}

// Turn is a listener's standing at the time of one request.
type Turn struct {
	// MovableAhead is the number of earlier listeners who have a claim to the free places of other nodes.
	MovableAhead int

	who   Listener
	entry *entry // nil for a newcomer
	ahead int
}

// InLine reports whether the listener has waited here before this request.
func (t Turn) InLine() bool { return t.entry != nil }

// MayEnter reports whether it is the listener's turn, given the node's number of free places.
func (t Turn) MayEnter(free int) bool { return t.ahead < min(free, frontLen) }

// Ask returns the standing of a listener who asks for a place. The caller passes it to Wait, Admit or Refer, or drops it.
func (l *List) Ask(now time.Time, who Listener) Turn {
	l.count(now)
	e := l.find(now, who)
	if e == nil {
		return Turn{who: who, ahead: l.present, MovableAhead: l.movable}
	}
	e.asked, e.due = now, now.Add(retryMin/2) // a concurrent request from the same address is another listener's
	return Turn{who: who, entry: e, ahead: e.ahead, MovableAhead: e.movableAhead}
}

// find returns a listener's entry, or nil. The requests of anonymous listeners at one address look alike, so each takes the
// first of their positions whose next request is due.
func (l *List) find(now time.Time, who Listener) *entry {
	own := l.entries[who]
	if i := slices.IndexFunc(own, func(e *entry) bool { return who.User != "" || !now.Before(e.due) }); i >= 0 {
		return own[i]
	}
	if len(own) >= addressLenMax {
		return own[len(own)-1]
	}
	return nil
}

// Wait adds a listener unless they are already waiting. stays says that they cannot use the free places of other nodes.
// It returns their position, counted from 1, and when they should ask again. The position is 0 if the list is full.
func (l *List) Wait(now time.Time, t Turn, stays bool) (position int, retry time.Duration) {
	e := t.entry
	if own := l.entries[t.who]; t.who.User != "" && len(own) > 0 {
		e = own[0] // the user's other device may have asked since
	}
	switch {
	case (e == nil || e.removed) && len(l.order) >= LenMax:
		return 0, retryMax
	case e == nil || e.removed:
		e = l.add(now, t.who)
	case e.referred:
		e.referred, e.began = false, now
		l.tally.begin(e)
	}
	if e.ahead < e.mark*9/10 {
		e.advanced, e.mark = now, e.ahead
	}
	ahead, step := time.Duration(e.ahead), min(time.Duration(l.present)*stepPerListener, slowStep)
	retry = max(retryMin+ahead*fastStep, min(now.Sub(e.advanced), ahead*step))
	retry = min(retry, retryMax).Truncate(time.Second)
	e.stays, e.due, e.deadline = stays, now.Add(retry*9/10), now.Add(retry*3/2+lateMax)
	return e.ahead + 1, retry
}

func (l *List) add(now time.Time, who Listener) *entry {
	if l.entries == nil {
		l.entries = map[Listener][]*entry{}
	}
	e := &entry{who: who, ahead: l.present, movableAhead: l.movable, began: now, asked: now, advanced: now, mark: l.present}
	l.entries[who], l.order = append(l.entries[who], e), append(l.order, e)
	l.present, l.movable = l.present+1, l.movable+1
	l.tally.begin(e)
	return e
}

// Admit removes a listener who has got a place. It does nothing if they were not waiting.
func (l *List) Admit(t Turn) {
	if e := t.entry; e != nil && !e.removed {
		if !e.referred {
			l.tally.end(e, Entered)
		}
		l.remove(e)
	}
}

// Refer ends the wait of a listener who is sent to another node. It does nothing if they were not waiting.
func (l *List) Refer(t Turn) {
	e := t.entry
	if e == nil || e.removed {
		return
	}
	if !e.referred {
		l.tally.end(e, Referred)
	}
	if e.referred = true; e.who.User == "" { // another listener at the address would take the position
		l.remove(e)
	}
}

// RoomEnded notes that the listeners who wait for a room will not ask again. From the next count, they no longer hold up others.
func (l *List) RoomEnded(id rotunda.RoomID) {
	if len(l.order) > 0 && !slices.Contains(l.ended, id) {
		l.ended = append(l.ended, id)
	}
}

func (l *List) remove(e *entry) {
	e.removed = true
	if l.entries[e.who] = slices.DeleteFunc(l.entries[e.who], func(own *entry) bool { return own == e }); len(l.entries[e.who]) == 0 {
		delete(l.entries, e.who)
	}
}

// Len returns the number of listeners who are still retrying.
func (l *List) Len(now time.Time) int {
	l.count(now)
	return l.present
}

// waits reports whether the listener is still retrying.
func (e *entry) waits(now time.Time) bool {
	return !e.removed && !e.referred && !e.deadline.Before(now)
}

// count drops the listeners who have entered or given up, and updates the positions of the others.
func (l *List) count(now time.Time) {
	if len(l.order) > frontLen && now.Sub(l.countedAt) < recountEvery {
		return
	}
	kept, forgotten := l.order[:0], now.Add(-absentMax)
	l.present, l.movable, l.countedAt = 0, 0, now
	for _, e := range l.order {
		if e.waits(now) && slices.Contains(l.ended, e.who.Room) {
			e.deadline = now.Add(-1)
		}
		if !e.removed && e.deadline.Before(forgotten) {
			if !e.referred {
				l.tally.end(e, Left)
			}
			l.remove(e)
		}
		if e.removed {
			continue
		}
		e.ahead, e.movableAhead, kept = l.present, l.movable, append(kept, e)
		if e.waits(now) {
			l.present++
			if !e.stays {
				l.movable++
			}
		}
	}
	clear(l.order[len(kept):])
	l.order, l.ended = kept, nil
}
