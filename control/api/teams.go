package api

import (
	"context"
	"fmt"

	"rotunda"
	"rotunda/control/people"
)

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
