package control

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

const (
	// retainEvery is how often a node looks for rooms that are over and not folded for good, and concludeMax how many it folds then.
	retainEvery = 30 * time.Second
	concludeMax = 50
	// concludeAfter is how long after a room's end that is: sessions end, and people report what they heard.
	concludeAfter = time.Minute
	// agedMax is how many rooms of the whole log a node looks at each time for those whose time is over, and agedEvery how long
	// it rests after the last of them.
	agedMax   = 100
	agedEvery = 6 * time.Hour
)

// Retention is how long rooms are remembered that are over. Zero: for ever.
type Retention struct {
	Keep   time.Duration // what was said of them, who was there, what people wrote
	Record time.Duration // the moderation record, and all that is left

	Replays time.Duration // how long rooms whose recording is public are listed; 0: as long as others
}

// retainer is what one node remembers of its looking.
type retainer struct {
	concluded map[rotunda.RoomID]uint64    // rooms of the directory that are folded for good, up to that event
	held      map[rotunda.RoomID]time.Time // those that are not looked at before
	after     rotunda.RoomID               // the room of the log that was looked at last
	next      time.Time                    // when to begin with the first again
}

// runRetention folds rooms that are over for good, and erases those whose time is over, until ctx ends.
func (m *maintenance) runRetention(ctx context.Context) error {
	r := retainer{concluded: map[rotunda.RoomID]uint64{}, held: map[rotunda.RoomID]time.Time{}}
	return every(ctx, retainEvery, func() {
		if !m.c.Available() || m.cfg.Alike != nil && !m.cfg.Alike() {
			return
		}
		m.concludeEnded(ctx, &r)
		if m.cfg.Retention != (Retention{}) {
			m.eraseAged(ctx, &r)
		}
	})
}

// responsibleFor says whether this node is the one that looks after a room that is over. While nodes disagree on who there is, two may do it.
func (m *maintenance) responsibleFor(id rotunda.RoomID) bool {
	weight := func(node rotunda.NodeID) uint64 {
		h := fnv.New64a()
		fmt.Fprintf(h, "%s %s", node, id)
		return h.Sum64()
	}
	if m.cfg.Neighbours == nil || id.Fenced() { // whoever cannot read a fenced room leaves it
		return true
	}
	own := weight(m.cfg.Node)
	for _, peer := range m.cfg.Neighbours.Members() {
		if peer.ID != m.cfg.Node && peer.State.Up() && weight(peer.ID) > own {
			return false
		}
	}
	return true
}

// concludeEnded folds the rooms of the directory that are over.
func (m *maintenance) concludeEnded(ctx context.Context, r *retainer) {
	listed, n := map[rotunda.RoomID]uint64{}, 0
	for _, s := range m.c.Rooms() {
		if s.State != room.Ended || s.EndedAt == nil || m.cfg.Now().Before(r.held[s.ID]) {
			continue
		}
		delete(r.held, s.ID)
		done := r.concluded[s.ID] == s.Seq
		if !done && n < concludeMax && ctx.Err() == nil && !m.cfg.Now().Before(s.EndedAt.Add(concludeAfter)) && m.responsibleFor(s.ID) {
			n++
			err := m.conclude(ctx, s.ID)
			done = err == nil
			if errors.Is(err, errHeld) {
				r.held[s.ID] = m.cfg.Now().Add(heldEndedAgain)
				continue
			}
			if err != nil && !errors.Is(err, eventlog.ErrConflict) && !errors.As(err, new(*Outside)) && ctx.Err() == nil {
				m.cfg.Logger.Warn("a room that is over is not folded for good, this time", "room", s.ID, "error", err)
			}
		}
		if done {
			listed[s.ID] = s.Seq
		}
	}
	r.concluded = listed
}

