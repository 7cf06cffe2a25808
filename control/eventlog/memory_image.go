package eventlog

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rotunda"
)

// Image returns a copy of the log.
func (m *Memory) Image() *Image {
	m.mu.Lock()
	defer m.mu.Unlock()
	im := NewImage(cmp.Or(m.ID, "memory"), m.writes.Load(), m.lineage, time.Now())
	frozen := &Memory{rooms: map[rotunda.RoomID]*chain{}}
	for id, c := range m.rooms {
		frozen.rooms[id] = c.clone()
		im.AddHistory(id, frozen, c.head.Position, c.written)
	}
	for id, table := range m.tables.Range {
		t := table.(*MemoryTable)
		t.mu.Lock()
		for _, r := range t.rows {
			im.AddRow(id.(rotunda.RoomID), r)
		}
		t.mu.Unlock()
	}
	return im
}

func (c *chain) clone() *chain {
	return &chain{
		base: c.base, head: c.head, retired: c.retired,
		slots: slices.Clone(c.slots), segments: slices.Clone(c.segments), snapshots: slices.Clone(c.snapshots),
	}
}

// Restore merges an image of another Memory into the log, and returns the result. Nothing else may write meanwhile.
func (m *Memory) Restore(ctx context.Context, from *Image) (*Image, error) {
	live := m.Image()
	live.Live = true
	merged, first := Merge(ctx, from, live), m.writes.Load()+1
	for _, c := range live.ChangesTo(merged) {
		for _, key := range c.Rows {
			u := Update{Delete: []string{key}}
			if row, ok := c.To.Rows[key]; ok {
				u = Update{Put: []Row{{Key: key, Value: row.Data}}}
			}
			if err := m.Table(c.ID).Update(ctx, u); err != nil {
				return nil, err
			}
		}
		if c.Moves() {
			m.replace(c.ID, c.To.History.Reader.(*Memory).rooms[c.ID].clone())
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lineage = live.After(merged, Restored{Revisions: [][2]int64{{first, m.writes.Load()}}})
	return merged, ctx.Err()
}

func (m *Memory) replace(id rotunda.RoomID, c *chain) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rooms == nil {
		m.rooms = map[rotunda.RoomID]*chain{}
	} else if old := m.rooms[id]; old != nil {
		c.marks = old.marks
	}
	m.rooms[id], c.written = c, m.writes.Add(1)
	m.order = append(m.order, Head{Room: id, Position: c.head.Position})
	c.marks = append(c.marks, revisionMark{revision: uint64(len(m.order)), end: c.head.Position})
	m.tell(id)
}
