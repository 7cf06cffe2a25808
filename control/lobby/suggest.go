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
	// establishedAt is the listener count at which a room stops being new and is ranked by its audience.
	establishedAt = 2
	// newEvery is the spacing of new rooms among the suggestions: every fourth suggestion is a new room.
	newEvery = 4
)

// Reader describes the user who requests suggestions. It also fixes the time and the listener counts, so that all pages
// use the same ranking.
type Reader struct {
	Languages []string               // browser language tags; empty means no preference
	At        time.Time              // time of the first page; unchanged on later pages
	Listeners map[rotunda.RoomID]int // listener counts at the time At
}

// Rank is a room's sort key among suggestions: by language match, then by listener count, then newest first.
type Rank struct {
	LanguageMatch int            `json:"s"` // language match: 2 if it is one of the user's, 1 if unspecified, 0 otherwise
	Listeners     int            `json:"l"` // always 0 among the new rooms
	Start         int64          `json:"t"`
	ID            rotunda.RoomID `json:"i"`
}

func (m Rank) compare(o Rank) int {
	return cmp.Or(cmp.Compare(o.LanguageMatch, m.LanguageMatch), cmp.Compare(o.Listeners, m.Listeners), cmp.Compare(o.Start, m.Start), cmp.Compare(m.ID, o.ID))
}

// Seen is the cursor for suggestions. It holds one position among established rooms and one among new rooms.
type Seen struct {
	Established *Rank `json:"f,omitempty"` // nil if no established room has been returned yet
	New         *Rank `json:"n,omitempty"`
	Since       int   `json:"c,omitempty"` // number of rooms returned since the last new room
}

// Suggest returns up to limit rooms for r, best first, with some new rooms mixed in. total is the number of matches on
// all pages. next is the cursor of the next page, or nil on the last page.
func (s *Index) Suggest(q Query, r Reader, after Seen, limit int) (rooms []*Entry, total int, next *Seen) {
	established, fresh := topRooms{max: limit + 1}, topRooms{max: limit + 1}
	languages := make([]string, len(r.Languages))
	for i, l := range r.Languages {
		languages[i] = primary(l)
	}
	newSince := r.At.Add(-newFor).UnixMilli()
	for _, e := range s.entries {
		if !q.matches(e) {
			continue
		}
		total++
		m := Rank{LanguageMatch: e.languageMatch(languages), Start: e.start, ID: e.ID}
		listeners := r.Listeners[e.ID]
		if e.start > newSince && listeners < establishedAt {
			fresh.add(e, m, after.New)
			continue
		}
		m.Listeners = listeners
		established.add(e, m, after.Established)
	}
	for len(rooms) < limit && len(established.list)+len(fresh.list) > 0 {
		from, seen := &established, &after.Established
		if after.Since++; newIsNext(established.list, fresh.list, after.Since) {
			from, seen, after.Since = &fresh, &after.New, 0
		}
		one := from.list[0]
		from.list = from.list[1:]
		rooms, *seen = append(rooms, one.e), &one.m
	}
	if len(established.list)+len(fresh.list) > 0 {
		next = &after
	}
	return rooms, total, next
}

// newIsNext reports whether the next suggestion should be a new room. That is the case if the best new room matches the
// user's language better than the best established room, or matches equally and a new room is due.
func newIsNext(established, fresh []rankedRoom, since int) bool {
	if len(established) == 0 || len(fresh) == 0 {
		return len(established) == 0
	}
	a, b := fresh[0].m.LanguageMatch, established[0].m.LanguageMatch
	return a > b || a == b && since >= newEvery
}

func (e *Entry) languageMatch(languages []string) int {
	switch {
	case len(languages) == 0 || e.language == "":
		return 1
	case slices.Contains(languages, e.language):
		return 2
	}
	return 0
}

type rankedRoom struct {
	e *Entry
	m Rank
}

// topRooms keeps only the highest-ranked rooms, so that rooms beyond the page need not be sorted.
type topRooms struct {
	max  int
	list []rankedRoom
}

// add inserts a room if it sorts after the cursor seen and ranks high enough to be kept. seen is nil on the first page.
func (b *topRooms) add(e *Entry, m Rank, seen *Rank) {
	if seen != nil && m.compare(*seen) <= 0 {
		return
	}
	if len(b.list) == b.max {
		if m.compare(b.list[b.max-1].m) >= 0 {
			return
		}
		b.list = b.list[:b.max-1]
	}
	i, _ := slices.BinarySearchFunc(b.list, m, func(one rankedRoom, m Rank) int { return one.m.compare(m) })
	b.list = slices.Insert(b.list, i, rankedRoom{e, m})
}
