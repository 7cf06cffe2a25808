package egress

import (
	"encoding/binary"
	"time"
)

// The kinds of record that have no payload. They take the place of the level.
const (
	// RecordCurrent says that the stream has every packet up to the record's time.
	RecordCurrent = 254
	// RecordEnded says that the room has ended, and that no packet follows.
	RecordEnded = 255
)

// RecordHeaderSize is the length of a record without its payload.
const RecordHeaderSize = 15

// AppendRecord appends a record of the catch-up stream to dst: the time in milliseconds since 1970 (8 bytes), the RTP timestamp (4),
// the level in -dBov (1), the payload's length (2) and the payload. Numbers are big-endian.
func AppendRecord(dst []byte, at time.Time, timestamp uint32, level uint8, payload []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(at.UnixMilli()))
	dst = append(binary.BigEndian.AppendUint32(dst, timestamp), level)
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(payload))), payload...)
}

// Cursor reads each packet of a Ring once, in order of arrival, while the ring grows.
type Cursor struct {
	Since time.Time // packets that arrived earlier are skipped
	// Correct, if not nil, converts a time of arrival to the time of its record.
	Correct func(time.Time) time.Time

	piece uint64
	entry int
}

// Append appends the records of at most one second of packets to dst. It reports whether the cursor has reached the end of the ring.
func (c *Cursor) Append(dst []byte, r *Ring) (_ []byte, current bool) {
	if oldest := r.next - min(r.next, uint64(piecesMax)); c.piece < oldest || c.piece >= r.next { // overwritten, or the ring was released
		c.piece, c.entry = oldest, 0
	}
	for start := len(dst); c.piece < r.next; c.piece, c.entry = c.piece+1, 0 {
		if len(dst) > start {
			return dst, false
		}
		q := r.piece(c.piece)
		for ; c.entry < len(q.entries); c.entry++ {
			if e := &q.entries[c.entry]; e.length > 0 && !q.arrival(e).Before(c.Since) {
				dst = AppendRecord(dst, c.recordTime(q.arrival(e)), e.timestamp, e.level, e.payload(q.bytes))
			}
		}
		if q == &r.open {
			break
		}
	}
	return dst, true
}

func (c *Cursor) recordTime(arrival time.Time) time.Time {
	if c.Correct == nil {
		return arrival
	}
	return c.Correct(arrival)
}