// conclude folds a room that is over to its last state and its record. One that was erased leaves the directory.
func (m *maintenance) conclude(ctx context.Context, id rotunda.RoomID) error {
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
	if o.state.Phase != room.Ended || o.odd || o.peer != "" { // odd: it is for a node of a newer version
		return nil
	}
	if m.holdsEnded(ctx, o.state) {
		return errHeld
	}
	s, err := m.c.snapshotOf(o)
	if err == nil {
		err = m.cfg.Log.PutSnapshot(ctx, id, s)
	}
	keep := m.c.keeps(id)
	if erased := o.state.Erased; !erased.At.IsZero() && !erased.Record {
		keep = func(entry eventlog.Entry) bool {
			e, _, err := m.c.decode(id, entry)
			return err == nil && e.Type == room.EventErased
		}
	}
	if err == nil {
		err = m.cfg.Log.Conclude(ctx, id, o.tail.At, keep)
	}
	if err == nil && !o.state.Erased.At.IsZero() && len(o.state.Summary().Barred) == 0 {
		if err = m.cfg.Log.Retire(ctx, id, o.tail.At); err == nil {
			m.c.directory.take(m.c, false, []eventlog.Head{{Room: id, Retired: true}}) // a watch may not see a head that came and went
		}
	}
	return err
}

// Erase takes names and words out of a room, for good: on every node at once, and out of the log as soon as it is folded.
// Errors are those of Do.
func (c *Control) Erase(ctx context.Context, id rotunda.RoomID, a room.Actor) error {
	if _, err := c.Do(ctx, id, a, room.Erase{}); err != nil {
		return err
	}
	if c.cfg.Alike != nil && !c.cfg.Alike() {
		return nil // runRetention does it once all nodes can read what is left
	}
	if err := c.maintenance.conclude(ctx, id); err != nil {
		c.cfg.Logger.Warn("an erased room is not folded yet: later", "room", id, "error", err)
	}
	return nil
}

// eraseAged looks at some rooms of the log, and erases those whose time is over.
func (m *maintenance) eraseAged(ctx context.Context, r *retainer) {
	if m.cfg.Now().Before(r.next) {
		return
	}
	rctx, cancel := context.WithTimeout(ctx, commandMax)
	ids, err := m.cfg.Log.Rooms(rctx, r.after)
	cancel()
	if err != nil {
		return // looked at again soon
	}
	if len(ids) == 0 {
		r.after, r.next = "", m.cfg.Now().Add(agedEvery)
		return
	}
	for _, id := range ids[:min(len(ids), agedMax)] {
		if ctx.Err() != nil {
			return
		}
		r.after = id
		if !m.responsibleFor(id) {
			continue
		}
		if err := m.eraseIfAged(ctx, id); err != nil && !errors.As(err, new(*Outside)) && ctx.Err() == nil {
			m.cfg.Logger.Warn("a room whose time is over is not erased, this time", "room", id, "error", err)
		}
	}
}

func (m *maintenance) eraseIfAged(ctx context.Context, id rotunda.RoomID) error {
	if s, listed := m.c.Room(id); listed && s.State != room.Ended {
		return nil
	}
	rctx, cancel := context.WithTimeout(ctx, commandMax)
	snapshots, err := m.cfg.Log.Snapshots(rctx, id)
	cancel()
	if err != nil || len(snapshots) == 0 {
		return err // one that goes on, or is not folded yet
	}
	s, err := m.c.unpack(id, snapshots[0])
	if err != nil || s.Phase != room.Ended {
		return err
	}
	over := func(keep time.Duration) bool { return keep > 0 && m.cfg.Now().Sub(s.EndedAt) > keep }
	erase := room.Erase{Record: !over(m.cfg.Retention.Record)}
	switch {
	case !over(m.cfg.Retention.Keep) && erase.Record:
		return nil
	case !s.Erased.At.IsZero() && (erase.Record || !s.Erased.Record):
		return nil
	}
	if _, err := m.c.Do(ctx, id, room.Actor{System: true}, erase); err != nil {
		return err
	}
	return m.conclude(ctx, id)
}
