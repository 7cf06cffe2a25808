package audience

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// Waiting describes the listeners who wait for a room on this node. It has the fields of waitlist.Waits.
type Waiting struct {
	Now         int
	Began, Left []rotunda.UserID
	Longest     time.Duration
}

// lines holds this node's waiting line for a room, and its copy of all nodes' waits. The home exchanges the waits in
// the same way as the tally, but only while the aggregate shows that they change. The zero value is empty.
type lines struct {
	mu      sync.Mutex // guards waiting, changes and all; no other lock is taken while it is held
	waiting int
	changes int // how often this node has added to all
	all     presence.Waits

	synced     atomic.Int64 // the aggregate's WaitChanges at the last exchange that brought nothing new
	exchanging atomic.Bool
	checked    time.Time // owned by Tick
}

// SetWaiting records the state of this node's line.
func (a *Room) SetWaiting(w Waiting) {
	own := presence.Waits{Waited: sketchOf(w.Began), Left: sketchOf(w.Left), LongestSeconds: int(w.Longest.Round(time.Second).Seconds())}
	l := &a.lines
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := len(w.Began)+len(w.Left) > 0 || own.LongestSeconds > l.all.LongestSeconds
	if changed {
		l.all, l.changes = l.all.Merge(own), l.changes+1
	}
	if changed || w.Now != l.waiting {
		l.waiting = w.Now
		a.dirty.Store(true)
	}
}

// sketchOf counts each anonymous listener as another user.
func sketchOf(users []rotunda.UserID) (s presence.Sketch) {
	for _, u := range users {
		s = s.With(cmp.Or(u, rotunda.UserID(rand.Text())))
	}
	return s
}

// report returns this node's share of the aggregate's InLine and WaitChanges.
func (l *lines) report() (inLine, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiting, l.changes
}

func (l *lines) current() presence.Waits {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all
}

// merge adds the encoded waits from another node. It reports whether b had that format.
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

func (l *lines) totals() room.Waits {
	all := l.current()
	return room.Waits{Waited: all.Waited.Count(), GaveUp: min(all.Left.Count(), all.Waited.Count()), Longest: room.Seconds(all.LongestSeconds)}
}

// queryWaits exchanges the waits with all nodes. It reports whether all answered, and none had anything new.
func (a *Room) queryWaits(ctx context.Context) (settled bool) {
	before := a.lines.totals()
	answer, complete := a.Query(ctx, a.lines.current().Encode())
	a.lines.merge(answer)
	return complete && a.lines.totals() == before
}

// exchangeWaits starts an exchange of waits if this node is the room's home and one is due. It repeats the exchange until
// nothing is new, so that the other nodes have the final waits too.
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
