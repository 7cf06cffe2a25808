package audience

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/cascade"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// Waiting describes the listeners who wait for a place in a room on this node.
type Waiting struct {
	Now     int           // listeners in line
	Began   int           // waits that have begun since the last call
	Left    int           // listeners who have given up since the last call
	Longest time.Duration // the longest wait among those in line and those that have ended since the last call
}

// lines holds this node's waiting line for a room, and its copy of all nodes' counters. The home exchanges the counters in
// the same way as the tally, but only while the aggregate shows that they change. The zero value is empty.
type lines struct {
	mu      sync.Mutex // guards id, waiting and all; no other lock is taken while it is held
	id      presence.LineID
	waiting int
	all     presence.Waits

	synced     atomic.Int64 // the aggregate's WaitChanges at the last exchange that brought nothing new
	exchanging atomic.Bool
	checked    time.Time // owned by Tick
}

// SetWaiting records the state of this node's line.
func (a *Room) SetWaiting(w Waiting) {
	l := &a.lines
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id == 0 {
		l.id = presence.LineID(rand.Uint64() | 1)
	}
	was := l.all[l.id]
	own := presence.Line{Began: was.Began + w.Began, Left: was.Left + w.Left, LongestSeconds: max(was.LongestSeconds, int(w.Longest.Round(time.Second).Seconds()))}
	if own != was {
		l.all = l.all.Merge(presence.Waits{l.id: own})
	}
	if own != was || w.Now != l.waiting {
		l.waiting = w.Now
		a.dirty.Store(true)
	}
}

// report returns this node's share of the aggregate's InLine and WaitChanges.
func (l *lines) report() (inLine, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.all[l.id]
	return l.waiting, own.Began + own.Left + own.LongestSeconds
}

func (l *lines) current() presence.Waits {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all
}

// merge adds the encoded counters from another node. It reports whether b had that format.
func (l *lines) merge(b []byte) bool {
	other, err := presence.DecodeWaits(b)
	if err != nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = l.all.Merge(other)
	return true
}

// answer merges the counters in a query, and returns those that the query lacks. ok is false for a query of another kind.
func (l *lines) answer(question []byte) (answer []byte, ok bool) {
	asked, err := presence.DecodeWaits(question)
	if err != nil {
		return nil, false
	}
	l.merge(question)
	newer := presence.Waits{}
	for id, line := range l.current() {
		if line != asked[id] {
			newer[id] = line
		}
	}
	return newer.Encode(cascade.AnswerMax), true
}

func (l *lines) totals() room.Waits {
	sum := l.current().Total()
	return room.Waits{Waited: sum.Began, GaveUp: sum.Left, Longest: room.Seconds(sum.LongestSeconds)}
}

// queryWaits exchanges counters with all nodes. It reports whether all answered, and none had anything new.
func (a *Room) queryWaits(ctx context.Context) (settled bool) {
	answer, complete := a.Query(ctx, a.lines.current().Encode(cascade.AskMax))
	before := a.lines.current().Total()
	a.lines.merge(answer)
	return complete && a.lines.current().Total() == before
}

// exchangeWaits starts an exchange of counters if this node is the room's home and one is due. It repeats the exchange until
// nothing is new, so that the other nodes have the final counters too.
func (a *Room) exchangeWaits(now time.Time) {
	l := &a.lines
	if now.Sub(l.checked) < tallyEvery || l.exchanging.Load() {
		return
	}
	l.checked = now
	sum, _ := a.Summary()
	if root, _ := a.tree.current(); root != a.cfg.Node || int64(sum.WaitChanges) == l.synced.Load() {
		return
	}
	a.start(&l.exchanging, func(ctx context.Context) {
		if a.queryWaits(ctx) {
			l.synced.Store(int64(sum.WaitChanges))
		}
	})
}
