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
	// restrictTimeout is how long a decision that restricts waits for the log before it takes effect without it.
	restrictTimeout = 150 * time.Millisecond
	// awayFor is how long the next ones do not wait after that: until Run's probe has found out for itself.
	awayFor = probeEvery + commandMax
	// otherMax is how long another node's fact is kept, in a room that this node has no part in, after it was heard last.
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

// decide decides against the last known state. Whatever becomes of the disk and the network, the decision is in effect on
// this node before anything else happens.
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

// announce tells nodes that are cut off from the log of somebody who was removed by it: they refuse them too. Nodes that
// have the log have it from there.
func (o *overlays) announce(s *room.State, u rotunda.UserID) {
	r, ok := s.Removed(u)
	name, err := o.c.random.letters(20)
	if !ok || err != nil {
		return
	}
	f := Fact{ID: name, Room: s.ID, Node: o.c.cfg.Node, Logged: s.Seq}
	f.Events = []room.Event{{
		ID: f.eventID(0), At: r.At, By: r.By, Type: room.EventRemoved, User: u, Ban: r.Ban, Bar: r.Bar, Fact: true,
		Reason: o.c.followers.removalReason(s.ID, u), // where this comes before the log, it is all that they are told
	}}
	o.outbox.Spread(o.sealer(f))
}

// removalReason is why u was removed, if that happened a moment ago; empty: no reason was given.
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

// Heard takes a message that another node has spread. What no node of the mesh has sealed, or is no fact, is left out and
// said in the error. It does not block.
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
		return nil // it is for others, to whom the mesh hands it on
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

// sealed are the room's decisions that are not in the log yet, each as its node spreads it.
func (o *overlays) sealed(id rotunda.RoomID) [][]byte {
	var all [][]byte
	for _, f := range o.of(id) {
		b := f.sealed
		if b == nil {
			var err error
			if b, err = o.sealer(f)(); err != nil {
				o.c.cfg.Logger.Warn("a decision without the log cannot be handed on", "room", id, "error", err)
				continue
			}
		}
		all = append(all, b)
	}
	return all
}

// sealer makes the messages that spread a fact of this node.
func (o *overlays) sealer(f Fact) outbox.Seal {
	return func() ([]byte, error) {
		b, err := f.encode(o.c.cfg.Now().UnixMilli(), o.c.seal)
		if err != nil {
			return nil, err
		}
		return o.cfg.Seal(b)
	}
}

// Over is s, of this node's room, with the decisions that are in effect and not in the log yet.
func (c *Control) Over(s *room.State) *room.State { return c.offline.over(s.ID, s) }

// compare appends what is not in the log yet, where the log is here.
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

// appendPending appends the room's facts to its log; when it returns without an error none of those known when it was called is
// open any more, unless the log does not have the room.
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
			o.c.cfg.Logger.Info("decided without the log and appended now", "room", id, "events", len(entries))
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

// settling is what has to be appended for all of the facts to be in the log of s. A fact that changes nothing by now, because
// what it says is so already or can be no more, is settled by name: no node that still holds it shall take it for open when
// the same means something again.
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
	default: // there is one
	}
}
