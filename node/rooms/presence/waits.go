package presence

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// WaitsKind is the first byte of encoded Waits. Queries and answers have the same format. The kind is followed by any number of entries:
//
//	bytes   field
//	8       the LineID, big-endian
//	varint  waits that have begun
//	varint  listeners who have given up
//	varint  the longest wait, in seconds
const WaitsKind = 5

// LinesMax is the number of entries that Waits keeps. Beyond it, those with the fewest waits are dropped.
const LinesMax = 4096

// LineID identifies one node's counters for a room. A node picks a random one whenever it starts counting from zero.
type LineID uint64

// Line holds the counters of one node's waiting line. Only that node changes them, and they only grow.
type Line struct {
	Began, Left, LongestSeconds int
}

// Waits is a grow-only counter of the waits for a room. Merging is idempotent, so no wait counts twice, and the counts of a
// node that has stopped are kept. Waits is immutable, and the zero value is empty.
type Waits map[LineID]Line

// Merge returns the larger of each counter.
func (w Waits) Merge(other Waits) Waits {
	all := make(Waits, len(w))
	maps.Copy(all, w)
	for id, l := range other {
		all.raise(id, l)
	}
	if len(all) > LinesMax {
		for _, id := range all.largestFirst()[LinesMax:] {
			delete(all, id)
		}
	}
	return all
}

func (w Waits) raise(id LineID, l Line) {
	known := w[id]
	w[id] = Line{max(known.Began, l.Began), max(known.Left, l.Left), max(known.LongestSeconds, l.LongestSeconds)}
}

// Total sums the lines.
func (w Waits) Total() (sum Line) {
	for _, l := range w {
		sum = Line{add(sum.Began, l.Began), add(sum.Left, l.Left), max(sum.LongestSeconds, l.LongestSeconds)}
	}
	return sum
}

func (w Waits) largestFirst() []LineID {
	return slices.SortedFunc(maps.Keys(w), func(a, b LineID) int { return cmp.Or(cmp.Compare(w[b].Began, w[a].Began), cmp.Compare(a, b)) })
}

// Encode returns as many entries as fit in sizeMax bytes, those with the most waits first.
func (w Waits) Encode(sizeMax int) []byte {
	b := []byte{WaitsKind}
	for _, id := range w.largestFirst() {
		with := binary.BigEndian.AppendUint64(b, uint64(id))
		for _, n := range []int{w[id].Began, w[id].Left, w[id].LongestSeconds} {
			with = binary.AppendUvarint(with, uint64(add(n, 0)))
		}
		if len(with) > sizeMax {
			break
		}
		b = with
	}
	return b
}

// DecodeWaits parses the output of Waits.Encode.
func DecodeWaits(b []byte) (Waits, error) {
	p, w := parser{b: b}, Waits{}
	if p.number(255) != WaitsKind {
		p.fail()
	}
	for len(p.b) > 8 {
		id := LineID(binary.BigEndian.Uint64(p.b))
		p.b = p.b[8:]
		w.raise(id, Line{p.count(0), p.count(0), p.count(0)})
	}
	if p.bad || len(p.b) > 0 {
		return nil, fmt.Errorf("%w: invalid waits", ErrMalformed)
	}
	return w, nil
}

// JoinWaits merges encoded Waits into at most sizeMax bytes. It skips empty parts. ok is false if a part is malformed.
func JoinWaits(parts [][]byte, sizeMax int) (answer []byte, ok bool) {
	var all Waits
	ok = true
	for _, part := range parts {
		if len(part) > 0 {
			w, err := DecodeWaits(part)
			all, ok = all.Merge(w), ok && err == nil
		}
	}
	return all.Encode(sizeMax), ok
}
