package presence

import (
	"encoding/binary"
	"fmt"
	"slices"

	"rotunda"
)

// TallyKind is the first octet of an encoded Tally. Questions and answers have the same format:
//
//	octets  field
//	1       kind: TallyKind
//	1       number of hashes of users who attended, at most SketchMax
//	4 n     the hashes, big-endian, strictly ascending
//	1       number of hashes of users who reacted, at most SketchMax
//	4 n     the hashes, likewise
const TallyKind = 4

// SketchMax is the number of hashes that a Sketch keeps. Two full sketches fit in one question.
const SketchMax = 250

// Sketch counts distinct users in bounded space. It is a k-minimum-values sketch: the smallest hashes of the users' IDs,
// in ascending order. The count is exact below SketchMax, and has a standard error of 6.3% from there on.
// A Sketch is immutable, and the zero value is empty.
type Sketch []uint32

// With returns the sketch with u added. It ignores anonymous users, who have no ID.
func (s Sketch) With(u rotunda.UserID) Sketch {
	h := uint32(hash(u) >> 32)
	i, found := slices.BinarySearch(s, h)
	if u == "" || found || i == SketchMax {
		return s
	}
	return slices.Concat(s[:i], Sketch{h}, s[i:min(len(s), SketchMax-1)])
}

// MayHave reports whether u can be among the users. It is exact below SketchMax.
func (s Sketch) MayHave(u rotunda.UserID) bool {
	i, found := slices.BinarySearch(s, uint32(hash(u)>>32))
	return found || i == SketchMax
}

// Union returns the sketch of the users in s or t.
func (s Sketch) Union(t Sketch) Sketch {
	all := slices.Concat(s, t)
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), SketchMax)]
}

// Count returns the number of distinct users.
func (s Sketch) Count() int {
	if len(s) < SketchMax {
		return len(s)
	}
	return int(min(max((SketchMax-1)<<32/(uint64(s[SketchMax-1])+1), SketchMax), CountMax))
}

// Tally holds the users who have attended a room and those who have reacted in it. Merging is idempotent, so a user who
// returns, or who uses several nodes, counts once.
type Tally struct {
	Attended, Reacted Sketch
}

// Merge returns the union of two tallies.
func (t Tally) Merge(other Tally) Tally {
	return Tally{t.Attended.Union(other.Attended), t.Reacted.Union(other.Reacted)}
}

// Encode returns the tally in the format described at TallyKind.
func (t Tally) Encode() []byte { return t.Reacted.appendTo(t.Attended.appendTo([]byte{TallyKind})) }

func (s Sketch) appendTo(b []byte) []byte {
	b = append(b, byte(len(s)))
	for _, h := range s {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return b
}

// DecodeTally parses the output of Tally.Encode.
func DecodeTally(b []byte) (Tally, error) {
	p := parser{b: b}
	if p.number(255) != TallyKind {
		p.fail()
	}
	t := Tally{Attended: p.sketch(), Reacted: p.sketch()}
	if p.bad || len(p.b) > 0 {
		return Tally{}, fmt.Errorf("%w: invalid tally", ErrMalformed)
	}
	return t, nil
}

func (p *parser) sketch() Sketch {
	var s Sketch
	for i := range p.number(SketchMax) {
		if len(p.b) < 4 || i > 0 && binary.BigEndian.Uint32(p.b) <= s[i-1] {
			p.fail()
			return nil
		}
		s, p.b = append(s, binary.BigEndian.Uint32(p.b)), p.b[4:]
	}
	return s
}

// JoinTallies merges encoded tallies. It skips empty parts, which come from nodes that have nothing to report. ok is
// false if a part is malformed.
func JoinTallies(parts [][]byte) (answer []byte, ok bool) {
	var sum Tally
	ok = true
	for _, part := range parts {
		if len(part) == 0 {
			continue
		}
		t, err := DecodeTally(part)
		sum, ok = sum.Merge(t), ok && err == nil
	}
	return sum.Encode(), ok
}
