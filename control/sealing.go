package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/residency"
	"rotunda/control/room"
)

// locksMax is how many rooms' locks are kept beyond those of rooms that are in the directory or followed.
const locksMax = 1024

// locks holds the keys of the restricted rooms that this node can read.
type locks struct {
	mu     sync.Mutex // guards what follows
	inside map[rotunda.RoomID]*residency.Lock
	made   map[rotunda.RoomID]bool // of those inside: by this node, and not met in the log yet
}

func newLocks() *locks {
	return &locks{
		inside: map[rotunda.RoomID]*residency.Lock{}, made: map[rotunda.RoomID]bool{},
	}
}

// Outside is the error of who asks for a room whose fence this node stands outside of, or cannot read for want of its
// region's key.
type Outside = residency.Outside

// ErrNoFence: this node has no key of its region, so it makes no fenced rooms.
var ErrNoFence = residency.ErrNoKey

// Fence returns a room's fence as far as this node knows; known is false where it does not know whether there is one.
func (c *Control) Fence(id rotunda.RoomID) (f rotunda.Fence, known bool) {
	if !id.Fenced() {
		return nil, true
	}
	c.locks.mu.Lock()
	defer c.locks.mu.Unlock()
	if l := c.locks.inside[id]; l != nil {
		return l.Fence(), true
	}
	f = c.Directory.Outside(id)
	return f, f != nil
}

// Regions lists the regions that a room may be kept in: those that ever had a node with a key. It costs a read of the log. Errors:
// ErrNoFence, ErrUnavailable.
func (c *Control) Regions(ctx context.Context) ([]rotunda.Region, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	regions, err := c.cfg.Fence.Regions(ctx)
	if errors.Is(err, ErrNoFence) {
		return nil, err
	}
	if err != nil {
		return nil, translate("", err)
	}
	return regions, nil
}

// Enter reports whether this node may have to do with a room: nil, or *Outside. It says nothing about whether there is one.
// For a room of which it knows nothing yet it reads the log.
func (c *Control) Enter(ctx context.Context, id rotunda.RoomID) error {
	if !id.Fenced() {
		return nil
	}
	c.locks.mu.Lock()
	inside := c.locks.inside[id]
	c.locks.mu.Unlock()
	away := c.Directory.Outside(id)
	switch {
	case inside != nil:
		return nil
	case away != nil:
		return &Outside{Fence: away}
	}
	_, err := c.Get(ctx, id)
	if outside, ok := errors.AsType[*Outside](err); ok {
		return outside
	}
	return nil
}

// make makes the lock of a new room.
func (l *locks) make(ctx context.Context, ring *residency.Ring, id rotunda.RoomID, f rotunda.Fence, region rotunda.Region) error {
	if ring == nil {
		return residency.ErrNoKey
	}
	if !f.Holds(region) {
		return fmt.Errorf("regions: %w: this node is in %s, which is not among them", room.ErrInvalid, region)
	}
	l.mu.Lock()
	before := l.inside[id]
	l.mu.Unlock()
	if before != nil { // of an attempt under the same key
		return nil
	}
	made, err := ring.Make(ctx, id, f)
	switch {
	case errors.Is(err, rotunda.ErrBadID), errors.Is(err, residency.ErrUnknownRegion):
		return fmt.Errorf("regions: %w: %v", room.ErrInvalid, err)
	case err != nil:
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inside[id], l.made[id] = made, true
	return nil
}

// kept says that a room that this node has made is in the log, and its lock with it.
func (l *locks) kept(id rotunda.RoomID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.made, id)
}

// lock returns a room's lock. Where it is not known, the envelope has to have a header. A lock that was met in the log is the
// room's for ever: public keys being public, a node outside could else write one of its own making, for a fence of its own
// liking, and have those inside seal with it. The error is *Outside, or wraps eventlog.ErrBroken.
func (c *Control) lock(id rotunda.RoomID, envelope []byte) (*residency.Lock, error) {
	if known, err := c.locks.known(id, envelope); known != nil || err != nil {
		return known, err
	}
	c.locks.mu.Lock()
	known := c.locks.inside[id]
	c.locks.mu.Unlock()
	away := c.Directory.Outside(id)
	if known == nil && away != nil && !away.Holds(c.cfg.Region) { // a node of the region may have received the key since
		return nil, &Outside{Fence: away}
	}
	found, err := c.cfg.Fence.Lock(id, envelope)
	if outside, ok := errors.AsType[*Outside](err); ok {
		return nil, outside
	}
	if err != nil {
		return nil, fmt.Errorf("room %s: %w: %w", id, err, eventlog.ErrBroken)
	}
	c.locks.mu.Lock()
	defer c.locks.mu.Unlock()
	switch now := c.locks.inside[id]; {
	case now == known:
		c.locks.inside[id] = found
		delete(c.locks.made, id)
	case now != nil && !now.Same(envelope): // another call was faster, with another envelope
		return nil, errOtherLock(id)
	}
	return found, nil
}

