package routes

import (
	"context"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/people"
)

type (
	// MemberCall is exported for the document, which omits unexported embedded structs.
	MemberCall struct {
		ShowCall
		User rotunda.UserID `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The member's user ID."`
	}
	teamRoleCall struct {
		MemberCall
		Body teamRoleBody
	}
	teamRoleBody struct {
		Role people.TeamRole `json:"role" enum:"owner,host" example:"owner" doc:"The new role."`
	}
	teamInvitationBody struct {
		Key     string    `json:"key" example:"K3V7Q7M2X4ABK3V7Q7M2X4ABCD" doc:"The key for joinShow. It cannot be read again."`
		Expires time.Time `json:"expires" example:"2026-11-30T12:00:00Z" doc:"When the key ends."`
	}
	joinTeamBody struct {
		Key string `json:"key" minLength:"1" maxLength:"128" example:"K3V7Q7M2X4ABK3V7Q7M2X4ABCD" doc:"The key from inviteToShow."`
	}
)

func (a *routes) registerTeams() {
	api.Register(a, showOperation("inviteToShow", http.MethodPost, showPath+"/invitation", "Create an invitation to a show's team",
		"Replaces the previous key. Any number of users can join with it for 7 days, or until a member is removed, demoted or banned. Requires an owner."),
		func(ctx context.Context, in *ShowCall) (*api.BodyOf[teamInvitationBody], error) {
			if err := a.checkShow(ctx, in.Show, people.TeamOwner); err != nil {
				return nil, err
			}
			key, expires, err := a.cfg.People.Invite(ctx, api.ClaimsOf(ctx).User, in.Show)
			return &api.BodyOf[teamInvitationBody]{Body: teamInvitationBody{key, expires}}, err
		})

	revoke := showOperation("revokeShowInvitation", http.MethodDelete, showPath+"/invitation", "Revoke the invitation to a show's team", "Requires an owner.")
	revoke.Storage = api.Personal
	api.Register(a, revoke, func(ctx context.Context, in *ShowCall) (*api.BodyOf[showBody], error) {
		if err := a.checkShow(ctx, in.Show, people.TeamOwner); err != nil {
			return nil, err
		}
		return a.showResponse(ctx, in.Show, a.cfg.People.RevokeInvitation(ctx, api.ClaimsOf(ctx).User, in.Show))
	})

	api.Register(a, showOperation("joinShow", http.MethodPost, showPath+"/team", "Join a show's team", "The caller becomes a host. A member keeps their role."),
		func(ctx context.Context, in *showAnd[joinTeamBody]) (*api.BodyOf[showBody], error) {
			if err := api.CheckUnlimited(ctx); err != nil {
				return nil, err
			}
			c, key := api.ClaimsOf(ctx), strings.ToUpper(strings.TrimSpace(in.Body.Key))
			return a.showResponse(ctx, in.Show, a.cfg.People.Join(ctx, c.User, c.Name, in.Show, key))
		})

	api.Register(a, showOperation("setShowRole", http.MethodPut, showPath+"/team/{user}", "Change a member's role",
		"Requires an owner. The last owner cannot step down."),
		func(ctx context.Context, in *teamRoleCall) (*api.BodyOf[showBody], error) {
			return a.showResponse(ctx, in.Show, a.setTeamRole(ctx, in.MemberCall, in.Body.Role))
		})

	remove := showOperation("removeFromShow", http.MethodDelete, showPath+"/team/{user}", "Remove a member from a show's team",
		"The user loses their roles in the show's rooms, the links that they have created there, and its private rooms and replays. "+
			"Requires an owner, or that member. The last owner cannot leave.")
	remove.Status, remove.Storage = http.StatusNoContent, api.Personal
	api.Register(a, remove, func(ctx context.Context, in *MemberCall) (*api.EmptyResponse, error) {
		if err := a.setTeamRole(ctx, *in, ""); err != nil {
			return nil, err
		}
		a.ApplyDepartures(ctx, in.Show)
		return &api.EmptyResponse{}, nil
	})
	a.registerShowMoves()
}

func (a *routes) setTeamRole(ctx context.Context, m MemberCall, role people.TeamRole) error {
	if err := a.checkShow(ctx, m.Show, people.TeamHost); err != nil {
		return err
	}
	return a.cfg.People.SetRole(ctx, api.ClaimsOf(ctx).User, m.Show, m.User, role)
}
