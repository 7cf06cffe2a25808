package operator

import (
	"cmp"
	"context"

	"rotunda"
	"rotunda/control/people"
)

// userNames resolves user IDs to display names for operators. Guests have no stored profile, so it also remembers the names
// in room summaries, reports and the audit log.
type userNames struct {
	reports []people.Report
	people  *people.Store
	seen    map[rotunda.UserID]string
}

// names collects the names that this node knows, and reads the profiles of users. Rooms that are restricted to regions contribute none.
func (a *routes) names(ctx context.Context, users ...rotunda.UserID) userNames {
	_ = a.cfg.People.Load(ctx, users...) // names are optional, so an outage is not an error
	reports, _ := a.cfg.People.Reports(ctx)
	n := userNames{reports, a.cfg.People, map[rotunda.UserID]string{}}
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
	for _, r := range reports {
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
