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
	// heldMax is how many events a room's log grows beyond what is usual, for somebody who has still to be told of them. Who opens the room
	// has to read them.
	heldMax = 5000
	// heldFor is how long a room that is over is not folded for good for such a reason. It is less than retiredAfter.
	heldFor = 5 * 24 * time.Hour
	// heldAgain is how long after it was held a room is looked at again.
	heldAgain = 10 * time.Second
	// heldEndedAgain is the same for rooms that are over, of which there are many.
	heldEndedAgain = 10 * time.Minute
)

// errHeld: a room that is over is not folded yet, because somebody has still to be told of it.
var errHeld = errors.New("somebody has still to be told")

// Changes calls fn with what happened in a room after a sequence number, up to the number upTo at least. It tells what is in the log,
// and nothing else. Where the log has folded changes, fn gets the room's state as a snapshot in their place, and in place of all that
// was before an erasure. It returns fn's error as it is. Errors: ErrUnknownRoom, ErrUnavailable, *Outside.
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

// unwrapCallerError is the caller's own error, where it is one.
func unwrapCallerError(err error) error {
	if own, ok := errors.AsType[callerError](err); ok {
		return own.error
	}
	return err
}

// Order is that of the log for rooms, see eventlog.Log.
func (c *Control) Order(ctx context.Context, after uint64, fn func(upTo uint64, heads []eventlog.Head) error) error {
	return c.cfg.Log.Order(ctx, after, fn)
}

// At is how long a room's log was at a revision, see eventlog.Log.
func (c *Control) At(ctx context.Context, id rotunda.RoomID, revision uint64) (seq uint64, sure bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	return c.cfg.Log.At(ctx, id, revision)
}

// Length is how many events a room's log has.
func (c *Control) Length(ctx context.Context, id rotunda.RoomID) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	head, err := c.cfg.Log.Head(ctx, id)
	return head.Seq, err
}

// LogID names the log that revisions are of.
func (c *Control) LogID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	return c.cfg.Log.Ping(ctx)
}

// holds reports whether a room's log stays as it is because somebody has still to be told of what would be folded, up to before. It
// remembers that for a while.
func (m *maintenance) holds(ctx context.Context, f *follower, before, end uint64) bool {
	if m.cfg.Wanted == nil || end-before > m.heldMax+m.snapshotEvery || !m.cfg.Wanted(ctx, f.id, before) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.held = m.cfg.Now().Add(heldAgain)
	return true
}

// holdsEnded is holds for a room that is over. What was erased is kept for nobody.
func (m *maintenance) holdsEnded(ctx context.Context, s *room.State) bool {
	limit := m.heldFor
	for _, keep := range []time.Duration{m.cfg.Retention.Keep, m.cfg.Retention.Record} {
		if keep > 0 {
			limit = min(limit, keep)
		}
	}
	return m.cfg.Wanted != nil && s.Erased.At.IsZero() && m.cfg.Now().Sub(s.EndedAt) < limit && m.cfg.Wanted(ctx, s.ID, s.Seq)
}
