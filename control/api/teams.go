package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/people"
	"rotunda/control/room"
)

// TeamMember is a member of a show's team.
type TeamMember struct {
	User   rotunda.UserID  `json:"user" example:"g_7h2k9m4p" doc:"The user ID."`
	Name   string          `json:"name,omitempty" example:"Ada" doc:"The display name, if it is known."`
	Avatar string          `json:"avatar,omitempty" format:"uri-reference" example:"/v1/avatars/9f86d081884c7d65" doc:"The user's avatar, if they have one."`
	Role   people.TeamRole `json:"role" enum:"owner,host" example:"host" doc:"A host runs and publishes the show's rooms. An owner also manages the show."`
	Since  time.Time       `json:"since" example:"2026-11-23T12:00:00Z" doc:"When the user joined the team."`
}

// TeamMembers lists the current members of a team. While the log is unavailable, it uses the cached profiles.
func (a *Router) TeamMembers(ctx context.Context, team people.Team) []TeamMember {
	users, members := team.Current(), []TeamMember{}
	_ = a.cfg.People.Load(ctx, users...)
	for _, u := range users {
		m := team.Members[u]
		p, _ := a.cfg.People.Profile(u)
		name, _ := a.cfg.People.CurrentName(ctx, u, m.Name, m.Since)
		members = append(members, TeamMember{User: u, Name: name, Avatar: avatar.Path(p.Avatar), Role: m.Role, Since: m.Since})
	}
	return members
}

// CheckTeam returns an error unless the caller is the given profile, or has at least the given role on its team. A token that is limited
// to one room, or to a role below host, does not count. The error wraps people.ErrNotOnTeam.
func (a *Router) CheckTeam(ctx context.Context, profile rotunda.UserID, least people.TeamRole) error {
	if err := CheckUnlimited(ctx); err != nil {
		return err
	}
	return a.cfg.People.Require(ctx, ClaimsOf(ctx).User, profile, least)
}

// CheckUnlimited returns an error if the caller's token is limited to one room, or to a role below host. It wraps people.ErrNotOnTeam.
func CheckUnlimited(ctx context.Context) error {
	if c := ClaimsOf(ctx); c.For("") != nil || c.Role != rotunda.NoRole && c.Role != rotunda.Host {
		return fmt.Errorf("%w: the token is limited to a room or a role", people.ErrNotOnTeam)
	}
	return nil
}

// ApplyDepartures applies the changes of a show's team to its open rooms. If that fails, RemoveBanned does it later.
func (a *Router) ApplyDepartures(ctx context.Context, show rotunda.UserID) {
	ctx, cancel := context.WithTimeout(ctx, deletionWaitMax)
	defer cancel()
	for _, e := range a.cfg.Control.Directory.RoomsWith(show) {
		if e.Show == show && e.State != room.Ended {
			_ = a.cfg.Control.ApplyDepartures(ctx, e.ID)
		}
	}
}

// applyDepartures applies the changes of the teams to this node's share of the open rooms. It loads a room only if it has changed, or if a
// team, a ban or a deletion has.
func (a *API) applyDepartures(ctx context.Context) error {
	var errs []error
	checked := map[rotunda.RoomID]departureCheck{}
	for _, phase := range []room.Phase{room.Live, room.Scheduled} {
		rooms := a.cfg.Control.Directory.List(phase)
		for _, e := range rooms.Entries() {
			if e.Show == "" || !a.cfg.Control.Maintains(e.ID) && e.Home != a.cfg.Self.ID {
				continue
			}
			now := departureCheck{e.Seq, a.cfg.People.TeamVersion(e.Show), a.cfg.People.Banned(e.Host), a.cfg.People.Deleted(e.Host)}
			if now != a.departures[e.ID] {
				if err := a.cfg.Control.ApplyDepartures(ctx, e.ID); err != nil {
					errs = append(errs, err)
					continue
				}
			}
			checked[e.ID] = now
		}
	}
	a.departures = checked
	return errors.Join(errs...)
}

// departureCheck holds the inputs with which applyDepartures last checked a room.
type departureCheck struct {
	seq         uint64
	team        time.Time
	hostBanned  bool
	hostDeleted time.Time
}
