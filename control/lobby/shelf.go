package lobby

import (
	"slices"

	"rotunda/control/room"
)

// Shelf keeps the rooms of one list in its order, so that nobody who asks for a page has to sort them.
type Shelf struct {
	phase    room.Phase // "": of all rooms
	entries  []*Entry
	unlisted int  // entries that strangers do not see
	lent     bool // somebody reads entries: the next change is made to a copy
}

// NewShelf makes the shelf of a phase, "" for all rooms.
func NewShelf(phase room.Phase, rooms []*Entry) *Shelf {
	s := &Shelf{phase: phase}
	for _, e := range rooms {
		if s.holds(e) {
			s.entries = append(s.entries, e)
			s.unlisted += unlisted(e)
		}
	}
	slices.SortFunc(s.entries, func(a, b *Entry) int { return a.place(phase).compare(b.place(phase)) })
	return s
}

// Lend returns a shelf as it is now, which no later change touches.
func (s *Shelf) Lend() Shelf {
	s.lent = true
	return *s
}

// Entries are the rooms in their order. They are the caller's to read, until the shelf is changed.
func (s *Shelf) Entries() []*Entry { return s.entries }

// Replace takes one room's entry for another; nil is none.
func (s *Shelf) Replace(before, after *Entry) {
	if before != nil && !s.holds(before) {
		before = nil
	}
	if after != nil && !s.holds(after) {
		after = nil
	}
	if before == nil && after == nil {
		return
	}
	s.unlisted += unlisted(after) - unlisted(before)
	if s.lent {
		s.entries, s.lent = slices.Clone(s.entries), false
	}
	if before != nil {
		i, found := s.find(before.place(s.phase))
		if found && after != nil && after.place(s.phase) == before.place(s.phase) {
			s.entries[i] = after
			return
		}
		if found {
			s.entries = slices.Delete(s.entries, i, i+1)
		}
	}
	if after != nil {
		i, _ := s.find(after.place(s.phase))
		s.entries = slices.Insert(s.entries, i, after)
	}
}

func unlisted(e *Entry) int {
	if e == nil || e.Listed() {
		return 0
	}
	return 1
}

func (s *Shelf) holds(e *Entry) bool { return s.phase == "" || e.State == s.phase }

func (s *Shelf) find(p Place) (i int, found bool) {
	return slices.BinarySearchFunc(s.entries, p, func(e *Entry, p Place) int { return e.place(s.phase).compare(p) })
}
