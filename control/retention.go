package control

import (
	"context"
	"errors"
	"maps"
	"time"

	"rotunda"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
	"rotunda/internal/rendezvous"
	"rotunda/internal/wait"
)

const (
	// retainEvery is the interval between scans for ended rooms to compact. Each scan compacts at most finalizeMax rooms.
	retainEvery = 30 * time.Second
	finalizeMax = 50
	// finalizeAfter delays the final compaction after a room ends, to allow for closing sessions and late reports.
	finalizeAfter = time.Minute
	// expiryBatch is how many rooms each scan checks for expiry. expiryEvery is the pause after a full pass over the log.
	expiryBatch = 100
	expiryEvery = 6 * time.Hour
)

// Retention says how long ended rooms and their recordings are kept.
type Retention = expiry.Retention

// horizon returns the time and the settings by which expired rooms are erased and unlisted.
func (c *Control) horizon() expiry.Horizon {
	if c.cfg.Expiry == nil {
		return expiry.Horizon{Time: c.cfg.Now(), Retention: c.cfg.Retention}
	}
	return c.cfg.Expiry.Horizon()
}

// retentionState is the state of the retention loop.
type retentionState struct {
	finalized map[rotunda.RoomID]uint64    // rooms in the directory that are fully compacted, with their last sequence number
	skipUntil map[rotunda.RoomID]time.Time // rooms to skip until the given time
	after     rotunda.RoomID               // the last room checked for expiry
	next      time.Time                    // start of the next pass
}

// runRetention compacts ended rooms and erases expired ones until ctx ends.
func (m *maintenance) runRetention(ctx context.Context) error {
	r := retentionState{finalized: map[rotunda.RoomID]uint64{}, skipUntil: map[rotunda.RoomID]time.Time{}}
	return wait.Every(ctx, retainEvery, func() {
		if !m.c.Available() {
			return
		}
		m.eraseRestored(ctx)
		m.finalizeEnded(ctx, &r)
		m.archiveOverflow(ctx, &r)
		if m.cfg.Retention != (Retention{}) || m.cfg.PruneRows != nil {
			m.eraseExpired(ctx, &r)
		}
	})
}

// responsibleFor reports whether this node is the one that compacts and erases an ended room. The node is chosen by
// rendezvous hashing, so two nodes or none may be responsible while their member lists or versions differ. Both cases
// are safe: the work is idempotent, and every scan looks at all rooms again.
func (m *maintenance) responsibleFor(id rotunda.RoomID) bool {
	if m.cfg.Neighbours == nil || id.Fenced() { // every node tries a region-restricted room; those that cannot read it skip it
		return true
	}
	own := rendezvous.Weight(id, m.cfg.Node)
	for _, peer := range m.cfg.Neighbours.Members() {
		if peer.ID != m.cfg.Node && peer.State.Up() && rendezvous.Weight(id, peer.ID) > own {
			return false
		}
	}
	return true
}

// Maintains reports whether this node does the maintenance of a stream. As for rooms, two nodes or none may do so briefly.
func (c *Control) Maintains(stream rotunda.RoomID) bool { return c.maintenance.responsibleFor(stream) }

// finalizeEnded compacts the ended rooms in the directory.
func (m *maintenance) finalizeEnded(ctx context.Context, r *retentionState) {
	listed, n := map[rotunda.RoomID]uint64{}, 0
	for _, s := range m.c.Directory.Rooms() {
		if s.State != room.Ended || s.EndedAt == nil || m.cfg.Now().Before(r.skipUntil[s.ID]) {
			continue
		}
		delete(r.skipUntil, s.ID)
		done := r.finalized[s.ID] == s.Seq
		if !done && n < finalizeMax && ctx.Err() == nil && !m.cfg.Now().Before(s.EndedAt.Add(finalizeAfter)) && m.responsibleFor(s.ID) {
			n++
			err := m.finalize(ctx, s.ID)
			done = err == nil
			if errors.Is(err, errCompactionDelayed) {
				r.skipUntil[s.ID] = m.cfg.Now().Add(endedCompactionRetry)
				continue
			}
			m.report(ctx, jobstatus.RoomCompaction, s.ID, err)
		}
		if done {
			listed[s.ID] = s.Seq
		}
	}
	r.finalized = listed
	maps.DeleteFunc(r.skipUntil, func(_ rotunda.RoomID, until time.Time) bool { return until.Before(m.cfg.Now()) })
}

