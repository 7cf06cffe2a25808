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
	// restrictTimeout is how long a command that restricts a user, such as a mute or a ban, waits for the log. After
	// that, this node decides the command offline.
	restrictTimeout = 150 * time.Millisecond
	// endTimeout is the same for ending a room. It allows for a commit across continents.
	endTimeout = 1500 * time.Millisecond
	// confirmTimeout limits how long the response to an offline decision waits for a slow log to store the
	// decision. It allows for a read and a commit across continents, and keeps the whole response within a second.
	confirmTimeout = 800 * time.Millisecond
	// outageAssumedFor is how long this node decides commands offline without trying the log, after one command has
	// timed out. By the end of that time, the periodic probe of the log has detected any real outage.
	outageAssumedFor = probeEvery + commandMax
	// peerDecisionTTL is how long this node keeps another node's offline decision about a room that this node does not
	// follow. The time starts again whenever the decision is received.
	peerDecisionTTL = 10 * time.Minute
	// unknownRetry is the interval between attempts to append offline decisions for a room that the log does not have.
	unknownRetry = 5 * time.Second
)

var errTooManyPending = fmt.Errorf("%d offline decisions are already pending: %w", ownDecisionsMax, ErrUnavailable)

// allows reports whether cmd may be decided offline. That is the case if cmd restricts a user, opens or closes a
// microphone session, or ends the room for an operator. An edge decides only a user's restrictions.
func (o *overlays) allows(a room.Actor, cmd room.Command) bool {
	if o.c.onEdge() {
		return o.cfg != nil && room.Restricts(cmd) && a.Token != ""
	}
	return o.cfg != nil && (room.Reconnects(cmd) || room.Restricts(cmd) || room.Terminates(a, cmd))
}

// logTimeout returns how long cmd waits for the log before it is decided offline, and whether to try the log at all.
func (o *overlays) logTimeout(cmd room.Command) (timeout time.Duration, try bool) {
	if room.Reconnects(cmd) {
		return reconnectTimeout, o.c.Available()
	}
	if _, ends := cmd.(room.End); ends {
		return endTimeout, !o.logUnavailable()
	}
	return restrictTimeout, !o.logUnavailable()
}

func (o *overlays) appendPendingNow(ctx context.Context, id rotunda.RoomID) error {
	if !o.c.Available() {
		return fmt.Errorf("room %s: %w", id, ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(ctx, o.c.Timeout(commandMax))
	defer cancel()
	return o.appendPending(ctx, id)
}

// confirm appends the offline decision that led to s, which is already in effect, so that the caller's next request sees it
// at every node. It returns the resulting state, or s if the log does not respond in time. The outbox then appends the
// decision later, and the following decisions do not wait.
func (o *overlays) confirm(ctx context.Context, s *room.State) *room.State {
	o.mu.Lock()
	silent := time.Now().Before(o.silentUntil)
	o.mu.Unlock()
	if silent {
		return s
	}
	limited, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if o.appendPending(limited, s.ID) != nil {
		if ctx.Err() == nil && limited.Err() != nil {
			o.mu.Lock()
			o.silentUntil = time.Now().Add(o.c.Timeout(outageAssumedFor))
			o.mu.Unlock()
		}
		return s
	}
	if newest, err := o.c.Get(ctx, s.ID); err == nil {
		return newest
	}
	return s
}

// decide evaluates cmd against the room's last known state, without the log. The resulting offline decision takes
// effect on this node first. It stays in effect even if storing or broadcasting it then fails.
func (o *overlays) decide(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command, now time.Time) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, o.c.Timeout(commandMax))
	defer cancel()
	f, err := o.c.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer o.c.followers.release(f)
	s, at := f.current()
	events, err := o.over(id, s).Restrict(o.decisionTime(id, cmd, now), a, cmd)
	switch {
	case errors.Is(err, room.ErrGrants):
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case err != nil:
		return nil, err
	case len(events) == 0:
		return o.over(id, s), nil
	}
	proof, err := o.c.offlineProof(o.over(id, s), a, cmd)
	if err != nil {
		return nil, err
	}
	name, err := o.c.random.letters(20) // 100 bits
	if err != nil {
		return nil, err
	}
	decision := OfflineDecision{ID: name, Room: id, Node: o.c.cfg.Node, After: at, Events: events, Proof: proof}
	for i := range events {
		events[i].ID = decision.eventID(i)
	}
	if !o.add(decision, true) {
		return nil, fmt.Errorf("room %s: %w", id, errTooManyPending)
	}
	data, err := decision.encode(0, plaintext)
	if err == nil {
		err = o.outbox.Put(decision.ID, data, o.sealer(decision))
	}
	if err != nil && o.lacks(decision.ID) { // the log may have been faster than the disk
		o.c.cfg.Logger.Error("failed to save offline decision; it is in effect but may be lost if this node stops before the log is available", "room", id, "error", err)
		return nil, fmt.Errorf("room %s: %w: %v", id, ErrUnknownOutcome, err)
	}
	return o.over(id, s), nil
}

