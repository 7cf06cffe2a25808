package rooms

import (
	"maps"

	"rotunda"
)

// SetCounts sets this node's part of named counts that a room's nodes sum up. It has no effect unless this node serves the room. The
// caller must not modify counts afterwards.
func (rs *Rooms) SetCounts(id rotunda.RoomID, counts map[string]int) {
	if r := rs.peek(id); r != nil {
		r.setCounts(counts)
	}
}

func (r *server) setCounts(counts map[string]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !maps.Equal(counts, r.counts) {
		r.counts = counts
		r.present.dirty.Store(true)
	}
}

// Counts returns the sums of SetCounts over all nodes of a room. It is nil unless this node serves the room. The caller must not modify it.
func (rs *Rooms) Counts(id rotunda.RoomID) map[string]int {
	r := rs.peek(id)
	if r == nil {
		return nil
	}
	sum, _, _ := r.present.newest()
	return sum.Counts
}
