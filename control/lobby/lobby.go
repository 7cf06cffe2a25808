// Package lobby filters, sorts and paginates room lists.
//
// Invariant: a client that pages through a list sees each room that stays in the list exactly once, even while other
// rooms are added or removed. To achieve this, a cursor holds a sort key, not an offset.
//
// All functions are pure. An Entry is immutable and safe to share; an [Index] is not safe for concurrent use.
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

// Entry is a room in a list.
type Entry struct {
	room.Summary

	start     int64     // start time, or creation time if not started, in Unix milliseconds
	language  string    // primary language, such as "pt" for pt-BR; empty if unset
	words     string    // title, host name and tags, normalized for search
	signature signature // of words
	skeletons []string  // of the host's name, unless the room has ended
}

// NewEntry returns the entry for a room. The argument before is the room's previous entry, or nil. NewEntry reuses the
// parts of that entry that have not changed.
func NewEntry(s room.Summary, before *Entry) *Entry {
	e := &Entry{Summary: s, start: startOf(&s).UnixMilli(), language: primary(s.Language)}
	if before != nil && before.Title == s.Title && before.creditedName() == e.creditedName() && slices.Equal(before.Tags, s.Tags) {
		e.words = before.words
	} else {
		e.words = sanitize.SearchKey(strings.Join(append([]string{s.Title, e.creditedName()}, s.Tags...), "\n"))
	}
	e.signature = signatureOf(e.words)
	switch {
	case s.State == room.Ended:
	case before != nil && before.HostName == s.HostName && before.skeletons != nil:
		e.skeletons = before.skeletons
	default:
		e.skeletons = sanitize.Skeletons(s.HostName)
	}
	return e
}

func (e *Entry) creditedName() string {
	_, name := e.Credited()
	return name
}

// Mentions reports whether the room's title, host name or tags contain a sanitize.SearchKey.
func (e *Entry) Mentions(key string) bool { return strings.Contains(e.words, key) }

func startOf(s *room.Summary) time.Time {
	if s.StartedAt != nil {
		return *s.StartedAt
	}
	return s.CreatedAt
}

// primary returns the primary subtag of a language tag (RFC 5646 §2.2.1).
func primary(tag string) string {
	tag, _, _ = strings.Cut(strings.ToLower(strings.TrimSpace(tag)), "-")
	return tag
}

// SortKey is a room's sort key in a list's default order.
type SortKey struct {
	Rank int64
	ID   rotunda.RoomID
}

func (p SortKey) compare(o SortKey) int {
	return cmp.Or(cmp.Compare(p.Rank, o.Rank), cmp.Compare(p.ID, o.ID))
}

// sortKey returns the room's sort key in the list of the given phase. An empty phase means the list of all rooms. The
// list of scheduled rooms is sorted soonest first, and the other lists newest first.
func (e *Entry) sortKey(list room.Phase) SortKey {
	if list == agenda {
		return e.agendaKey()
	}
	if list == room.Scheduled && e.StartsAt != nil {
		return SortKey{e.StartsAt.UnixMilli(), e.ID}
	}
	return SortKey{-e.start, e.ID}
}

// Query selects rooms from a list. The zero value matches all publicly listed rooms.
type Query struct {
	tag       string
	words     []string
	signature signature // of the words and the tag
	external  string
	caller    Caller
	filter    Filter

	listedSince time.Time // rooms that ended earlier are no longer listed
	now         time.Time // if zero, no recording has expired
	retention   room.Retention
}

// Caller identifies the user who requests a list. Unlisted rooms appear only for their host and creator, for tokens
// that name them, for operators, and for a backend that asks for their external ID.
type Caller struct {
	User     rotunda.UserID   // empty if anonymous
	Room     rotunda.RoomID   // the room that the token is limited to, if any
	Shows    []rotunda.UserID // the shows on whose teams the user is
	Operator bool
	Backend  bool // may create rooms for other users
}

// For returns the query with c as its caller.
func (q Query) For(c Caller) Query {
	q.caller = c
	return q
}

// NewQuery returns a query for rooms that have the tag (normalized as by room.Tag) and the external ID, and whose
// title, tags or host name contain every word of search. Each argument may be empty.
func NewQuery(tag, search, external string) Query {
	q := Query{tag: tag, words: strings.Fields(sanitize.SearchKey(search)), external: strings.TrimSpace(external)}
	for _, word := range q.allWords() {
		q.signature |= signatureOf(word)
	}
	return q
}

// allWords returns words that are in the text of every match.
func (q Query) allWords() []string {
	return append(strings.Fields(sanitize.SearchKey(q.tag)), q.words...)
}

// signature is a Bloom filter of the pairs of adjacent bytes in a text. A text can contain a word only if it has all bits of the word's
// signature, so a search can skip most rooms without reading them.
type signature uint64

func signatureOf(text string) (s signature) {
	for i := 1; i < len(text); i++ {
		s |= 1 << ((uint32(text[i-1])<<8 | uint32(text[i])) * 0x9e3779b1 >> 26)
	}
	return s
}

func (q Query) all() bool {
	f := q.filter
	return q.tag == "" && len(q.words) == 0 && q.external == "" && f.Replay == nil && len(f.Hosts) == 0 && !f.Mine
}

func (q Query) matches(e *Entry) bool {
	return containsAll(e.words, q.words) && (q.tag == "" || slices.Contains(e.Tags, q.tag)) && (q.external == "" || q.external == e.External) &&
		q.visible(e) && q.passesFilter(e)
}

func containsAll(text string, words []string) bool {
	for _, word := range words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// List returns up to limit rooms in the default order, starting after the given key (nil for the first page). total is
// the number of matches on all pages. next is the cursor of the next page, or nil on the last page.
func (s *Index) List(q Query, after *SortKey, limit int) (rooms []*Entry, total int, next *SortKey) {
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
			p := rooms[limit-1].sortKey(s.phase)
			next = &p
		}
		return rooms, total, next
	}
	for i, e := range entries {
		if q.signature&^s.signatures[i] != 0 || !q.matches(e) {
			continue
		}
		total++
		switch {
		case i < from:
		case len(rooms) < limit:
			rooms = append(rooms, e)
		case next == nil:
			p := rooms[limit-1].sortKey(s.phase)
			next = &p
		}
	}
	return rooms, total, next
}
