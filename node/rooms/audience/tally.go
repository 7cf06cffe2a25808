package audience

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// Each node tallies the users who attend a room and react in it. The home periodically sends its tally to all nodes of
// the room, which merge it into theirs and reply with the result. Every node therefore has a recent copy of the whole
// tally, and the count survives the loss of any node, including the home. Only the counts are written to the log, as part
// of the talk reports and of the room's end.
const (
	// tallyEvery is the time between exchanges while the room's presence or tally is changing.
	tallyEvery = 5 * time.Second
	// tallyIdleEvery is the time between exchanges otherwise, if the room has listeners.
	tallyIdleEvery = 30 * time.Second
	// finalTallyTimeout is how long ending a room waits for the other nodes' tallies.
	finalTallyTimeout = 300 * time.Millisecond
)

// tally is this node's copy of a room's presence.Tally. The zero value is empty.
type tally struct {
	mu        sync.Mutex // guards the next two fields; no other lock is taken while it is held
	all       presence.Tally
	anonymous int // see SetAnonymousReactors

	exchanging atomic.Bool

	// The fields below are owned by Tick.
	checked, sentAt time.Time
	sent            []byte          // the last tally that was sent
	presence        <-chan struct{} // identifies the presence view at that time
}

func (t *tally) attend(users []rotunda.UserID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range users {
		t.all.Attended = t.all.Attended.With(u)
	}
}

func (t *tally) react(u rotunda.UserID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all.Attended, t.all.Reacted = t.all.Attended.With(u), t.all.Reacted.With(u)
}

// SetAnonymousReactors records that at least n distinct listeners have reacted anonymously at this node. They enter the tally under
// numbered IDs, so a node that counts them again adds nothing.
func (a *Room) SetAnonymousReactors(n int) {
	t := &a.tally
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; t.anonymous < n; t.anonymous++ {
		t.all.Reacted = t.all.Reacted.With(rotunda.UserID(fmt.Sprint("anonymous ", t.anonymous, " at ", a.cfg.Node)))
	}
}

func (t *tally) current() presence.Tally {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.all
}

// merge adds an encoded tally from another node. It reports whether b was one.
func (t *tally) merge(b []byte) bool {
	other, err := presence.DecodeTally(b)
	if err != nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = t.all.Merge(other)
	return true
}

// Totals returns how many distinct users have attended the room and reacted in it, how many have waited, and the listening time, as far as this node knows.
func (a *Room) Totals() room.Totals {
	all := a.tally.current()
	totals := room.Totals{Attended: all.Attended.Count(), Reacted: all.Reacted.Count(), Waits: a.lines.totals()}
	if s := a.state.Load(); s != nil {
		for u := range s.EverOnStage() {
			if all.Attended.MayHave(u) {
				totals.OnStage++
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	totals.Listened = max(room.Seconds(a.listened.total/time.Second), room.Seconds(min(a.peak.highest, 1))) // 0 would mean that it was not measured
	return totals
}

// FinalTotals is like Totals, but first waits up to finalTallyTimeout for the other nodes' latest tallies.
func (a *Room) FinalTotals(ctx context.Context) room.Totals {
	ctx, cancel := context.WithTimeout(ctx, finalTallyTimeout)
	defer cancel()
	var waits sync.WaitGroup
	waits.Go(func() { a.queryWaits(ctx) })
	answer, _ := a.Query(ctx, a.tally.current().Encode())
	a.tally.merge(answer)
	waits.Wait()
	return a.Totals()
}

// exchangeTally starts an exchange of tallies if this node is the room's home and one is due.
func (a *Room) exchangeTally(now time.Time) {
	t := &a.tally
	if now.Sub(t.checked) < tallyEvery || t.exchanging.Load() {
		return
	}
	first := t.checked.IsZero()
	t.checked = now
	if root, _ := a.tree.current(); first || root != a.cfg.Node {
		return
	}
	sum, _, view := a.newest()
	question := t.current().Encode()
	if view == t.presence && bytes.Equal(question, t.sent) && (sum.Listeners == 0 || now.Sub(t.sentAt) < tallyIdleEvery) {
		return
	}
	t.sent, t.sentAt, t.presence = question, now, view
	a.start(&t.exchanging, func(ctx context.Context) {
		answer, _ := a.Query(ctx, question) // a later exchange reaches the nodes that did not reply
		t.merge(answer)
	})
}
