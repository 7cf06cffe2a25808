package presence

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"rotunda"
)

// ListenerCounts maps rooms to their approximate listener counts. Its wire format is:
//
//	octets  field
//	1       format: 1
//	varint  when it was sent, in Unix milliseconds
//	rest    each room: id (text), listeners (varint), in the order of their ids
type ListenerCounts map[rotunda.RoomID]int

// listenerCountsFormat is the version of the wire format.
const listenerCountsFormat = 1

// RoundCount rounds a listener count down to two significant digits, so that a large room does not need a new report
// whenever a listener joins or leaves.
func RoundCount(n int) int {
	unit := 1
	for n/unit >= 100 {
		unit *= 10
	}
	return n - n%unit
}

// Encode splits the counts into messages of at most sizeMax bytes. sizeMax must be at least 100.
func (t ListenerCounts) Encode(sentMs int64, sizeMax int) [][]byte {
	var all [][]byte
	var b []byte
	for _, id := range slices.Sorted(maps.Keys(t)) {
		one := binary.AppendUvarint(appendText(nil, string(id)), uint64(add(t[id], 0)))
		if b == nil || len(b)+len(one) > sizeMax {
			all = append(all, b)
			b = binary.AppendUvarint([]byte{listenerCountsFormat}, uint64(max(0, sentMs)))
		}
		b = append(b, one...)
		all[len(all)-1] = b
	}
	return all
}

// DecodeListenerCounts decodes one message produced by Encode.
func DecodeListenerCounts(b []byte) (ListenerCounts, error) {
	if len(b) == 0 || b[0] != listenerCountsFormat {
		return nil, fmt.Errorf("%w: unknown format", ErrMalformed)
	}
	if _, n := binary.Uvarint(b[1:]); n <= 0 {
		return nil, fmt.Errorf("%w: invalid time", ErrMalformed)
	} else {
		b = b[1+n:]
	}
	t, p := ListenerCounts{}, parser{b: b}
	for len(p.b) > 0 {
		id := rotunda.RoomID(p.text(textMax))
		n := p.count(0)
		if p.bad || id.Valid() != nil {
			return nil, fmt.Errorf("%w: invalid room entry", ErrMalformed)
		}
		t[id] = n
	}
	return t, nil
}
