package lobby

import (
	"slices"
	"strings"

	"rotunda"
)

// TextIndex holds the searchable text of archived rooms, in about 200 bytes each. It finds the few rooms whose rows a search has to read.
// The zero value is empty. It is not safe for concurrent use.
type TextIndex struct {
	rooms  []indexedRoom
	sorted int // the number of rooms at the start that are in the order of the list of ended rooms
}

type indexedRoom struct {
	key       SortKey
	signature signature
	words     string
	prefixes  string // those of its list rows, each after a space
	hidden    bool   // the public cannot see it, at any time
}

// Add adds rooms that the index does not have.
func (t *TextIndex) Add(rooms []*Entry) {
	for _, e := range rooms {
		prefixes := e.listPrefixes()
		if e.ID.Fenced() {
			prefixes = append(prefixes, UserPrefix(e.Host), UserPrefix(e.Creator), UserPrefix(e.RecordingOwner), UserPrefix(e.Show))
		}
		hidden := e.Visibility != "" || !e.Replay && !e.Listed()
		t.rooms = append(t.rooms, indexedRoom{e.EndedKey(), e.signature, e.words, " " + strings.Join(prefixes, " "), hidden})
	}
}

// Remove removes rooms.
func (t *TextIndex) Remove(ids map[rotunda.RoomID]bool) {
	if len(ids) > 0 {
		t.sort()
		t.rooms = slices.DeleteFunc(t.rooms, func(r indexedRoom) bool { return ids[r.key.ID] })
		t.sorted = len(t.rooms)
	}
}

// sort merges the rooms that were added into the sorted ones.
func (t *TextIndex) sort() {
	added := slices.Clone(t.rooms[t.sorted:])
	slices.SortFunc(added, func(a, b indexedRoom) int { return a.key.compare(b.key) })
	for old, n := t.sorted, len(added); n > 0; {
		if old > 0 && t.rooms[old-1].key.compare(added[n-1].key) > 0 {
			old--
			t.rooms[old+n] = t.rooms[old]
		} else {
			n--
			t.rooms[old+n] = added[n]
		}
	}
	t.sorted = len(t.rooms)
}

// HasText reports whether q searches for words or for a tag.
func (q Query) HasText() bool { return len(q.words) > 0 || q.tag != "" }

// Candidates returns the first n rooms after a key suffix that have a row under one of the prefixes and may match q. It omits the rooms
// that are hidden from the caller, because a cursor may reveal the ID of a candidate.
func (t *TextIndex) Candidates(q Query, prefixes []string, after string, n int) (keys []SortKey) {
	t.sort()
	rooms, words := t.rooms, q.allWords()
	if after != "" {
		i, found := slices.BinarySearchFunc(rooms, ParseSuffix(after), func(r indexedRoom, key SortKey) int { return r.key.compare(key) })
		if rooms = rooms[i:]; found {
			rooms = rooms[1:]
		}
	}
	wanted, c := map[string]bool{}, q.caller
	for _, prefix := range prefixes {
		wanted[prefix] = true
	}
	own := " " + UserPrefix(c.User)
	for i := 0; i < len(rooms) && len(keys) < n; i++ {
		r := &rooms[i]
		if q.signature&^r.signature != 0 || !containsAll(r.words, words) || !r.isUnder(wanted) {
			continue
		}
		if !r.hidden || c.Operator || c.Room == r.key.ID || c.User != "" && c.Room == "" && strings.Contains(r.prefixes, own) {
			keys = append(keys, r.key)
		}
	}
	return keys
}

func (r *indexedRoom) isUnder(prefixes map[string]bool) bool {
	for prefix := range strings.FieldsSeq(r.prefixes) {
		if prefixes[prefix] {
			return true
		}
	}
	return false
}
