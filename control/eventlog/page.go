package eventlog

import (
	"fmt"

	"rotunda"
)

// Page returns up to limit entries after a position. slots are the stored records, starting with the position's own.
// The position lies between base, the end of the compacted part, and end. The error wraps ErrBroken if the records
// contradict the position or each other.
func Page(room rotunda.RoomID, after Position, limit int, base, end Position, slots []Slot) ([]Entry, error) {
	broken := func(format string, args ...any) ([]Entry, error) {
		return nil, fmt.Errorf("room %s: %s: %w", room, fmt.Sprintf(format, args...), ErrBroken)
	}
	if after.Seq == base.Seq && after != base {
		return broken("entry %d does not match its hash", after.Seq)
	}
	if after.Seq > base.Seq && len(slots) == 0 {
		return broken("entry %d is missing", after.Seq)
	}
	var entries []Entry
	at := after
	for _, s := range slots {
		if s.Seq == 0 || s.Unreadable {
			return broken("key %.100q is not in a format that this version supports", s.Key)
		}
		if s.Seq == after.Seq {
			if s.Entry.Hash(room) != after.Hash {
				return broken("entry %d does not match its hash", s.Seq)
			}
			continue
		}
		next, err := at.Next(room, s.Entry)
		if err != nil {
			return nil, err
		}
		if len(entries) == limit {
			break // the last entry of the page is the one that this one follows
		}
		at, entries = next, append(entries, s.Entry)
	}
	if at.Seq > end.Seq || at.Seq == end.Seq && at != end || len(entries) < limit && at != end {
		return broken("the entries end at %v, but the head is %v", at, end)
	}
	return entries, nil
}