// finalize compacts an ended room to its final state and moderation record. An erased room also leaves the directory,
// unless it holds bans for the host's other rooms.
func (m *maintenance) finalize(ctx context.Context, id rotunda.RoomID) error {
	ctx, cancel := context.WithTimeout(ctx, compactTimeout)
	defer cancel()
	f, err := m.followers.acquireSoon(ctx, id)
	if err != nil {
		return err
	}
	defer m.followers.release(f)
	if err := m.followers.refresh(ctx, f); err != nil {
		return err
	}
	f.mu.Lock()
	o := f.opened
	f.mu.Unlock()
	if o.state.Phase != room.Ended || o.odd || o.peer != "" { // odd means that the room has events that only a newer version can compact
		return nil
	}
	if err := m.pruneRows(ctx, o.state); err != nil {
		if !o.state.Erased.At.IsZero() || errors.Is(err, ErrUnavailable) {
			return err
		}
		m.cfg.Logger.Warn("failed to prune the table of an ended room", "room", id, "error", err) // a damaged row must not prevent compaction
	}
	if o.state.AwaitsNext() { // the scan misses a room whose stored summary lacks its schedule
		return m.advanceSeries(ctx, id)
	}
	if m.delayEndedCompaction(ctx, o.state) {
		return errCompactionDelayed
	}
	s, err := m.c.snapshotOf(o)
	if err == nil {
		err = m.cfg.Log.PutSnapshot(ctx, id, s)
	}
	keep := m.c.keeps(id)
	if erased := o.state.Erased; !erased.At.IsZero() && !erased.Record {
		keep = func(entry eventlog.Entry) bool {
			e, _, err := m.c.decode(id, entry)
			return err == nil && e.Is[room.EventErased]()
		}
	}
	if err == nil {
		err = m.cfg.Log.Finalize(ctx, id, o.tail.At, keep)
	}
	switch {
	case err != nil || o.state.Erased.At.IsZero():
		return err
	case len(o.state.Summary().Barred) > 0:
		return m.c.Directory.ReplaceArchived(ctx, id, nil, func(*lobby.Entry) bool { return true })
	}
	return m.c.Directory.Unlist(ctx, id, o.tail.At.Seq)
}

// Erase permanently removes names and text from a room. They disappear from every node's state immediately, and from
// the log when the room is compacted. Erase returns the same errors as Do.
func (c *Control) Erase(ctx context.Context, id rotunda.RoomID, a room.Actor) error {
	if s, err := c.Get(ctx, id); err == nil && s.AwaitsNext() { // the next occurrence inherits what is about to be erased
		if err := c.maintenance.advanceSeries(ctx, id); err != nil {
			c.cfg.Logger.Warn("failed to continue the series of a room before its erasure", "room", id, "error", err)
		}
	}
	if _, err := c.Do(ctx, id, a, room.Erase{}); err != nil {
		return err
	}
	if err := c.maintenance.finalize(ctx, id); err != nil {
		c.cfg.Logger.Warn("failed to compact erased room; will retry", "room", id, "error", err)
	}
	return nil
}

// eraseExpired checks the next expiryBatch rooms of the log and erases the expired ones.
func (m *maintenance) eraseExpired(ctx context.Context, r *retentionState) {
	if m.cfg.Now().Before(r.next) {
		return
	}
	rctx, cancel := context.WithTimeout(ctx, m.c.Timeout(commandMax))
	ids, err := m.cfg.Log.Rooms(rctx, r.after)
	cancel()
	if err != nil {
		return // retried in the next scan
	}
	if len(ids) == 0 {
		r.after, r.next = "", m.cfg.Now().Add(expiryEvery)
		return
	}
	for _, id := range ids[:min(len(ids), expiryBatch)] {
		if ctx.Err() != nil {
			return
		}
		r.after = id
		if !m.responsibleFor(id) {
			continue
		}
		m.report(ctx, jobstatus.RoomRetention, id, m.eraseIfExpired(ctx, id))
	}
}

// eraseRestored erases the listed rooms that a backup has brought back after their erasure. eraseIfExpired finds the others.
func (m *maintenance) eraseRestored(ctx context.Context) {
	all := m.c.Directory.List("")
	for _, e := range all.Entries() {
		if e.Title != "" && m.wasErased(e.ID) && m.responsibleFor(e.ID) {
			m.report(ctx, jobstatus.RoomRetention, e.ID, m.c.Erase(ctx, e.ID, room.Actor{System: true}))
		}
	}
}

func (m *maintenance) wasErased(id rotunda.RoomID) bool {
	return m.cfg.Erased != nil && m.cfg.Erased(id)
}

// unarchiveExpired deletes a room's rows from the archive if it is too old to be listed, or has been erased.
func (m *maintenance) unarchiveExpired(ctx context.Context, s *room.State) error {
	ctx, cancel := context.WithTimeout(ctx, m.c.Timeout(commandMax))
	defer cancel()
	return m.c.Directory.ReplaceArchived(ctx, s.ID, nil, func(e *lobby.Entry) bool {
		return !s.Erased.At.IsZero() || directory.UnlistedAt(&e.Summary, m.c.horizon())
	})
}

// compactedEnd returns the latest snapshot of an ended room. It returns nil if the room is still open or has not been compacted yet.
func (c *Control) compactedEnd(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	snapshots, err := c.cfg.Log.Snapshots(ctx, id)
	if err != nil || len(snapshots) == 0 {
		return nil, err
	}
	s, err := c.unpack(id, snapshots[0])
	if err != nil || s.Phase != room.Ended {
		return nil, err
	}
	return s, nil
}

func (m *maintenance) eraseIfExpired(ctx context.Context, id rotunda.RoomID) error {
	if s, listed := m.c.Directory.Room(id); listed && s.State != room.Ended {
		return nil
	}
	s, err := m.c.compactedEnd(ctx, id)
	if s == nil {
		return err
	}
	if m.wasErased(id) && !s.FullyErased() {
		return m.c.Erase(ctx, id, room.Actor{System: true})
	}
	if len(m.c.pendingDeletions(s)) > 0 {
		m.applyTo(ctx, id)
	}
	if err := errors.Join(m.unarchiveExpired(ctx, s), m.pruneRows(ctx, s)); err != nil {
		return err
	}
	erase, due := m.c.horizon().Erasure(s)
	if !due {
		return nil
	}
	if _, err := m.c.Do(ctx, id, room.Actor{System: true}, erase); err != nil {
		return err
	}
	return m.finalize(ctx, id)
}
