package access

import (
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
)

// ErrLeftTeam ends a feed that shows a room as its show's team sees it.
var ErrLeftTeam = fmt.Errorf("you are no longer on the team of this room's show: %w", room.ErrForbidden)

// WithTeam returns the claims that count in a room. It sets Show for a member of the team of the room's show. For a former member who
// still has their role, which is permanent in an ended room, it limits the token to listening.
func (r *Registry) WithTeam(c token.Claims, s *room.State) token.Claims {
	if c.Show = ""; s.Show == "" || c.For(s.ID) != nil {
		return c
	}
	switch m := r.people.Member(s.Show, c.User); {
	case m.Role != "" && (c.Role == rotunda.NoRole || c.Role == rotunda.Host):
		c.Show = s.Show
	case s.SeatedBefore(c.User, m.Left()):
		c.Role = rotunda.Listener
	}
	return c
}

// OnTeam reports whether u is on the team of the room's show.
func (r *Registry) OnTeam(s *room.State, u rotunda.UserID) bool {
	return s.Show != "" && r.people.ActsFor(u, s.Show, people.TeamHost)
}

// LeftTeam returns when u left the team of the room's show, or zero.
func (r *Registry) LeftTeam(s *room.State, u rotunda.UserID) time.Time {
	if s.Show == "" {
		return time.Time{}
	}
	return r.people.Member(s.Show, u).Left()
}

// lapsedWithTeam reports whether the links and invitations that u has issued have ended because u has left the team.
func (r *Registry) lapsedWithTeam(s *room.State, u rotunda.UserID) bool {
	left := r.LeftTeam(s, u)
	return !left.IsZero() && (!s.Moderates(u) || s.SeatedBefore(u, left))
}

// Rights returns the holder of a token as an actor, only for checks of ownership.
func Rights(c token.Claims) room.Actor { return room.Actor{User: c.User, Role: c.Role, Show: c.Show} }
