package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
)

// assignedHostBody names the host in a request that creates a room.
type assignedHostBody struct {
	ID   rotunda.UserID `json:"id" minLength:"1" maxLength:"64" example:"u17" doc:"The host's user ID, as in the sub claim of their token."`
	Name string         `json:"name" minLength:"1" maxLength:"256" example:"Grace" doc:"The host's display name, at most 64 characters. A name in their profile takes precedence."`
}

// assignedHost checks that the holder of c may name the host b. It returns the zero value if the caller is the host.
func (a *API) assignedHost(ctx context.Context, c token.Claims, b *assignedHostBody) (room.AssignedHost, error) {
	switch {
	case b == nil || b.ID == c.User:
		return room.AssignedHost{}, nil
	case !c.AssignHost:
		return room.AssignedHost{}, fmt.Errorf("host: naming another user requires a token with the scope %s: %w", token.ScopeAssignHost, room.ErrForbidden)
	case errors.Is(a.cfg.People.Refused(token.Claims{User: b.ID}), people.ErrBanned):
		return room.AssignedHost{}, fmt.Errorf("host: %s is banned from this mesh: %w", b.ID, room.ErrConflict)
	}
	profile, _ := a.profileOf(ctx, b.ID)
	return room.AssignedHost{User: b.ID, Name: cmp.Or(profile.Name, b.Name)}, nil
}

// commandActor returns the actor that gives cmd for the holder of c. user is that holder as an ordinary user.
// forOperators is set if an operator may give the command too.
func commandActor(c token.Claims, s *room.State, user room.Actor, cmd room.Command, forOperators bool) room.Actor {
	switch {
	case c.Operator && forOperators:
		return OperatorActor()
	case !c.Manages(s.ID) || !room.Manageable(cmd):
		return user
	case !forOperators && s.HostMay(user, cmd): // a host keeps acting under their own name, even with the scope
		return user
	}
	return room.Manager()
}

// hidden reports whether the holder of c follows the room only to manage it, and is therefore not shown in it.
func hidden(c token.Claims, s *room.State) bool {
	return c.Manages(s.ID) && !s.Role(c.User).OnStage()
}

// handoffSender returns the claims with which the holder of c takes part in a handoff to another room. The other room
// must know who is asking, so a manager acts under the name of its room's host.
func (a *API) handoffSender(ctx context.Context, c token.Claims) (token.Claims, error) {
	if !c.Manage {
		return c, nil
	}
	source, err := a.cfg.Control.Get(ctx, c.Room)
	if err != nil {
		return c, otherRoomError(err)
	}
	host, _ := source.Participant(source.Host)
	return token.Claims{User: host.User, Name: host.Name}, nil
}