func errOtherLock(id rotunda.RoomID) error {
	return fmt.Errorf("room %s: the room's key envelope has changed: %w", id, eventlog.ErrBroken)
}

// known returns the lock of a room that this node has, if it is the envelope's; nil where it has none, or one that it has made
// in vain, because another node was faster to make the room. The error wraps eventlog.ErrBroken.
func (l *locks) known(id rotunda.RoomID, envelope []byte) (*residency.Lock, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.inside[id]
	if k == nil {
		return nil, nil
	}
	_, header := residency.Regions(envelope)
	switch {
	case !header:
		return k, nil
	case k.Same(envelope):
		delete(l.made, id)
		return k, nil
	case l.made[id]:
		return nil, nil
	}
	return nil, errOtherLock(id)
}

// unseal returns the content of what the log, or another node, has of a room. It undoes the sealing of a fenced room and the prefix of a private one.
func (c *Control) unseal(id rotunda.RoomID, k residency.Kind, place uint64, data []byte) ([]byte, error) {
	if !id.Fenced() {
		return unwrapPrivate(id, data)
	}
	l, err := c.lock(id, data)
	if err != nil {
		return nil, err
	}
	content, err := l.Open(k, place, data)
	if err != nil {
		return nil, fmt.Errorf("room %s at %d: %w: %w", id, place, err, eventlog.ErrBroken)
	}
	return unwrapPrivate(id, content)
}

// seal is the reverse of unseal. The room's lock must be known: whoever has its state has it.
func (c *Control) seal(id rotunda.RoomID, k residency.Kind, place uint64, content []byte) ([]byte, error) {
	content = wrapPrivate(id, content)
	if !id.Fenced() {
		return content, nil
	}
	c.locks.mu.Lock()
	l := c.locks.inside[id]
	c.locks.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("room %s: %w", id, residency.ErrNoKey)
	}
	withHeader := k == residency.Snapshot || k == residency.Summary || k == residency.Event && place == 1
	return l.Seal(k, place, content, withHeader), nil
}

// decode reads an event of a room's log, see the function of that name.
func (c *Control) decode(id rotunda.RoomID, e eventlog.Entry) (event room.Event, understood bool, err error) {
	if e.Data, err = c.unseal(id, residency.Event, e.Seq, e.Data); err != nil {
		return event, false, err
	}
	event, understood = decode(e)
	return event, understood, nil
}

// recordOf makes a record of an event.
func (c *Control) recordOf(id rotunda.RoomID, e room.Event) (eventlog.Record, error) {
	data, err := json.Marshal(e)
	if err == nil {
		data, err = c.seal(id, residency.Event, e.Seq, data)
	}
	if err != nil {
		return eventlog.Record{}, fmt.Errorf("room %s: event %s: %w", id, e.ID, err)
	}
	return eventlog.Record{ID: e.ID, Data: data}, nil
}

// summary returns what the directory keeps of a room.
func (c *Control) summary(s *room.State) ([]byte, error) { return c.sealSummary(s.Summary()) }

func (c *Control) sealSummary(s Summary) ([]byte, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return c.seal(s.ID, residency.Summary, 0, b)
}

// readSummary is the reverse of summary.
func (c *Control) readSummary(id rotunda.RoomID, b []byte) (s Summary, err error) {
	if b, err = c.unseal(id, residency.Summary, 0, b); err == nil {
		err = json.Unmarshal(b, &s)
	}
	s.Cancelled = s.State == room.Ended && s.StartedAt == nil // older versions do not write this field
	return s, err
}

// tidy forgets locks that nobody needs, where there are many. Whoever opens such a room finds its lock in the log again.
func (l *locks) tidy(needed func(rotunda.RoomID) bool) {
	l.mu.Lock()
	ids := slices.Collect(maps.Keys(l.inside))
	l.mu.Unlock()
	if len(ids) <= locksMax {
		return
	}
	ids = slices.DeleteFunc(ids, needed)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids[:max(0, len(ids)-locksMax)] {
		delete(l.inside, id)
		delete(l.made, id)
	}
}

// needsLock reports whether a room is in the directory or followed.
func (c *Control) needsLock(id rotunda.RoomID) bool {
	c.followers.mu.Lock()
	_, followed := c.followers.rooms[id]
	c.followers.mu.Unlock()
	_, listed := c.Directory.Room(id)
	return followed || listed
}
