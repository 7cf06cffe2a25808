package eventlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"rotunda"
	"rotunda/internal/wait"
)

// Memory is a Log in memory, for tests: no disk, no clock, usable in virtual time, and it can be damaged. The zero Memory is
// empty and ready.
type Memory struct {
	ID string // what Ping returns; empty: the same for all. Set before use

	tables sync.Map     // from rotunda.RoomID to *MemoryTable
	writes atomic.Int64 // counts appends and updates; an Image uses it as the revision

	mu      sync.Mutex // guards the rest
	rooms   map[rotunda.RoomID]*chain
	changed chan struct{}    // closed and replaced with every append; nil: nobody waits
	touched []rotunda.RoomID // the room of each change, so that watchers need not compare all rooms

	order []Head // after each append, without its summary; the index is the revision less one

	lineage Lineage
}

type chain struct {
	base      Position // before the first of slots
	slots     []Slot   // ascending by key; replaced, never changed
	head      Head
	retired   bool
	segments  []Segment      // up to base
	snapshots []Snapshot     // the latest first
	marks     []revisionMark // of the appends, ascending
	written   int64          // Memory.writes after the last append
}

// Append implements Log.
func (m *Memory) Append(ctx context.Context, room rotunda.RoomID, b Batch) (Position, error) {
	if err := ctx.Err(); err != nil {
		return Position{}, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	if err := b.Check(); err != nil {
		return Position{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.rooms[room]
	if c == nil {
		c = &chain{head: Head{Room: room}}
	}
	if c.head.Position != b.After {
		return Position{}, fmt.Errorf("room %s: after %v, the log is at %v: %w", room, b.After, c.head.Position, ErrConflict)
	}
	if _, taken := c.slot(b.After.Seq + 1); taken {
		return Position{}, fmt.Errorf("room %s: there is an entry after %v: %w", room, b.After, ErrConflict)
	}
	entries, end := b.Entries(room)
	ordered := c.place(b.After.Seq+1) == len(c.slots) // else something is there that does not belong there
	if !ordered {
		c.slots = slices.Clone(c.slots)
	}
	for _, e := range entries {
		e.Data = slices.Clone(e.Data)
		c.slots = append(c.slots, slotOf(e)) // who reads holds what was there before
	}
	if !ordered {
		c.setSlots(c.slots)
	}
	c.head, c.retired = Head{Room: room, Position: end, Summary: slices.Clone(b.Summary)}, false
	if m.rooms == nil {
		m.rooms = map[rotunda.RoomID]*chain{}
	}
	m.rooms[room], c.written = c, m.writes.Add(1)
	m.order = append(m.order, Head{Room: room, Position: end})
	c.marks = append(c.marks, revisionMark{revision: uint64(len(m.order)), end: end})
	m.tell(room)
	return end, nil
}

// tell wakes whoever waits for a change. The caller holds m.mu.
func (m *Memory) tell(room rotunda.RoomID) {
	m.touched = append(m.touched, room)
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// watcher holds what a caller of Listen or Watch has seen.
type watcher struct {
	ends    map[rotunda.RoomID]Position
	touched int // the length of Memory.touched
}

// touchedSince returns the sorted rooms that may have changed since its last call for w. The caller holds m.mu.
func (m *Memory) touchedSince(w *watcher) []rotunda.RoomID {
	rooms := slices.Compact(slices.Sorted(slices.Values(m.touched[w.touched:])))
	w.touched = len(m.touched)
	return slices.DeleteFunc(rooms, func(id rotunda.RoomID) bool { return m.rooms[id] == nil })
}

// Read implements Log.
func (m *Memory) Read(ctx context.Context, room rotunda.RoomID, after Position, limit int) ([]Entry, Position, error) {
	if err := ctx.Err(); err != nil {
		return nil, Position{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	entries, end, _, err := m.after(room, after, max(1, min(limit, ReadMax)))
	if err != nil {
		return nil, Position{}, err
	}
	return entries, end, nil
}

// after returns the entries after a position, at most limit, and a channel that is closed when there may be more.
func (m *Memory) after(room rotunda.RoomID, after Position, limit int) (entries []Entry, end Position, more <-chan struct{}, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	c := m.rooms[room]
	if c == nil {
		c = &chain{}
	}
	if after.Seq > c.head.Position.Seq {
		return nil, end, nil, fmt.Errorf("room %s: the log ends at %v, before %v: %w", room, c.head.Position, after, ErrBroken)
	}
	if after.Seq < c.base.Seq {
		if after.Seq > 0 && !c.has(room, after) {
			return nil, end, nil, fmt.Errorf("room %s: entry %d does not match its hash: %w", room, after.Seq, ErrBroken)
		}
		return nil, end, nil, fmt.Errorf("room %s: entries %d to %d: %w", room, after.Seq+1, c.base.Seq, ErrPruned)
	}
	first := c.place(max(after.Seq, 1))
	entries, err = Page(room, after, limit, c.base, c.head.Position, c.slots[first:min(len(c.slots), first+limit+2)])
	return entries, c.head.Position, m.changed, err
}

// has reports whether p is a position of the compacted part.
func (c *chain) has(room rotunda.RoomID, p Position) bool {
	for _, s := range c.segments {
		if has, covered := s.Has(room, p); covered {
			return has
		}
	}
	return p == Position{}
}

// slotKey orders slots by their numbers.
func slotKey(seq uint64) string { return fmt.Sprintf("%016x", seq) }

func slotOf(e Entry) Slot { return Slot{Key: slotKey(e.Seq), Seq: e.Seq, Entry: e} }

// slot returns what is under a number.
func (c *chain) slot(seq uint64) (Slot, bool) {
	i := c.place(seq)
	if i == len(c.slots) || c.slots[i].Key != slotKey(seq) {
		return Slot{}, false
	}
	return c.slots[i], true
}

// place is the index of the first slot that is not before a number.
func (c *chain) place(seq uint64) int {
	i, _ := slices.BinarySearchFunc(c.slots, slotKey(seq), func(s Slot, key string) int { return cmp.Compare(s.Key, key) })
	return i
}

// setSlots puts them in order.
func (c *chain) setSlots(slots []Slot) {
	slices.SortFunc(slots, func(a, b Slot) int { return cmp.Compare(a.Key, b.Key) })
	c.slots = slots
}

// Listen implements Log.
func (m *Memory) Listen(ctx context.Context, room rotunda.RoomID, fn func(rotunda.RoomID, []Entry) error) error {
	seen := &watcher{ends: map[rotunda.RoomID]Position{}}
	_, more := m.moved(room, seen)
	if err := fn("", nil); err != nil {
		return err
	}
	for wait.Receive(ctx, more) {
		var before []Head
		before, more = m.moved(room, seen)
		for _, b := range before {
			var entries []Entry
			if at := seen.ends[b.Room]; at.Seq > b.Position.Seq {
				entries, _, _, _ = m.after(b.Room, b.Position, int(at.Seq-b.Position.Seq)) // none: it is for Read to say why
			}
			if err := fn(b.Room, entries); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// moved returns where those chains ended, or that of room, that do not end as in seen, and brings seen up to date.
func (m *Memory) moved(room rotunda.RoomID, seen *watcher) (before []Head, more <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range m.touchedSince(seen) {
		if at := m.rooms[id].head.Position; at != seen.ends[id] && (room == "" || room == id) {
			before = append(before, Head{Room: id, Position: seen.ends[id]})
			seen.ends[id] = at
		}
	}
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return before, m.changed
}

// Watch implements Log.
func (m *Memory) Watch(ctx context.Context, fn func(reset bool, heads []Head) error) error {
	seen := &watcher{ends: map[rotunda.RoomID]Position{}}
	for reset := true; ; reset = false {
		heads, more := m.heads(seen)
		if reset || len(heads) > 0 {
			if err := fn(reset, heads); err != nil {
				return err
			}
		}
		if !wait.Receive(ctx, more) {
			return ctx.Err()
		}
	}
}

// heads returns the heads that are not as in seen, by room, and brings seen up to date.
func (m *Memory) heads(seen *watcher) ([]Head, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []Head
	for _, room := range m.touchedSince(seen) {
		c := m.rooms[room]
		before, known := seen.ends[room]
		switch {
		case c.retired && known:
			delete(seen.ends, room)
			out = append(out, Head{Room: room, Retired: true})
		case !c.retired && before != c.head.Position:
			seen.ends[room] = c.head.Position
			out = append(out, c.head)
		}
	}
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return out, m.changed
}

// Ping implements Log.
func (m *Memory) Ping(ctx context.Context) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return cmp.Or(m.ID, "memory"), nil
}
