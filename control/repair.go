package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// auditEvery is how often a node compares the log of a room that it follows with its own copy: whoever follows reads only
	// what is new, and would not meet what is damaged before that.
	auditEvery = time.Minute
	// auditMax is how long that, and mending, may take.
	auditMax = 10 * time.Second
)

// Mender compares a chain of the log with this node's copy and puts right what it can, see eventlog.Tail.Mend.
type Mender func(context.Context) ([]string, error)

// meetBroken is what a follower does about a log that does not continue what this node has seen: nothing of it is believed
// and the last state stands. It returns nil where the log was mended from this node's copy, ErrBroken where the copy does not fit,
// and another error where that is not known yet: the log was written to meanwhile, or did not answer.
func (fs *followers) meetBroken(ctx context.Context, f *follower, found error) error {
	_, at := f.current()
	fs.cfg.Logger.Error("room's log is broken: keeping the last state", "room", f.id, "seq", at.Seq, "hash", at.Hash, "error", found)
	_, err := fs.c.repair(ctx, f.id, f.repair)
	return err
}

// meet notes which log has answered.
func (fs *followers) meet(log string) {
	if fs.c.checkpoints.meet(log) {
		fs.cfg.Logger.Warn("the control log is another one than before: what this node had seen of that one does not count", "log", log)
		fs.mu.Lock()
		defer fs.mu.Unlock()
		fs.relisten() // to that one
	}
}

// replaced reports whether another log has taken the place of the one that was there when witness.met was logs. It asks the log.
func (fs *followers) replaced(ctx context.Context, logs int) bool {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	if log, err := fs.cfg.Log.Ping(ctx); err == nil {
		fs.meet(log)
	}
	return fs.c.checkpoints.met() > logs
}

// renewed reports whether a room that does not continue what this node has is one that a new log has, as it was restored there.
func (fs *followers) renewed(ctx context.Context, f *follower) bool {
	if !fs.replaced(ctx, f.logs) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	head, err := fs.cfg.Log.Head(ctx, f.id)
	if err != nil || head.Seq == 0 {
		return false // the last state stands until the room is restored
	}
	fs.cfg.Logger.Warn("the new log has the room otherwise than this node: the log counts", "room", f.id, "seq", head.Seq)
	return true
}

// repair has a chain mended and says what there is to say of it.
func (c *Control) repair(ctx context.Context, id rotunda.RoomID, by Mender) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, auditMax)
	defer cancel()
	names, err = by(ctx)
	if len(names) > 0 {
		c.cfg.Metrics.LogMended.Inc()
		c.cfg.Logger.Warn("room's log was damaged: mended from this node's copy", "room", id, "what", names)
	}
	switch {
	case errors.Is(err, eventlog.ErrBroken):
		c.cfg.Metrics.LogDamaged.Inc()
		c.cfg.Logger.Error("room's log is damaged and not mended", "room", id, "error", err)
	case err != nil && ctx.Err() == nil:
		c.cfg.Logger.Info("room's log is not compared with this node's copy, this time", "room", id, "error", err)
	}
	return names, err
}

// repair is the room's Mender.
func (f *follower) repair(ctx context.Context) ([]string, error) {
	c := f.control
	if err := c.followers.confirmPeerState(ctx, f); err != nil { // what is not this node's own knowledge puts nothing right
		return nil, err
	}
	f.mu.Lock()
	o := f.opened
	f.mu.Unlock()
	if seen, ok := c.checkpoints.position(f.id); ok && seen != o.tail.At {
		return nil, fmt.Errorf("room %s: this node's copy ends at %v, it has seen %v: %w", f.id, o.tail.At, seen, eventlog.ErrConflict)
	}
	if !o.state.Erased.At.IsZero() { // this node's copy still has what was erased
		return nil, nil
	}
	summary, err := c.summary(o.state)
	if err != nil {
		return nil, err
	}
	u := eventlog.Upkeep{Keep: c.keeps(f.id), Summary: summary}
	if !o.odd {
		u.Snapshot = func() (eventlog.Snapshot, error) { return c.snapshotOf(o) }
	}
	return o.tail.Mend(ctx, c.cfg.Log, u)
}

// auditStreams does for the chains that are no rooms' what audit does for those.
func (m *maintenance) auditStreams(ctx context.Context) error {
	return every(ctx, auditEvery, func() {
		for id, by := range m.cfg.Chains {
			_, _ = m.c.repair(ctx, id, by) // which says what there is to say
		}
	})
}

// toAudit chooses the followed room that has not been compared for longest, if it is time; nil: none.
func (fs *followers) toAudit(now time.Time) (next *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if !fs.available || fs.auditing {
		return nil
	}
	for _, f := range fs.rooms {
		select {
		case <-f.loaded:
		default:
			continue
		}
		if f.audited.IsZero() {
			f.audited = now.Add(-fs.c.share(f.id, auditEvery)) // the nodes begin at different times
		}
		if now.Sub(f.audited) >= auditEvery && (next == nil || f.audited.Before(next.audited)) {
			next = f
		}
	}
	if next != nil {
		next.audited, fs.auditing = now, true
	}
	return next
}

// audit compares one room's log with this node's copy.
func (fs *followers) audit(ctx context.Context, f *follower) {
	_, _ = fs.c.repair(ctx, f.id, f.repair) // which says what there is to say
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.auditing = false
}

// Mend compares a chain of the log with this node's copy at once, as every node does of itself now and then with those that it
// follows, and returns what it put right. ErrUnknownRoom where this node has no copy. The error wraps eventlog.ErrBroken where
// damage is left.
func (c *Control) Mend(ctx context.Context, id rotunda.RoomID) ([]string, error) {
	by := c.cfg.Chains[id]
	if by == nil {
		c.followers.mu.Lock()
		f := c.followers.rooms[id]
		c.followers.mu.Unlock()
		if f == nil || c.followers.peek(id) == nil {
			return nil, fmt.Errorf("room %s: this node has no copy of it: %w", id, ErrUnknownRoom)
		}
		by = f.repair
	}
	return c.repair(ctx, id, by)
}
