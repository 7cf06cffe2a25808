package presence

import (
	"encoding/binary"
	"fmt"
)

// WaitsKind is the first byte of encoded Waits. Queries and answers have the same format. Nodes of 0.9.0 use the kind 5 for another one.
//
//	field   content
//	sketch  the users who have waited, as in a Tally
//	sketch  the users who have given up
//	varint  the longest wait, in seconds
const WaitsKind = 6

// Waits describes the listeners who have waited for a room. Merging is idempotent, so a user who waits again, or at several nodes, counts once.
// Waits is immutable, and the zero value is empty.
type Waits struct {
	Waited, Left   Sketch
	LongestSeconds int
}

// Merge returns the union of both.
func (w Waits) Merge(other Waits) Waits {
	return Waits{w.Waited.Union(other.Waited), w.Left.Union(other.Left), max(w.LongestSeconds, other.LongestSeconds)}
}

// Encode returns the format described at WaitsKind.
func (w Waits) Encode() []byte {
	return binary.AppendUvarint(w.Left.appendTo(w.Waited.appendTo([]byte{WaitsKind})), uint64(add(w.LongestSeconds, 0)))
}

// DecodeWaits parses the output of Waits.Encode.
func DecodeWaits(b []byte) (Waits, error) {
	p := parser{b: b}
	if p.number(255) != WaitsKind {
		p.fail()
	}
	w := Waits{p.sketch(), p.sketch(), p.count(0)}
	if p.bad || len(p.b) > 0 {
		return Waits{}, fmt.Errorf("%w: invalid waits", ErrMalformed)
	}
	return w, nil
}

// JoinWaits merges encoded Waits. It skips empty parts. ok is false if a part is malformed.
func JoinWaits(parts [][]byte) (answer []byte, ok bool) {
	var all Waits
	ok = true
	for _, part := range parts {
		if len(part) > 0 {
			w, err := DecodeWaits(part)
			all, ok = all.Merge(w), ok && err == nil
		}
	}
	return all.Encode(), ok
}
