package ledger

import (
	"cmp"
	"maps"
	"slices"

	"rotunda"
)

// Attendee is one user's attendance on all nodes.
type Attendee struct {
	User        rotunda.UserID
	Name        string // the name in the user's latest interval
	First, Last int64  // the start of the first interval and the end of the last
	Seconds     int64
}

// Merge combines the pages of any number of ledgers. Set Within before the first call of Add.
type Merge struct {
	// Within is the time during which the room was live. Intervals are clipped to it.
	Within Span

	users     map[rotunda.UserID]*Entry // Spans are sorted and do not touch
	truncated bool
}

// Add adds a page of the ledger with the given head.
func (m *Merge) Add(head Head, page []Entry) {
	if m.users == nil {
		m.users = map[rotunda.UserID]*Entry{}
	}
	m.truncated = m.truncated || head.Truncated
	for _, e := range page {
		for _, s := range e.Spans {
			m.addSpan(e, s)
		}
		if e.Open != 0 {
			m.addSpan(e, Span{e.Open, max(e.Open, head.Seen)}) // a node can die between writing a page and its head
		}
	}
}

func (m *Merge) addSpan(e Entry, s Span) {
	if s = (Span{max(s[0], m.Within[0]), min(s[1], m.Within[1])}); s[0] > s[1] {
		return
	}
	u := m.users[e.User]
	if u == nil {
		if len(m.users) == UsersMax {
			m.truncated = true
			return
		}
		u = &Entry{User: e.User}
		m.users[e.User] = u
	}
	if e.Name != "" && (u.Name == "" || s[1] >= u.Spans[len(u.Spans)-1][1]) {
		u.Name = e.Name
	}
	from, _ := slices.BinarySearchFunc(u.Spans, s[0], func(o Span, start int64) int { return cmp.Compare(o[1], start) })
	to := from
	for ; to < len(u.Spans) && u.Spans[to][0] <= s[1]; to++ {
		s = Span{min(s[0], u.Spans[to][0]), max(s[1], u.Spans[to][1])}
	}
	u.Spans = slices.Replace(u.Spans, from, to, s)
}

// Result returns the attendees, sorted by user ID, and whether any were left out because of UsersMax.
func (m *Merge) Result() (attendees []Attendee, truncated bool) {
	for _, id := range slices.Sorted(maps.Keys(m.users)) {
		u := m.users[id]
		a := Attendee{User: id, Name: u.Name, First: u.Spans[0][0], Last: u.Spans[len(u.Spans)-1][1]}
		for _, s := range u.Spans {
			a.Seconds += s[1] - s[0]
		}
		attendees = append(attendees, a)
	}
	return attendees, m.truncated
}
