package etcd

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// repairMax limits the uncompacted entries, and the segments, that one repair compares with a copy. No room reaches
	// this limit while compaction works.
	repairMax = 20_000
	// repairOps and repairBytes limit one transaction. etcd accepts 128 operations and 1.5 MiB.
	repairOps   = 50
	repairBytes = 1 << 20
)

// Repair implements eventlog.Log.
func (l *Log) Repair(ctx context.Context, room rotunda.RoomID, from eventlog.Copy, keep func(eventlog.Entry) bool) (eventlog.Repair, error) {
	if err := room.Valid(); err != nil {
		return eventlog.Repair{}, nil // there is no such room
	}
	stored, changed, err := l.stored(ctx, room)
	if err != nil {
		return eventlog.Repair{}, err
	}
	r, err := stored.Repair(room, from, keep)
	if err != nil || len(r.Names()) == 0 {
		return r, err
	}
	if err := l.reachable(ctx); err != nil {
		return eventlog.Repair{}, fmt.Errorf("room %s: %w", room, err)
	}
	// Write head and base last, so that a failed transaction before then loses nothing.
	var all []change
	put := func(key string, value []byte) {
		all = append(all, change{key, clientv3.OpPut(key, string(value)), len(value)})
	}
	for _, s := range r.Segments {
		put(segmentKey(room, s.From.Seq), encodeSegment(s))
	}
	for _, e := range r.Put {
		put(entryKey(room, e.Seq), encodeEntry(e))
	}
	for _, s := range r.Drop {
		all = append(all, change{s.Key, clientv3.OpDelete(s.Key), 0})
	}
	if r.Base != nil {
		put(baseKey(room), appendPosition(nil, *r.Base))
	}
	if r.Head != nil {
		put(headKey(room), appendPosition(nil, *r.Head))
	}
	return r, l.change(ctx, room, all, changed)
}

// stored returns all of a room's data except its snapshots, and the modification revision of each key.
func (l *Log) stored(ctx context.Context, room rotunda.RoomID) (s eventlog.Stored, changed map[string]int64, err error) {
	rows, _, err := l.look(ctx, span{from: headKey(room)}, span{from: baseKey(room)},
		span{from: entryPrefix(room), below: end(entryPrefix(room)), limit: repairMax},
		span{from: segmentPrefix(room), below: end(segmentPrefix(room)), limit: repairMax})
	if err != nil {
		return s, nil, fmt.Errorf("room %s: %w", room, err)
	}
	if len(rows[2]) == repairMax || len(rows[3]) == repairMax {
		return s, nil, broken(room, "too large to repair: %d uncompacted entries and %d segments", len(rows[2]), len(rows[3]))
	}
	changed = map[string]int64{}
	for _, some := range rows {
		for _, r := range some {
			changed[r.key] = r.changed
		}
	}
	s.Head, s.Base = mark(rows[0]), mark(rows[1])
	s.Entries = slots(room, rows[2])
	for _, r := range rows[3] {
		f := eventlog.SegmentSlot{Key: r.key}
		seq, err := seqOf(segmentPrefix(room), r.key)
		f.Seq, f.Unreadable = seq, err != nil
		if f.Segment, err = decodeAnySegment(r.value); err != nil {
			f.Unreadable = true
		}
		s.Segments = append(s.Segments, f)
	}
	return s, changed, nil
}

// mark decodes the value of a head or base key.
func mark(rows []row) (m eventlog.Mark) {
	if len(rows) == 0 {
		return m
	}
	p, rest, err := cutPosition(rows[0].value)
	if err != nil || len(rest) > 0 {
		return eventlog.Mark{Unreadable: true}
	}
	return eventlog.Mark{Position: p}
}

// change is a pending operation on one key.
type change struct {
	key  string
	op   clientv3.Op
	size int
}

// change applies the changes in as few transactions as etcd allows. Each transaction requires its keys and the room's
// head and base to have the modification revisions in before. A key that is not in before must not exist.
func (l *Log) change(ctx context.Context, room rotunda.RoomID, all []change, before map[string]int64) error {
	for len(all) > 0 {
		keys := []string{headKey(room), baseKey(room)}
		var ops []clientv3.Op
		for size := 0; len(ops) < min(len(all), repairOps); {
			c := all[len(ops)]
			if size += c.size; size > repairBytes && len(ops) > 0 {
				break
			}
			keys, ops = append(keys, c.key), append(ops, c.op)
		}
		var same []clientv3.Cmp
		for _, key := range keys {
			same = append(same, clientv3.Compare(clientv3.ModRevision(key), "=", before[key]))
		}
		resp, err := l.client().Txn(clientv3.WithRequireLeader(ctx)).If(same...).Then(ops...).Commit()
		if err != nil {
			return fmt.Errorf("room %s: repair: %w", room, appendError(err))
		}
		if !resp.Succeeded {
			return fmt.Errorf("room %s: the stream changed during the repair: %w", room, eventlog.ErrConflict)
		}
		all = all[len(ops):]
	}
	return nil
}
