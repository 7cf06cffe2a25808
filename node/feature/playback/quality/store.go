package quality

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
)

const (
	// Keep is how long a node keeps a session after its last report.
	Keep = 24 * time.Hour
	// SessionsMax is how many sessions a node keeps. Each needs at most 2 kB.
	SessionsMax = 20_000
	// addressMax is how many of its sessions an address may keep when the store is full.
	addressMax = SessionsMax / 20
)

// Entry is a stored session.
type Entry struct {
	Visit
	Clock   Clock
	Listens bool           // an earlier report came from a listener of this node
	User    rotunda.UserID // for erasure; empty if the listener is anonymous
	Session string         // the WHEP session that authorized the last anonymous report
	Address uint64         // a hash of the address that created the entry
}

// Store holds the sessions of the last day by their codes. The zero value is empty.
type Store struct {
	entries map[string]*Entry
}

// Get returns the session with a code, or nil.
func (s *Store) Get(code string) *Entry { return s.entries[code] }

// Put adds a session. A full store first drops a tenth of its sessions: those of addresses that have more than their share, then good ones,
// and among equals the oldest.
func (s *Store) Put(code string, e *Entry) {
	if s.entries == nil {
		s.entries = map[string]*Entry{}
	}
	if len(s.entries) >= SessionsMax {
		s.evict()
	}
	s.entries[code] = e
}

func (s *Store) evict() {
	type candidate struct {
		code  string
		worth int
		until time.Time
	}
	held := map[uint64]int{}
	for _, e := range s.entries {
		held[e.Address]++
	}
	all := make([]candidate, 0, len(s.entries))
	for code, e := range s.entries {
		c := candidate{code, min(1, len(e.Problems)), e.Stay.Until}
		if held[e.Address] <= addressMax {
			c.worth += 2
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.worth, b.worth), a.until.Compare(b.until), cmp.Compare(a.code, b.code))
	})
	for _, c := range all[:SessionsMax/10] {
		delete(s.entries, c.code)
	}
}

// Delete drops the sessions that match.
func (s *Store) Delete(matches func(*Entry) bool) {
	maps.DeleteFunc(s.entries, func(_ string, e *Entry) bool { return matches(e) })
}
