package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
	"rotunda/control/room"
)

const (
	// restrictTimeout is how long a restricting command waits for the log before it is decided offline.
	restrictTimeout = 150 * time.Millisecond
	// awayFor is how long later commands skip that wait. By then the probe has detected the outage.
	awayFor = probeEvery + commandMax
	// otherMax is how long a peer's decision about a room that this node does not follow is kept after its last
	// receipt.
	otherMax = 10 * time.Minute
	// unknownRetry is how often a room is looked up again that has offline decisions and is not in the log.
	unknownRetry = 5 * time.Second
)

var errFull = fmt.Errorf("%d decisions wait for the log: %w", factsOwnMax, ErrUnavailable)

// allows reports whether cmd may be decided offline: it restricts a user, or opens or closes a microphone session.
func (o *overlays) allows(cmd room.Command) bool {
	return o.cfg != nil && (room.Reconnects(cmd) || room.Restricts(cmd))
}

// logTimeout returns how long cmd waits for the log before it is decided offline, and whether to try the log at all.
func (o *overlays) logTimeout(cmd room.Command) (timeout time.Duration, try bool) {
	if room.Reconnects(cmd) {
		return reconnectTimeout, o.c.Available()
	}
	return restrictTimeout, !o.away()
}

func (o *overlays) appendPendingNow(ctx context.Context, id rotunda.RoomID) error {
	if !o.c.Available() {
		return fmt.Errorf("room %s: %w", id, ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	return o.appendPending(ctx, id)
}

// decide makes an offline decision against the last known state. It takes effect on this node before it is stored or
// broadcast, even if those steps fail.
func (o *overlays) decide(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	f, err := o.c.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer o.c.followers.release(f)
	s, at := f.current()
	events, err := o.over(id, s).Restrict(o.decisionTime(id, cmd), a, cmd)
	switch {
	case errors.Is(err, room.ErrGrants):
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case err != nil:
		return nil, err
	case len(events) == 0:
		return o.over(id, s), nil
	}
	name, err := o.c.random.letters(20) // 100 bits
	if err != nil {
		return nil, err
	}
	fact := Fact{ID: name, Room: id, Node: o.c.cfg.Node, After: at, Events: events}
	for i := range events {
		events[i].ID = fact.eventID(i)
	}
	if !o.add(fact, true) {
		return nil, fmt.Errorf("room %s: %w", id, errFull)
	}
	data, err := fact.encode(0, openly)
	if err == nil {
		err = o.outbox.Put(fact.ID, data, o.sealer(fact))
	}
	if err != nil {
		o.c.cfg.Logger.Error("a decision is in effect and may be lost if this node ends before the log is back", "room", id, "error", err)
		return nil, fmt.Errorf("room %s: %w: %v", id, ErrUnknownOutcome, err)
	}
	return o.over(id, s), nil
}

// announce broadcasts a committed removal, so that nodes without access to the log also refuse the user.
func (o *overlays) announce(s *room.State, u rotunda.UserID) {
	r, ok := s.Removed(u)
	name, err := o.c.random.letters(20)
	if !ok || err != nil {
		return
	}
	f := Fact{ID: name, Room: s.ID, Node: o.c.cfg.Node, Logged: s.Seq}
	f.Events = []room.Event{{
		ID: f.eventID(0), At: r.At, By: r.By, Type: room.EventRemoved, User: u, Ban: r.Ban, Bar: r.Bar, Fact: true,
		Reason: o.c.followers.removalReason(s.ID, u), // the only source of the reason if this arrives before the log entry
	}}
	o.outbox.Spread(o.sealer(f))
}

// removalReason returns the reason of u's removal if it is among the recent changes, and "" otherwise.
func (fs *followers) removalReason(id rotunda.RoomID, u rotunda.UserID) string {
	fs.mu.Lock()
	f := fs.rooms[id]
	fs.mu.Unlock()
	if f == nil {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, change := range slices.Backward(f.recent) {
		if e := change.Event; e.Type == room.EventRemoved && e.User == u {
			return e.Reason
		}
	}
	return ""
}

// Heard accepts an offline decision that a peer broadcast. It returns an error if the message is malformed or was not
// sealed by a member of the mesh. It does not block.
func (c *Control) Heard(sealed []byte) error {
	o := c.offline
	if o.cfg == nil {
		return nil
	}
	node, message, err := o.cfg.Open(sealed)
	if err != nil {
		return err
	}
	f, err := parseFact(message, c.unseal)
	if errors.As(err, new(*Outside)) {
		return nil // the room is restricted to other regions; the mesh still relays the message
	}
	if err != nil {
		return err
	}
	if f.Node != node {
		return fmt.Errorf("%w: %s has sealed what %s is to have decided", errFact, node, f.Node)
	}
	f.sealed = sealed
	o.add(f, false)
	return nil
}

// sealed returns the room's pending offline decisions as sealed messages.
func (o *overlays) sealed(id rotunda.RoomID) [][]byte {
	var all [][]byte
	for _, f := range o.of(id) {
		b := f.sealed
		if b == nil {
			var err error
			if b, err = o.sealer(f)(); err != nil {
				o.c.cfg.Logger.Warn("failed to seal offline decision for a peer", "room", id, "error", err)
				continue
			}
		}
		all = append(all, b)
	}
	return all
}

// sealer returns a function that seals one of this node's decisions for broadcast.
func (o *overlays) sealer(f Fact) outbox.Seal {
	return func() ([]byte, error) {
		b, err := f.encode(o.c.cfg.Now().UnixMilli(), o.c.seal)
		if err != nil {
			return nil, err
		}
		return o.cfg.Seal(b)
	}
}

// Over returns s with the room's pending offline decisions applied.
func (c *Control) Over(s *room.State) *room.State { return c.offline.over(s.ID, s) }

// compare appends pending decisions if the log is available (here). more reports whether any room still has an overlay.
func (o *overlays) compare(ctx context.Context, late bool) (here, more bool) {
	here = !o.away()
	for _, id := range o.review(time.Now(), here, late) {
		sctx, cancel := context.WithTimeout(ctx, commandMax)
		err := o.appendPending(sctx, id)
		cancel()
		if err != nil && ctx.Err() == nil {
			o.c.cfg.Logger.Warn("decisions wait for the log", "room", id, "error", err)
			o.setAway()
			break
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return here, len(o.rooms) > 0
}

// appendPending appends the room's offline decisions. If it returns nil, all that were pending at the call are settled,
// unless the log does not have the room.
func (o *overlays) appendPending(ctx context.Context, id rotunda.RoomID) error {
	f, err := o.c.followers.acquire(ctx, id)
	if err != nil {
		if errors.Is(err, ErrUnknownRoom) { // the log may be empty and about to be restored
			o.postpone(id)
			return nil
		}
		return err
	}
	defer o.c.followers.release(f)
	facts := o.of(id)
	for range attemptsMax {
		if err := o.c.followers.refresh(ctx, f); err != nil {
			return err
		}
		s, at := f.current()
		events := settling(s, facts)
		if len(events) == 0 {
			o.drop(id, facts, s.Seq)
			return nil
		}
		events = events[:min(len(events), eventlog.BatchMax)]
		next := after(s, events)
		b, err := o.c.writer.batch(next, at, events)
		if err != nil {
			return err
		}
		switch err := o.c.writer.commit(ctx, id, b); {
		case err == nil:
			entries, _ := b.Entries(id)
			if err := f.adopt(entries); err != nil {
				return translate(id, err)
			}
			o.c.directory.note(o.c, next.Summary())
			o.c.cfg.Logger.Info("appended offline decisions to the log", "room", id, "events", len(entries))
		case !errors.Is(err, eventlog.ErrConflict):
			return translate(id, err)
		}
	}
	return errContended
}

// postpone keeps the offline decisions of a room that the log does not have, and delays the next attempt to append them.
func (o *overlays) postpone(id rotunda.RoomID) {
	o.mu.Lock()
	r := o.rooms[id]
	first := r != nil && r.retryAt.IsZero()
	if r != nil {
		r.retryAt = time.Now().Add(unknownRetry)
	}
	o.mu.Unlock()
	if first {
		o.c.cfg.Logger.Warn("offline decisions are kept for a room that the log does not have", "room", id)
	}
}

// settling returns the events that put the decisions into the log of s. A decision that no longer has an effect is
// recorded by ID as EventSettled, so that no node applies it later when it would have an effect again.
func settling(s *room.State, facts []Fact) []room.Event {
	if s.Phase == room.Ended {
		return nil
	}
	all := eventsOf(facts)
	events := s.Adopt(all)
	for _, e := range all {
		if !s.Adopted(e.ID) && !slices.ContainsFunc(events, func(x room.Event) bool { return x.ID == e.ID }) {
			events = append(events, room.Event{ID: e.ID, Seq: s.Seq + uint64(len(events)) + 1, At: e.At, Type: room.EventSettled, Fact: true})
		}
	}
	return events
}

func nudge(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // already signaled
	}
}
