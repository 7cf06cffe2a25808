package eventlog

import (
	"fmt"

	"rotunda"
)

// Finalize performs the final compaction of a finished stream. The argument parts lists all of the stream's segments,
// in order. The returned segments hold only their start and end positions and the entries for which keep returns true.
// There are several if those entries exceed KeptMax bytes. The hash chain cannot be verified across the dropped
// entries, so a store must save a checksum with each segment.
func Finalize(room rotunda.RoomID, parts []Segment, keep func(Entry) bool) (out []Segment, err error) {
	var s Segment
	bytes := 0
	for _, part := range parts {
		if part.From != s.To && part.From != s.From {
			return nil, fmt.Errorf("room %s: a segment starts at %v, expected %v: %w", room, part.From, s.To, ErrBroken)
		}
		if bytes > KeptMax {
			out, s, bytes = append(out, s), Segment{From: s.To}, 0
		}
		for _, e := range part.Kept {
			if keep(e) {
				e.Prev = Hash{} // the previous hash can no longer be verified
				s.Kept = append(s.Kept, e)
				bytes += len(e.Data)
			}
		}
		if s.To, err = part.End(room); err != nil {
			return nil, err
		}
	}
	return append(out, s), nil
}
