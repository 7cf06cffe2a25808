// Package waitlist orders the listeners who wait for a place on a full node.
//
// Listeners hold no connection while they wait. They ask again at a time that the list gives them, and less often the further
// back they are, so that their requests grow much more slowly than the list.
//
// Its invariant: a listener is admitted only if enough places remain for all earlier listeners who are still retrying.
//
// The package is pure: time is an argument. A List is not safe for concurrent use.
package waitlist

import "time"

// LenMax is the number of listeners that a List remembers. Further ones get no position.
const LenMax = 65_536

const (
	retryMin, retryMax = 2 * time.Second, time.Minute
	// The wait for the next request assumes that the list advances by one place per fastStep. Until the position improves
	// by a tenth, the wait grows, up to slowStep for each listener ahead.
	fastStep, slowStep = time.Second / 400, time.Second / 50
	// frontLen is the number of listeners who may enter in any order while that many places are free. It matters when many
	// places become free at once, as after an overload.
	frontLen = 1000

	// A listener who does not ask again within 1.5 times their wait, plus lateMax, no longer holds up others. They keep their
	// position for absentMax, because a phone may have been asleep.
	lateMax, absentMax = 3 * time.Second, 2 * time.Minute
	// The positions of a list longer than frontLen are updated only this often. They are then too high, never too low.
	recountEvery = 250 * time.Millisecond
)

// List is a queue of listeners, each identified by a key. The zero value is empty.
type List struct {
	entries   map[string]*entry
	order     []*entry // by arrival; includes those who entered since the last count
	present   int      // entries that hold up later ones, as of the last count
	countedAt time.Time
}

type entry struct {
	key      string
	ahead    int
	removed  bool
	advanced time.Time // when ahead last fell by a tenth
	mark     int       // ahead at that time
	deadline time.Time // for the next request
}

// MayEnter reports whether it is a listener's turn, given the node's number of free places.
func (l *List) MayEnter(now time.Time, key string, free int) bool {
	l.count(now)
	ahead := l.present
	if e := l.entries[key]; e != nil {
		ahead = e.ahead
	}
	return ahead < min(free, frontLen)
}

// Wait adds a listener unless they are already waiting. It returns their position, counted from 1, and when they should ask
// again. The position is 0 if the list is full.
func (l *List) Wait(now time.Time, key string) (position int, retry time.Duration) {
	l.count(now)
	e := l.entries[key]
	if e == nil {
		if len(l.order) >= LenMax {
			return 0, retryMax
		}
		if l.entries == nil {
			l.entries = map[string]*entry{}
		}
		e = &entry{key: key, ahead: l.present, advanced: now, mark: l.present}
		l.entries[key], l.order = e, append(l.order, e)
		l.present++
	}
	if e.ahead < e.mark*9/10 {
		e.advanced, e.mark = now, e.ahead
	}
	ahead := time.Duration(e.ahead)
	retry = max(retryMin+ahead*fastStep, min(now.Sub(e.advanced), ahead*slowStep))
	retry = min(retry, retryMax).Truncate(time.Second)
	e.deadline = now.Add(retry*3/2 + lateMax)
	return e.ahead + 1, retry
}

// Contains reports whether a listener has a position.
func (l *List) Contains(key string) bool { return l.entries[key] != nil }

// Len returns the number of listeners who are still retrying.
func (l *List) Len(now time.Time) int {
	l.count(now)
	return l.present
}

// Remove removes a listener who has got a place. It does nothing if they were not waiting.
func (l *List) Remove(key string) {
	if e := l.entries[key]; e != nil {
		e.removed = true
		delete(l.entries, key)
	}
}

// count drops the listeners who have entered or given up, and updates the positions of the others.
func (l *List) count(now time.Time) {
	if len(l.order) > frontLen && now.Sub(l.countedAt) < recountEvery {
		return
	}
	kept, forgotten := l.order[:0], now.Add(-absentMax)
	l.present, l.countedAt = 0, now
	for _, e := range l.order {
		switch {
		case e.removed:
		case e.deadline.Before(forgotten):
			delete(l.entries, e.key)
		default:
			e.ahead, kept = l.present, append(kept, e)
			if !e.deadline.Before(now) {
				l.present++
			}
		}
	}
	clear(l.order[len(kept):])
	l.order = kept
}
