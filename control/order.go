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
	// compactionDelayEvents is the maximum number of extra events that a room's log keeps uncompacted while webhook
	// deliveries are pending. The number is limited because a node that loads the room must read all of those events.
	compactionDelayEvents = 5000
	// compactionDelayMax is how long pending webhook deliveries may delay the final compaction of an ended room. It is
	// shorter than lobby.EndedFor.
	compactionDelayMax = 5 * 24 * time.Hour
	// compactionRetry is the time before a delayed compaction is tried again.
	compactionRetry = 10 * time.Second
	// endedCompactionRetry is used instead of compactionRetry for ended rooms. It is longer because a mesh has many
	// more ended rooms than open ones.
	endedCompactionRetry = 10 * time.Minute
)

// errCompactionDelayed means that an ended room was not compacted because webhook deliveries are pending.
var errCompactionDelayed = errors.New("events are awaiting delivery")

// Changes calls fn with each change of a room that follows the sequence number after, until it has reached or passed
// the sequence number upTo. Offline decisions are not included until they are in the log. Changes that were compacted
// or that precede an erasure are delivered as a snapshot. Changes returns fn's error unchanged, or ErrUnknownRoom,
// ErrUnavailable or *Outside.
func (c *Control) Changes(ctx context.Context, id rotunda.RoomID, after, upTo uint64, fn func(Change) error) error {
	f, err := c.followers.acquireSoon(ctx, id)
	if err != nil {
		return err
	}
	defer c.followers.release(f)
	if s, _ := f.current(); s.Seq < upTo {
		rctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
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
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	return c.cfg.Log.At(ctx, id, revision)
}

// Length returns the number of events in a room's log.
func (c *Control) Length(ctx context.Context, id rotunda.RoomID) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	head, err := c.cfg.Log.Head(ctx, id)
	return head.Seq, err
}

// LogID returns the ID of the log. A revision is meaningful only within the log that has this ID.
func (c *Control) LogID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	return c.cfg.Log.Ping(ctx)
}

// delayCompaction reports whether a room's compaction must wait because events up to the sequence number before have
// pending webhook deliveries. If so, it suspends the room's compaction for compactionRetry.
func (m *maintenance) delayCompaction(ctx context.Context, f *follower, before, end uint64) bool {
	if m.cfg.DeliveryPending == nil || end-before > m.compactionDelayEvents+m.snapshotEvery || !m.cfg.DeliveryPending(ctx, f.id, before) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.held = m.cfg.Now().Add(compactionRetry)
	return true
}

// delayEndedCompaction is like delayCompaction for an ended room. The compaction of an erased room is never delayed.
func (m *maintenance) delayEndedCompaction(ctx context.Context, s *room.State) bool {
	limit := m.compactionDelayMax
	for _, keep := range []time.Duration{m.cfg.Retention.Keep, m.cfg.Retention.Record} {
		if keep > 0 {
			limit = min(limit, keep)
		}
	}
	return m.cfg.DeliveryPending != nil && s.Erased.At.IsZero() && m.cfg.Now().Sub(s.EndedAt) < limit && m.cfg.DeliveryPending(ctx, s.ID, s.Seq)
}