// ReceiveDecision accepts an offline decision that a peer broadcast. It returns an error if the message is malformed or was not
// signed by a member of the mesh. It does not block.
func (c *Control) ReceiveDecision(sealed []byte) error {
	o := c.offline
	if o.cfg == nil {
		return nil
	}
	node, message, err := o.cfg.Open(sealed)
	if err != nil {
		return err
	}
	f, err := parseDecision(message, c.unseal)
	if errors.As(err, new(*Outside)) {
		return nil // the room is restricted to other regions; the mesh still relays the message
	}
	if err != nil {
		return err
	}
	if f.Node != node {
		return fmt.Errorf("%w: signed by %s but attributed to %s", errMalformedDecision, node, f.Node)
	}
	f.sealed = sealed
	o.add(f, false)
	return nil
}

// sealed returns the room's pending offline decisions as signed messages.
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

// sealer returns a function that encodes and signs one of this node's decisions for broadcast.
func (o *overlays) sealer(f OfflineDecision) outbox.Seal {
	f.Proof = nil // it has a user's token
	return func() ([]byte, error) {
		b, err := f.encode(o.c.cfg.Now().UnixMilli(), o.c.seal)
		if err != nil {
			return nil, err
		}
		return o.cfg.Seal(b)
	}
}

// WithOverlay returns s with the room's pending offline decisions applied.
func (c *Control) WithOverlay(s *room.State) *room.State { return c.offline.over(s.ID, s) }

// compare drops the offline decisions that are already in the log and, if the log is available, appends this node's
// remaining ones. If late is true, it also appends the decisions of other nodes. It reports whether the log was
// available and whether any room still has an overlay to check.
func (o *overlays) compare(ctx context.Context, late bool) (available, more bool) {
	available = !o.logUnavailable()
	for _, id := range o.review(time.Now(), available, late) {
		sctx, cancel := context.WithTimeout(ctx, o.c.Timeout(commandMax))
		err := o.appendPending(sctx, id)
		cancel()
		if err != nil && ctx.Err() == nil {
			o.c.cfg.Logger.Warn("failed to append offline decisions; will retry", "room", id, "error", err)
			o.markUnavailable()
			break
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return available, len(o.rooms) > 0
}

// appendPending appends the room's offline decisions to the log. If it returns nil, all decisions that were pending at
// the time of the call are in the log, unless the log does not have the room.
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
	if o.c.onEdge() {
		return o.sendPending(ctx, f)
	}
	decisions := o.of(id)
	for range attemptsMax {
		if err := o.c.followers.refresh(ctx, f); err != nil {
			return err
		}
		s, at := f.current()
		events := settlementEvents(s, decisions)
		if len(events) == 0 {
			o.drop(id, decisions, s.Seq)
			return nil
		}
		events = events[:min(len(events), eventlog.BatchMax)]
		next := withEvents(s, events)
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
			o.c.Directory.Note(next.Summary())
			o.c.announceUrgent(f, events)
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

// settlementEvents returns the events that must be appended to record the decisions in the log of a room whose state is
// s. If a decision no longer has an effect, only its ID is recorded, in an EventSettled. That prevents a node from
// applying the decision later, when it might have an effect again.
func settlementEvents(s *room.State, decisions []OfflineDecision) []room.Event {
	if s.Phase == room.Ended {
		return nil
	}
	all := eventsOf(decisions)
	events := s.Adopt(all)
	if n := len(events); n > 0 && events[n-1].Is[room.EventEnded]() {
		return events // the end makes all other decisions obsolete
	}
	for _, e := range all {
		if !s.Adopted(e.ID) && !slices.ContainsFunc(events, func(x room.Event) bool { return x.ID == e.ID }) {
			events = append(events, room.Event{ID: e.ID, Seq: s.Seq + uint64(len(events)) + 1, At: e.At, Fact: true, Body: room.EventSettled{}})
		}
	}
	return events
}
