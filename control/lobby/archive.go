package lobby

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/room"
)

// The archive is a table that holds the summaries of older ended rooms. A room has one row under each prefix that
// applies to it, followed by its sort key, so a scan of a prefix returns rooms in the order of the list.
const (
	allPrefix    = "all/"
	replayPrefix = "replay/"
	// RestrictedPrefix has the only list row of a room that is restricted to regions, because keys are not encrypted.
	RestrictedPrefix = "restricted/"
)

// UserPrefix returns the prefix of the rooms that a user hosted or created, or whose recording they own or published.
func UserPrefix(u rotunda.UserID) string { return "user/" + string(u) + "/" }

// PublishedPrefix returns the prefix of the public replays of a user.
func PublishedPrefix(u rotunda.UserID) string { return "published/" + string(u) + "/" }

func externalPrefix(id string) string {
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("external/%x/", sum[:16])
}

// Suffix returns the part of an archive key that follows the prefix. Suffixes sort like their keys.
func (p SortKey) Suffix() string { return fmt.Sprintf("%016x/%s", uint64(p.Rank)^1<<63, p.ID) }

// ParseSuffix is the inverse of Suffix.
func ParseSuffix(suffix string) SortKey {
	digits, id, _ := strings.Cut(suffix, "/")
	rank, _ := strconv.ParseUint(digits, 16, 64) // a damaged key sorts first
	return SortKey{int64(rank ^ 1<<63), rotunda.RoomID(id)}
}

// EndedKey returns the sort key of an ended room, in the list of ended rooms and in the list of all rooms.
func (e *Entry) EndedKey() SortKey { return e.sortKey(room.Ended) }

// ArchiveKeys returns the keys of an ended room's list rows.
func (e *Entry) ArchiveKeys() []string {
	keys := e.listPrefixes()
	for i := range keys {
		keys[i] += e.EndedKey().Suffix()
	}
	return keys
}

// listPrefixes returns the prefixes of an ended room's list rows.
func (e *Entry) listPrefixes() []string {
	keys := []string{RestrictedPrefix}
	if !e.ID.Fenced() {
		keys = []string{allPrefix}
		for _, u := range []rotunda.UserID{e.Host, e.Creator, e.Publisher, e.RecordingOwner, e.Show} {
			if u != "" && !slices.Contains(keys, UserPrefix(u)) {
				keys = append(keys, UserPrefix(u))
			}
		}
		if e.Replay {
			keys = append(keys, replayPrefix, PublishedPrefix(cmp.Or(e.Publisher, e.Host)))
		}
		if e.External != "" {
			keys = append(keys, externalPrefix(e.External))
		}
	}
	return keys
}

// ArchivePrefixes returns prefixes that together have every archived room that matches q.
func (q Query) ArchivePrefixes() []string {
	prefixes := []string{RestrictedPrefix}
	switch f := q.filter; {
	case q.external != "":
		return append(prefixes, externalPrefix(q.external))
	case f.Mine:
		for _, u := range q.Users() {
			prefixes = append(prefixes, UserPrefix(u))
		}
		return prefixes
	case len(f.Hosts) > 0:
		for _, host := range slices.Compact(slices.Sorted(slices.Values(f.Hosts))) {
			if host.Valid() == nil {
				prefixes = append(prefixes, UserPrefix(host))
			}
		}
		return prefixes
	case f.Replay != nil && *f.Replay:
		return append(prefixes, replayPrefix)
	}
	return append(prefixes, allPrefix)
}

// Request selects one page of a list.
type Request struct {
	Query  Query
	Phase  room.Phase // empty for all rooms
	Agenda bool       // see Index.Agenda
	After  *SortKey   // nil for the first page
	Limit  int
}

// Page is one page of a list.
type Page struct {
	Rooms []*Entry
	Total int      // the number of matches on all pages
	Next  *SortKey // nil on the last page
	// Incomplete means that Total omits archived rooms, because they are too many to count or cannot be read. In the
	// latter case Rooms omits them too.
	Incomplete bool
}

// Page returns the requested page of the index.
func (s *Index) Page(r Request) (p Page) {
	if r.Agenda {
		s = s.Agenda(r.Query)
	}
	p.Rooms, p.Total, p.Next = s.List(r.Query, r.After, r.Limit)
	return p
}

// Has reports whether the index has an ended room, possibly in another version.
func (s *Index) Has(e *Entry) bool {
	_, found := s.find(e.EndedKey())
	return found
}

// Matches reports whether a room belongs to the list.
func (r Request) Matches(e *Entry) bool {
	return r.Query.matches(e) && (!r.Agenda || r.Query.inAgenda(e))
}

// endedOffset returns the difference between the rank of an ended room in the list and in the archive.
func (r Request) endedOffset() int64 {
	if r.Agenda {
		return 2 * agendaSpan
	}
	return 0
}

// ArchiveCursor returns the key suffix after which the page begins.
func (r Request) ArchiveCursor() string {
	if r.After == nil {
		return ""
	}
	return SortKey{r.After.Rank - r.endedOffset(), r.After.ID}.Suffix()
}

// Merge adds the archived matches after the request's cursor to a page of the index. If the archive has not been read to
// its end, horizon is the EndedKey up to which archived is complete. The page then ends there, even if it is short.
func (r Request) Merge(p Page, archived []*Entry, horizon *SortKey) Page {
	order := r.Phase
	if r.Agenda {
		order = agenda
	}
	if horizon != nil {
		if h := (SortKey{horizon.Rank + r.endedOffset(), horizon.ID}); p.Next == nil || h.compare(*p.Next) < 0 {
			p.Next = &h
		}
	}
	rooms := slices.DeleteFunc(slices.Concat(p.Rooms, archived), func(e *Entry) bool {
		return p.Next != nil && e.sortKey(order).compare(*p.Next) > 0
	})
	slices.SortFunc(rooms, func(a, b *Entry) int { return a.sortKey(order).compare(b.sortKey(order)) })
	p.Rooms = slices.CompactFunc(rooms, func(a, b *Entry) bool { return a.ID == b.ID })
	if len(p.Rooms) > r.Limit {
		p.Rooms, p.Next = p.Rooms[:r.Limit], new(p.Rooms[r.Limit-1].sortKey(order))
	}
	return p
}

// Shared returns the request as an anonymous caller would send it, so that callers can share a count of its matches. own is
// the prefix of the further rooms that the caller may see. If the result depends on the caller in another way, Shared
// returns r and no prefix.
func (r Request) Shared() (shared Request, own string) {
	if c := r.Query.caller; c.User != "" && c.Room == "" && !c.Operator && !r.Query.filter.Mine && !r.Query.byBackend() {
		r.Query.caller, own = Caller{}, UserPrefix(c.User)
	}
	return r, own
}

// Selection identifies the archived rooms that the request matches, apart from those that expire over time.
func (r Request) Selection() [sha256.Size]byte {
	q, replay := r.Query, ""
	if q.filter.Replay != nil {
		replay = fmt.Sprint(*q.filter.Replay)
	}
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %v %v %#v", q.tag, q.words, q.external, replay, q.filter.Hosts, q.filter.Mine, r.Agenda, q.caller))
}
