package audience

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/rooms/presence"
)

// receive handles a new aggregate from the mesh.
func (a *Room) receive(aggregate []byte) {
	sum, err := presence.Decode(aggregate)
	if err != nil {
		return
	}
	sum.Listeners = sum.DistinctListeners()
	if sum.Roster == nil {
		sum.Roster = []presence.Person{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sum = sum
	a.peak.observe(time.Now(), sum.Listeners)
	a.peak.raise(min(sum.Listeners, len(sum.Roster)))
	a.notify()
}

// setNames stores the results of renamed and notifies the followers if they changed. These values are not part
// of the aggregate, because every node has all profiles and computes them locally.
func (a *Room) setNames(names map[rotunda.UserID]string, profiles uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if maps.Equal(names, a.names) && profiles == a.profiles {
		return
	}
	a.names, a.profiles = names, profiles
	if a.json != nil {
		a.notify()
	}
}

// notify wakes the room's followers if the view has changed. The caller holds a.mu.
func (a *Room) notify() {
	now := newPresenceView(a.sum, a.names, a.profiles)
	if now == a.view {
		return
	}
	a.view, a.json = now, now.full()
	close(a.changed)
	a.changed = make(chan struct{})
}

// Peak returns the highest listener count so far.
func (a *Room) Peak() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.peak.at(time.Now())
}

// newest returns the newest aggregate. known is false before the first one. changed is closed when the view next changes.
func (a *Room) newest() (sum presence.Summary, known bool, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sum, a.json != nil, a.changed
}

// Summary returns the newest aggregate of all nodes, which the caller must not modify. known is false before the first one.
func (a *Room) Summary() (sum presence.Summary, known bool) {
	sum, known, _ = a.newest()
	return sum, known
}

// AwaitSummary waits until the first aggregate has arrived, which shows that this node has joined the tree, or until ctx ends.
func (a *Room) AwaitSummary(ctx context.Context) {
	if _, known, changed := a.newest(); !known {
		wait.Receive(ctx, changed)
	}
}

// Follow calls fn with the room's current presence summary, and again with each new one.
func (a *Room) Follow(ctx context.Context, fn func(summary json.RawMessage) error) error {
	var last json.RawMessage
	for {
		a.mu.Lock()
		b, changed := a.json, a.changed
		a.mu.Unlock()
		if b != nil && string(b) != string(last) {
			last = b
			if err := fn(b); err != nil {
				return err
			}
		}
		if !wait.Receive(ctx, changed) {
			return ctx.Err()
		}
	}
}

// Changes calls fn with the room's current presence summary, and afterwards with only the fields that changed.
func (a *Room) Changes(ctx context.Context, fn func(change json.RawMessage) error) error {
	var sent presenceView
	var at time.Time
	for {
		a.mu.Lock()
		now, changed := a.view, a.changed
		a.mu.Unlock()
		change, counts := now.diff(sent)
		var due <-chan time.Time
		if wait := countsEvery - time.Since(at); counts && wait > 0 {
			due = time.After(wait)
		} else if change != nil {
			if err := fn(change); err != nil {
				return err
			}
			sent, at = now, time.Now()
		}
		if !wait.Either(ctx, changed, due) {
			return ctx.Err()
		}
	}
}
