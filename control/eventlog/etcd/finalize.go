package etcd

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// finalFormat is the format byte of the segments that a finished room's final compaction writes.
const finalFormat = 2

// finalSegmentMax is the maximum decompressed size of a segment in finalFormat, in bytes.
const finalSegmentMax = 4 << 20

// Finalize implements eventlog.Log.
func (l *Log) Finalize(ctx context.Context, room rotunda.RoomID, end eventlog.Position, keep func(eventlog.Entry) bool) error {
	snapshots, err := l.Snapshots(ctx, room)
	if err != nil {
		return err
	}
	conflict := fmt.Errorf("room %s: the stream does not end at %v with a snapshot: %w", room, end, eventlog.ErrConflict)
	if len(snapshots) == 0 || snapshots[0].At != end || !snapshots[0].Valid(room) {
		return conflict
	}
	for {
		rows, _, err := l.look(ctx, span{from: headKey(room)}, span{from: baseKey(room)})
		if err != nil {
			return fmt.Errorf("room %s: %w", room, err)
		}
		head, base, err := ends(room, rows[0], rows[1])
		switch {
		case err != nil:
			return err
		case head != end:
			return conflict
		case base == end:
			return l.finalize(ctx, room, end, keep)
		}
		if err := l.compactEntries(ctx, room, base, end, keep); err != nil {
			return err
		}
	}
}

// finalize rewrites the segments of a fully compacted stream in finalFormat and deletes its older snapshots.
func (l *Log) finalize(ctx context.Context, room rotunda.RoomID, end eventlog.Position, keep func(eventlog.Entry) bool) error {
	var parts []eventlog.Segment
	for from := uint64(0); from < end.Seq; from = parts[len(parts)-1].From.Seq + uint64(parts[len(parts)-1].Len()) {
		more, err := l.Segments(ctx, room, from)
		if err != nil {
			return err
		}
		if len(more) == 0 {
			return broken(room, "no segment found after entry %d", from)
		}
		parts = append(parts, more...)
	}
	segments, err := eventlog.Finalize(room, parts, keep)
	if err != nil || len(segments) == len(parts) && !omitsData(segments, parts) {
		return err
	}
	same := []clientv3.Cmp{
		clientv3.Compare(clientv3.Value(headKey(room)), "=", string(appendPosition(nil, end))),
		clientv3.Compare(clientv3.Value(baseKey(room)), "=", string(appendPosition(nil, end))),
	}
	then := []clientv3.Op{clientv3.OpDelete(snapshotPrefix(room), clientv3.WithRange(snapshotKey(room, end.Seq)))}
	for i, s := range segments {
		value, err := encodeFinalSegment(s)
		if err != nil {
			return fmt.Errorf("room %s: %w", room, err)
		}
		key, next := segmentKey(room, s.From.Seq), clientv3.GetPrefixRangeEnd(segmentPrefix(room))
		if i+1 < len(segments) {
			next = segmentKey(room, segments[i+1].From.Seq)
		}
		then = append(then, clientv3.OpPut(key, string(value)), clientv3.OpDelete(key+"\x00", clientv3.WithRange(next)))
	}
	if err := l.reachable(ctx); err != nil {
		return fmt.Errorf("room %s: %w", room, err)
	}
	if _, err := l.client().Txn(clientv3.WithRequireLeader(ctx)).If(same...).Then(then...).Commit(); err != nil {
		return fmt.Errorf("room %s: final compaction: %w", room, appendError(err))
	}
	return nil
}

// omitsData reports whether segments omit any digests or entries that before contains.
func omitsData(segments, before []eventlog.Segment) bool {
	for i := range segments {
		if len(before[i].Digests) > 0 || len(before[i].Kept) > len(segments[i].Kept) {
			return true
		}
	}
	return false
}

func encodeFinalSegment(s eventlog.Segment) ([]byte, error) {
	var items []byte
	text := func(b []byte) {
		items = binary.AppendUvarint(items, uint64(len(b)))
		items = append(items, b...)
	}
	at := s.From.Seq
	for _, e := range s.Kept {
		items = binary.AppendUvarint(items, e.Seq-at)
		text([]byte(e.ID))
		text(e.Data)
		at = e.Seq
	}
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	if err == nil {
		_, err = w.Write(items)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, err
	}
	b := appendPosition(appendPosition([]byte{finalFormat}, s.From), s.To)
	sum := sha256.Sum256(append(bytes.Clone(b), packed.Bytes()...))
	return append(append(b, sum[:]...), packed.Bytes()...), nil
}

// decodeFinalSegment decodes a segment of a finished room.
func decodeFinalSegment(b []byte) (s eventlog.Segment, err error) {
	const fixed = 1 + 2*positionSize
	if len(b) < fixed+hashSize {
		return s, errFormat
	}
	if sum := sha256.Sum256(append(bytes.Clone(b[:fixed]), b[fixed+hashSize:]...)); !bytes.Equal(sum[:], b[fixed:fixed+hashSize]) {
		return s, fmt.Errorf("%w: checksum mismatch", errFormat)
	}
	s.From, _, _ = cutPosition(b[1:])
	s.To, _, _ = cutPosition(b[1+positionSize:])
	items, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(b[fixed+hashSize:])), finalSegmentMax+1))
	if err != nil || len(items) > finalSegmentMax || s.To.Seq <= s.From.Seq {
		return s, errFormat
	}
	number := func() uint64 {
		n, size := binary.Uvarint(items)
		if size <= 0 {
			err = errFormat
			return 0
		}
		items = items[size:]
		return n
	}
	text := func() []byte {
		n := number()
		if n > uint64(len(items)) {
			err = errFormat
			return nil
		}
		field := items[:n]
		items = items[n:]
		return field
	}
	for at := s.From.Seq; len(items) > 0 && err == nil; {
		at += number()
		id := text()
		s.Kept = append(s.Kept, eventlog.Entry{Seq: at, ID: string(id), Data: text()})
	}
	return s, err
}
