package eventlog

import (
	"context"
	"errors"
	"slices"

	"rotunda"
)

// Merge returns the newest intact version of every stream and row in two copies of a log. It knows nothing about their content.
//
// Hash chains order the histories of a stream. Rows form an observed-remove map: a row is dropped if the other copy has seen its write and no
// longer has it, so deletions need no tombstones. If ctx ends, the result is not valid.
func Merge(ctx context.Context, a, b *Image) *Image {
	if a.Live || !b.Live && b.Taken.Before(a.Taken) {
		a, b = b, a
	}
	m := &Image{Log: b.Log, Taken: b.Taken, Undated: a.Undated && b.Undated && a.Log == b.Log, Streams: union(a.Streams, b.Streams)}
	a = a.dated(ctx, b)
	if b = b.dated(ctx, a); !b.Live && a.Seen.Covers(b.Seen) { // revisions outrank the time of day
		a, b = b, a
	}
	m.Seen, m.Undone = a.Seen.Join(b.Seen), a.Undone.Join(b.Undone)
	m.Damaged, m.Forked = slices.Concat(a.Damaged, b.Damaged), slices.Concat(a.Forked, b.Forked)
	for id := range m.Streams {
		if m.Streams[id] = m.mergeStream(ctx, id, a, b); m.Streams[id].History == nil && len(m.Streams[id].Rows) == 0 {
			delete(m.Streams, id)
		}
	}
	slices.Sort(m.Damaged)
	slices.Sort(m.Forked)
	m.Damaged, m.Forked = slices.Compact(m.Damaged), slices.Compact(m.Forked)
	return m
}

// mergeStream merges one stream. b is the later copy, and wins a tie. A history that is rejected takes its table with it, because rows may
// refer to its entries.
func (m *Image) mergeStream(ctx context.Context, id rotunda.RoomID, a, b *Image) Stream {
	x, y := a.Streams[id], b.Streams[id]
	if x.undoneBy(b) && y.usable(ctx, id, b) {
		return y
	} else if !b.Live && y.undoneBy(a) && x.usable(ctx, id, a) {
		return x
	}
	rows := mergeRows(x.Rows, y.Rows, a.Seen, b.Seen)
	if x.History == nil || y.History != nil && y.End().Seq >= x.End().Seq {
		x, y, a, b = y, x, b, a
	}
	// Now x is the longer history.
	switch {
	case y.History == nil:
		return Stream{x.History, rows}
	case !x.usable(ctx, id, a) && y.usable(ctx, id, b):
		if x.End() == y.End() {
			return Stream{y.History, rows}
		}
		m.Damaged = append(m.Damaged, id)
		return y
	case x.contains(ctx, id, y.End()):
		return Stream{x.History, rows}
	case !y.usable(ctx, id, b):
		m.Damaged = append(m.Damaged, id)
		return x
	}
	m.Forked = append(m.Forked, id)
	// Between two unrelated histories of the same length, the earlier one is the original.
	if b.Live || !a.Live && !y.History.Version.within(a.Seen) && (x.History.Version.within(b.Seen) || x.End().Seq == y.End().Seq) {
		return y
	}
	return x
}

// mergeRows merges two tables, given what their copies have seen. b wins between concurrent writes.
func mergeRows(a, b map[string]Value, seenByA, seenByB Clock) map[string]Value {
	rows := union(a, b)
	for key := range rows {
		x, inA := a[key]
		y, inB := b[key]
		newInA, newInB := inA && !x.Version.within(seenByB), inB && !y.Version.within(seenByA)
		if newInA && !newInB {
			rows[key] = x
		} else if !newInA && !newInB && inA != inB {
			delete(rows, key)
		}
	}
	return rows
}

func (s Stream) undoneBy(other *Image) bool {
	return s.History != nil && len(other.Undone) > 0 && s.History.Version.within(other.Undone)
}

// usable reports whether the stream of an image is not damaged. Running nodes repair a live log themselves.
func (s Stream) usable(ctx context.Context, id rotunda.RoomID, in *Image) bool {
	h := s.History
	if h != nil && !h.verified && !in.Live {
		report, err := Verify(ctx, h.Reader, id)
		h.verified, h.broken = true, err != nil || report.Err != nil
	}
	return h == nil || !h.broken
}

func (s Stream) contains(ctx context.Context, id rotunda.RoomID, p Position) bool {
	if p == s.End() || p.Seq == 0 {
		return true
	}
	_, _, err := s.History.Reader.Read(ctx, id, p, 1)
	return err == nil || errors.Is(err, ErrPruned)
}

// dated gives an undated backup one version for all of its content. It is the older copy of the same log unless it has events that the other
// lacks. The name "" stands for a log that an earlier release did not record.
func (im *Image) dated(ctx context.Context, other *Image) *Image {
	if !im.Undated {
		return im
	}
	revision, known := other.Seen[im.Log]
	_, unrecorded := other.Seen[""]
	_, undone := other.Undone[im.Log]
	older := known || unrecorded || im.Log == "" && len(other.Seen) > 0
	for id, s := range im.Streams {
		end := other.Streams[id].End()
		older = older && (s.End().Seq <= end.Seq || !s.contains(ctx, id, end))
	}
	out, v := *im, Version{log: im.Log, Revision: revision + 1}
	if out.Seen = (Clock{im.Log: v.Revision}); older || undone {
		out.Seen, v = nil, Version{from: Clock{}} // every clock covers it
	}
	out.Streams = map[rotunda.RoomID]Stream{}
	for id, s := range im.Streams {
		if s.Rows = union(s.Rows, nil); s.History != nil {
			s.History = &History{Reader: s.History.Reader, Head: s.History.Head, Version: v}
		}
		for key, row := range s.Rows {
			s.Rows[key] = Value{row.Data, v}
		}
		out.Streams[id] = s
	}
	return &out
}

// RolledBack returns the content of im as the successor of newer, so that no later merge brings back what newer has added.
func (im *Image) RolledBack(newer *Image) *Image {
	out := *im
	out.Undated, out.Seen = false, im.Seen.Join(newer.Seen)
	for log := range out.Seen {
		out.Seen[log] = 1 << 62 // another node may have a later copy
	}
	out.Undone = out.Seen
	return &out
}
