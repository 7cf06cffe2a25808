// Package lobby decides which rooms a list shows, and in which order.
//
// The invariant: whoever goes through a list page by page meets every room once that is in it from the first page to the last, however
// many come and go meanwhile. A place in a list says what the order goes by, not how many rooms were before it.
//
// All functions are pure. An Entry is never changed, so it may be read by anybody; a Shelf has one owner.
package lobby

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

// Entry is a room as lists have it.
type Entry struct {
	room.Summary

	start    int64  // when it began or, before that, was made, in Unix milliseconds
	language string // without script and region: "pt" of pt-BR; empty: the room does not say
	words    string // title, host and topics, as searches compare them
}

// NewEntry makes the entry of a room. before is the one that it replaces, nil for none, and saves work where little has changed.
func NewEntry(s room.Summary, before *Entry) *Entry {
	e := &Entry{Summary: s, start: startOf(&s).UnixMilli(), language: primary(s.Language)}
	if before != nil && before.Title == s.Title && before.HostName == s.HostName && slices.Equal(before.Tags, s.Tags) {
		e.words = before.words
	} else {
		e.words = sanitize.Fold(strings.Join(append([]string{s.Title, s.HostName}, s.Tags...), "\n"))
	}
	return e
}

func startOf(s *room.Summary) time.Time {
	if s.StartedAt != nil {
		return *s.StartedAt
	}
	return s.CreatedAt
}

// primary is the language of a language tag (RFC 5646 §2.2.1).
func primary(tag string) string {
	tag, _, _ = strings.Cut(strings.ToLower(strings.TrimSpace(tag)), "-")
	return tag
}

// Place is where a room stands in a list's own order.
type Place struct {
	Rank int64
	ID   rotunda.RoomID
}

func (p Place) compare(o Place) int {
	return cmp.Or(cmp.Compare(p.Rank, o.Rank), cmp.Compare(p.ID, o.ID))
}

// place is that of a room in the list of a phase, "" for that of all rooms: of scheduled rooms the soonest is first, else the newest.
func (e *Entry) place(list room.Phase) Place {
	if list == room.Scheduled && e.StartsAt != nil {
		return Place{e.StartsAt.UnixMilli(), e.ID}
	}
	return Place{-e.start, e.ID}
}

// Query chooses rooms of a list. The zero value takes all listed ones.
type Query struct {
	tag      string
	words    []string
	external string
	reader   Caller
}

// Caller is who asks for a list. Rooms that are not listed appear only for their host and creator, for tokens that name them, and for operators.
type Caller struct {
	User     rotunda.UserID // empty: a stranger
	Room     rotunda.RoomID // the only room that the token is good for; empty: any
	Operator bool
}

func (c Caller) sees(e *Entry) bool {
	return e.Listed() || c.Operator || c.Room == e.ID || c.Room == "" && c.User != "" && (c.User == e.Host || c.User == e.Creator)
}

// For returns the query as a caller asks it.
func (q Query) For(c Caller) Query {
	q.reader = c
	return q
}

// NewQuery takes the rooms that have the tag, as room.Tag writes it, and every word of the search in their title, their topics or their
// host's name, and that a back end has given the id. Each may be empty.
func NewQuery(tag, search, external string) Query {
	return Query{tag, strings.Fields(sanitize.Fold(search)), strings.TrimSpace(external), Caller{}}
}

func (q Query) all() bool { return q.tag == "" && len(q.words) == 0 && q.external == "" }

func (q Query) takes(e *Entry) bool {
	if !q.reader.sees(e) || q.tag != "" && !slices.Contains(e.Tags, q.tag) || q.external != "" && q.external != e.External {
		return false
	}
	return !slices.ContainsFunc(q.words, func(word string) bool { return !strings.Contains(e.words, word) })
}

// List is one page of a shelf in its own order: up to limit rooms after a place, nil for the first page. total is how many rooms the
// query takes in all pages, and next where the page after this one begins, nil on the last.
func (s *Shelf) List(q Query, after *Place, limit int) (rooms []*Entry, total int, next *Place) {
	entries := s.Entries()
	from := 0
	if after != nil {
		i, found := s.find(*after)
		if from = i; found {
			from++
		}
	}
	if q.all() && s.unlisted == 0 {
		total = len(entries)
		rooms = entries[from:min(from+limit, len(entries))]
		if from+limit < len(entries) {
			p := rooms[limit-1].place(s.phase)
			next = &p
		}
		return rooms, total, next
	}
	for i, e := range entries {
		if !q.takes(e) {
			continue
		}
		total++
		switch {
		case i < from:
		case len(rooms) < limit:
			rooms = append(rooms, e)
		case next == nil:
			p := rooms[limit-1].place(s.phase)
			next = &p
		}
	}
	return rooms, total, next
}
