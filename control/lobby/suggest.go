package lobby

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
)

const (
	// newFor is how long a room with few listeners counts as new.
	newFor = 10 * time.Minute
	// foundAt is the listener count at which a room stops being new and is ranked by its audience.
	foundAt = 2
	// newEvery is the spacing of new rooms among the suggestions: every fourth room.
	newEvery = 4
)

// Reader describes the user who gets suggestions, and the listener counts when they requested the first page.
type Reader struct {
	Languages []string               // browser language tags; empty means no preference
	At        time.Time              // time of the first page; unchanged on later pages
	Listeners map[rotunda.RoomID]int // at that time
}

// Mark is a room's sort key among suggestions: by language match, then by listener count, then newest first.
type Mark struct {
	Suits     int            `json:"s"` // 2: the reader's language; 1: unspecified; 0: another language
	Listeners int            `json:"l"` // always 0 among the new rooms
	Start     int64          `json:"t"`
	ID        rotunda.RoomID `json:"i"`
}

func (m Mark) compare(o Mark) int {
	return cmp.Or(cmp.Compare(o.Suits, m.Suits), cmp.Compare(o.Listeners, m.Listeners), cmp.Compare(o.Start, m.Start), cmp.Compare(m.ID, o.ID))
}

// Seen is the cursor for suggestions. It holds one position among established rooms and one among new rooms.
type Seen struct {
	Found *Mark `json:"f,omitempty"` // nil: none yet
	New   *Mark `json:"n,omitempty"`
	Since int   `json:"c,omitempty"` // rooms since the last new one
}

// Suggest returns up to limit rooms for r, best first, with some new rooms mixed in. total is the number of matches on
// all pages. next is the cursor of the next page, or nil on the last page.
func (s *Shelf) Suggest(q Query, r Reader, after Seen, limit int) (rooms []*Entry, total int, next *Seen) {
	found, fresh := best{max: limit + 1}, best{max: limit + 1}
	languages := make([]string, len(r.Languages))
	for i, l := range r.Languages {
		languages[i] = primary(l)
	}
	young := r.At.Add(-newFor).UnixMilli()
	for _, e := range s.entries {
		if !q.takes(e) {
			continue
		}
		total++
		m := Mark{Suits: e.suits(languages), Start: e.start, ID: e.ID}
		heard := r.Listeners[e.ID]
		if e.start > young && heard < foundAt {
			fresh.add(e, m, after.New)
			continue
		}
		m.Listeners = heard
		found.add(e, m, after.Found)
	}
	for len(rooms) < limit && len(found.list)+len(fresh.list) > 0 {
		from, seen := &found, &after.Found
		if after.Since++; newIsNext(found.list, fresh.list, after.Since) {
			from, seen, after.Since = &fresh, &after.New, 0
		}
		one := from.list[0]
		from.list = from.list[1:]
		rooms, *seen = append(rooms, one.e), &one.m
	}
	if len(found.list)+len(fresh.list) > 0 {
		next = &after
	}
	return rooms, total, next
}

// newIsNext reports whether the best new room comes next: either its language matches better than that of the next
// established room, or it matches equally and a new room is due.
func newIsNext(found, fresh []marked, since int) bool {
	if len(found) == 0 || len(fresh) == 0 {
		return len(found) == 0
	}
	a, b := fresh[0].m.Suits, found[0].m.Suits
	return a > b || a == b && since >= newEvery
}

func (e *Entry) suits(languages []string) int {
	switch {
	case len(languages) == 0 || e.language == "":
		return 1
	case slices.Contains(languages, e.language):
		return 2
	}
	return 0
}

type marked struct {
	e *Entry
	m Mark
}

// best keeps the top entries, so that rooms beyond the page need not be sorted.
type best struct {
	max  int
	list []marked
}

// add inserts a room if it sorts after seen (nil for no lower bound) and is among the top entries.
func (b *best) add(e *Entry, m Mark, seen *Mark) {
	if seen != nil && m.compare(*seen) <= 0 {
		return
	}
	if len(b.list) == b.max {
		if m.compare(b.list[b.max-1].m) >= 0 {
			return
		}
		b.list = b.list[:b.max-1]
	}
	i, _ := slices.BinarySearchFunc(b.list, m, func(one marked, m Mark) int { return one.m.compare(m) })
	b.list = slices.Insert(b.list, i, marked{e, m})
}
