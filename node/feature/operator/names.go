package operator

import (
	"context"
	"iter"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/report"
	"rotunda/control/room"
)

// names returns the display names of users, as far as this node knows them. Guests have no stored profile, so it also uses those of eachName.
func (a *routes) names(ctx context.Context, reports []*report.Report, users ...rotunda.UserID) map[rotunda.UserID]string {
	_ = a.cfg.People.Load(ctx, users...) // names are optional, so an outage is not an error
	names, missing := map[rotunda.UserID]string{}, map[rotunda.UserID]bool{}
	for _, u := range users {
		if p, _ := a.cfg.People.Profile(u); p.Name != "" {
			names[u] = p.Name
		} else if u != "" {
			missing[u] = true
		}
	}
	if len(missing) == 0 {
		return names
	}
	for u, name := range a.eachName(reports, a.cfg.Control.Directory.RoomsWith(slices.Collect(maps.Keys(missing))...)) {
		if !missing[u] {
			continue
		}
		names[u] = name
		if delete(missing, u); len(missing) == 0 {
			break
		}
	}
	return names
}

// nameOf returns a user's name, or "" if it is unknown.
func (a *routes) nameOf(ctx context.Context, u rotunda.UserID) string {
	reports, _ := a.cfg.People.Reports.All(ctx)
	return a.names(ctx, reports, u)[u]
}

// eachName yields the names in the audit log, in reports and in rooms, unless those are restricted to regions. A user's first name is the best.
// The loop must not block.
func (a *routes) eachName(reports []*report.Report, rooms []*lobby.Entry) iter.Seq2[rotunda.UserID, string] {
	return func(yield func(rotunda.UserID, string) bool) {
		next := func(u rotunda.UserID, name string) bool { return name == "" || u == "" || yield(u, name) }
		if a.cfg.Audit != nil {
			for e := range a.cfg.Audit.All {
				if !next(e.By, e.ByName) || !next(e.User, e.UserName) {
					return
				}
			}
		}
		for _, r := range reports {
			if !next(r.User, r.Name) || !next(r.By, r.ByName) || !next(r.Host, r.HostName) || !next(r.Owner, r.OwnerName) {
				return
			}
		}
		for _, e := range rooms {
			if !e.ID.Fenced() && (!next(e.Host, e.HostName) || !next(e.RecordingOwner, e.RecordingOwnerName) ||
				slices.ContainsFunc(e.Faces, func(f room.Face) bool { return !next(f.User, f.Name) })) {
				return
			}
		}
	}
}
