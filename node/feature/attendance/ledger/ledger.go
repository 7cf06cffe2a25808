// Package ledger computes who attended a room and for how long. Each node keeps a Ledger of the users that it serves, and
// stores it as a Head and a list of pages. Merge combines the stored ledgers of all nodes.
//
// A ledger holds intervals, not sums, so time that a user spends in two tabs or on two nodes counts once. An interval
// that is still open ends at the Seen time of its ledger's Head. A ledger whose users stay therefore needs only its Head
// to be rewritten, and the intervals of a node that dies end at its last write.
//
// The package is pure. Times are Unix seconds. A Ledger is not safe for concurrent use.
package ledger

import (
	"maps"
	"slices"

	"rotunda"
)

// Limits, inclusive.
const (
	// UsersMax is the number of users in a ledger and in a report.
	UsersMax = 10_000
	// SpansMax is the number of intervals of one user in a ledger. Beyond it, the shortest gap counts as attended.
	SpansMax = 32
	// PageSize is the number of users in a page.
	PageSize = 64
)

// Span is the interval from Span[0] to Span[1].
type Span [2]int64

// Entry is one user's attendance on one node.
type Entry struct {
	User  rotunda.UserID `json:"user"`
	Name  string         `json:"name,omitempty"`
	Spans []Span         `json:"spans,omitempty"` // the closed intervals, oldest first
	Open  int64          `json:"open,omitempty"`  // the start of the open interval; 0 if the user is not connected
}

// Head describes a ledger as a whole.
type Head struct {
	Seen      int64 `json:"seen"`                // the end of all open intervals
	Connected int   `json:"connected,omitempty"` // the number of open intervals
	Truncated bool  `json:"truncated,omitempty"` // users were left out because of UsersMax
}

// Ledger is one node's record of a room. The zero value is empty.
type Ledger struct {
	head    Head
	entries []Entry
	index   map[rotunda.UserID]int // positions in entries
	dirty   map[int]bool           // pages that have changed since they were saved
}

// Observe records that exactly these users, given with their names, are connected at the time now.
func (l *Ledger) Observe(now int64, users map[rotunda.UserID]string) {
	if l.index == nil {
		l.index, l.dirty = map[rotunda.UserID]int{}, map[int]bool{}
	}
	now = max(now, l.head.Seen) // the clock may have been set back
	for u := range users {
		if _, known := l.index[u]; known {
			continue
		}
		if len(l.entries) == UsersMax {
			l.head.Truncated = true
			break
		}
		l.index[u] = len(l.entries)
		l.entries = append(l.entries, Entry{User: u})
	}
	l.head.Seen, l.head.Connected = now, 0
	for i := range l.entries {
		e := &l.entries[i]
		name, connected := users[e.User]
		if connected {
			l.head.Connected++
		}
		switch {
		case connected && e.Open == 0:
			e.Open = now
		case !connected && e.Open != 0:
			e.closeSpan(now)
		case name == "" || name == e.Name:
			continue
		}
		if name != "" {
			e.Name = name
		}
		l.dirty[i/PageSize] = true
	}
}

// closeSpan ends the open interval.
func (e *Entry) closeSpan(now int64) {
	e.Spans, e.Open = append(e.Spans, Span{e.Open, now}), 0
	if len(e.Spans) <= SpansMax {
		return
	}
	gap := func(i int) int64 { return e.Spans[i][0] - e.Spans[i-1][1] }
	shortest := 1
	for i := 2; i < len(e.Spans); i++ {
		if gap(i) < gap(shortest) {
			shortest = i
		}
	}
	e.Spans[shortest-1][1] = e.Spans[shortest][1]
	e.Spans = slices.Delete(e.Spans, shortest, shortest+1)
}

// Head returns the ledger's current head. It must be stored after the dirty pages.
func (l *Ledger) Head() Head { return l.head }

// Dirty returns the numbers of the pages that have changed since they were saved, in ascending order.
func (l *Ledger) Dirty() []int { return slices.Sorted(maps.Keys(l.dirty)) }

// Page returns the entries of page n. The result aliases the ledger and is valid until the next call of Observe.
func (l *Ledger) Page(n int) []Entry {
	return l.entries[n*PageSize : min(len(l.entries), (n+1)*PageSize)]
}

// Saved marks pages as stored.
func (l *Ledger) Saved(pages []int) {
	for _, n := range pages {
		delete(l.dirty, n)
	}
}

// Lost marks all pages as dirty, because the store no longer has them.
func (l *Ledger) Lost() {
	for n := 0; n*PageSize < len(l.entries); n++ {
		l.dirty[n] = true
	}
}
