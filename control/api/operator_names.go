package api

import (
	"cmp"
	"context"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/people"
	"rotunda/control/room"
)

// rosterLookupTimeout limits the search for a reported listener's name.
const rosterLookupTimeout = time.Second

// userNames resolves user IDs to display names for operators. Guests have no stored profile, so it also remembers the names
// in room summaries, reports and the audit log.
type userNames struct {
	people *people.Store
	seen   map[rotunda.UserID]string
}

// names collects the names that this node knows. Rooms that are restricted to regions contribute none.
func (a *API) names() userNames {
	n := userNames{a.cfg.People, map[rotunda.UserID]string{}}
	add := func(u rotunda.UserID, name string) {
		if u != "" && n.seen[u] == "" {
			n.seen[u] = name
		}
	}
	if a.cfg.Audit != nil {
		for _, e := range a.cfg.Audit.Entries() {
			add(e.By, e.ByName)
			add(e.User, e.UserName)
		}
	}
	for _, r := range a.cfg.People.Reports(func(people.Report) bool { return true }) {
		add(r.User, r.Name)
		add(r.By, r.ByName)
		add(r.Host, r.HostName)
	}
	for _, s := range a.cfg.Control.Rooms() {
		if s.ID.Fenced() {
			continue
		}
		add(s.Host, s.HostName)
		for _, f := range s.Faces {
			add(f.User, f.Name)
		}
	}
	return n
}

// of returns a user's name, or "" if it is unknown.
func (n userNames) of(u rotunda.UserID) string {
	p, _ := n.people.Profile(u)
	return cmp.Or(p.Name, n.seen[u])
}

// nameInRoom returns the name under which a user takes part in a room, or "" if it is unknown.
func (a *API) nameInRoom(ctx context.Context, s *room.State, u rotunda.UserID) string {
	if p, _ := a.cfg.People.Profile(u); p.Name != "" || u == "" {
		return p.Name
	}
	if name := s.NameOf(u); name != "" || a.cfg.Presence == nil || s.Phase != room.Live {
		return name
	}
	ctx, cancel := context.WithTimeout(ctx, rosterLookupTimeout)
	defer cancel()
	listeners, _ := a.cfg.Presence.Roster(ctx, s.ID, RosterQuery{After: previousID(u), Limit: 1}) // after an error, the report has no name
	if len(listeners.People) == 0 || listeners.People[0].User != u {
		return ""
	}
	return listeners.People[0].Name
}

// previousID returns the valid user ID that sorts immediately before u, or "" if there is none.
func previousID(u rotunda.UserID) rotunda.UserID {
	const alphabet, longest = "-.0123456789:ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz", 64
	prefix, i := u[:len(u)-1], strings.IndexByte(alphabet, u[len(u)-1])
	if i <= 0 {
		return prefix
	}
	return prefix + rotunda.UserID(alphabet[i-1:i]+strings.Repeat("z", max(0, longest-len(u))))
}
