package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

const (
	// heldMax is how many extra events a room's log may keep for pending deliveries. Loading the room reads them all.
	heldMax = 5000
	// heldFor is how long pending deliveries may delay the final compaction of an ended room. It is less than
	// retiredAfter.
	heldFor = 5 * 24 * time.Hour
	// heldAgain is the time before a delayed compaction is tried again.
	heldAgain = 10 * time.Second
	// heldEndedAgain is heldAgain for ended rooms, which are more numerous.
	heldEndedAgain = 10 * time.Minute
)

// errHeld means that pending deliveries delay the compaction of an ended room.
var errHeld = errors.New("events are awaiting delivery")

// Changes calls fn with a room's changes after sequence number after, at least up to upTo. Offline decisions are not
// included until they are in the log. A snapshot replaces changes that were compacted or precede an erasure. Errors:
// fn's error unchanged, ErrUnknownRoom, ErrUnavailable, *Outside.
func (c *Control) Changes(ctx context.Context, id rotunda.RoomID, after, upTo uint64, fn func(Change) error) error {
	f, err := c.followers.acquireSoon(ctx, id)
	if err != nil {
		return err
	}
	defer c.followers.release(f)
	if s, _ := f.current(); s.Seq < upTo {
		rctx, cancel := context.WithTimeout(ctx, commandMax)
		err := c.followers.refresh(rctx, f)
		cancel()
		if err != nil {
			return err
		}
	}
	for after < upTo {
		changes, gap, _ := f.since(after)
		switch {
		case gap:
			if after, err = c.followers.replay(ctx, f, after, nil, fn); err != nil {
				return unwrapCallerError(err)
			}
			continue
		case len(changes) == 0:
			return fmt.Errorf("room %s: the log ends at %d, before %d: %w", id, after, upTo, ErrUnavailable)
		}
		for _, change := range changes {
			if err := fn(change); err != nil {
				return err
			}
			after = change.State.Seq
		}
	}
	return nil
}

// unwrapCallerError returns the error inside a callerError, or err itself.
func unwrapCallerError(err error) error {
	if own, ok := errors.AsType[callerError](err); ok {
		return own.error
	}
	return err
}

// Order calls eventlog.Log.Order on this node's log.
func (c *Control) Order(ctx context.Context, after uint64, fn func(upTo uint64, heads []eventlog.Head) error) error {
	return c.cfg.Log.Order(ctx, after, fn)
}

// At returns the length of a room's log at a revision; see eventlog.Log.
func (c *Control) At(ctx context.Context, id rotunda.RoomID, revision uint64) (seq uint64, sure bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	return c.cfg.Log.At(ctx, id, revision)
}

// Length returns the number of events in a room's log.
func (c *Control) Length(ctx context.Context, id rotunda.RoomID) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	head, err := c.cfg.Log.Head(ctx, id)
	return head.Seq, err
}

// LogID returns the ID of the log, which revisions are relative to.
func (c *Control) LogID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	return c.cfg.Log.Ping(ctx)
}

// holds reports whether pending deliveries of events up to before delay a room's compaction. If so, it suspends
// compaction for heldAgain.
func (m *maintenance) holds(ctx context.Context, f *follower, before, end uint64) bool {
	if m.cfg.Wanted == nil || end-before > m.heldMax+m.snapshotEvery || !m.cfg.Wanted(ctx, f.id, before) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.held = m.cfg.Now().Add(heldAgain)
	return true
}

// holdsEnded is like holds for an ended room. Compaction of an erased room is never delayed.
func (m *maintenance) holdsEnded(ctx context.Context, s *room.State) bool {
	limit := m.heldFor
	for _, keep := range []time.Duration{m.cfg.Retention.Keep, m.cfg.Retention.Record} {
		if keep > 0 {
			limit = min(limit, keep)
		}
	}
	return m.cfg.Wanted != nil && s.Erased.At.IsZero() && m.cfg.Now().Sub(s.EndedAt) < limit && m.cfg.Wanted(ctx, s.ID, s.Seq)
}
