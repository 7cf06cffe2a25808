package routes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/avatar"
	"rotunda/control/people"
	"rotunda/control/room"
)

const showTag, showPath = "Shows", "/v1/shows/{show}"

type (
	// ShowCall is exported for the document, which omits unexported embedded structs.
	ShowCall struct {
		Show rotunda.UserID `path:"show" maxLength:"128" example:"show_k3v7q7m2x4abk3v7q7m2x4abcd" doc:"The show's ID."`
	}
	showAnd[B any] struct {
		ShowCall
		Body B
	}
	coverCall struct {
		ShowCall
		RawBody []byte `contentType:"image/*" doc:"PNG, JPEG, GIF or WebP."`
	}
	showBody struct {
		Person
		PodcastSettings
		Role              people.TeamRole  `json:"role" enum:"owner,host" example:"owner" doc:"The caller's role."`
		Team              []api.TeamMember `json:"team" nullable:"false" doc:"The owners, and then the hosts, each in the order in which they joined."`
		InvitationExpires *time.Time       `json:"invitationExpires,omitempty" example:"2026-11-30T12:00:00Z" doc:"When the invitation link ends, if there is one."`
	}
	showsBody struct {
		Shows []showBody `json:"shows" nullable:"false" doc:"The shows on whose teams the caller is."`
	}
)

// showOperation returns a route about shows. Its defaults are those of a change.
func showOperation(id, method, path, summary, about string) api.Operation {
	return api.Operation{
		ID: id, Method: method, Path: path, Tag: showTag, Summary: summary, About: about, NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}
}

func (a *routes) registerShows() {
	create := showOperation("createShow", http.MethodPost, "/v1/shows", "Create a show",
		"A show is a profile with a team. The caller becomes its owner, and must be allowed to create rooms. name is required.")
	create.Status, create.Rate = http.StatusCreated, a.limits.Rooms
	api.Register(a, create, a.createShow)

	list := showOperation("listShows", http.MethodGet, "/v1/shows", "List your shows", "A user can be on 20 teams.")
	list.Errors = []int{http.StatusForbidden}
	api.Register(a, list, a.listShows)

	get := showOperation("getShow", http.MethodGet, showPath, "Get a show and its team", "Requires a member of the team. getHost returns the public page.")
	get.Errors = []int{http.StatusForbidden}
	api.Register(a, get, func(ctx context.Context, in *ShowCall) (*api.BodyOf[showBody], error) {
		return a.showResponse(ctx, in.Show, a.checkShow(ctx, in.Show, people.TeamHost))
	})
	api.Register(a, showOperation("editShow", http.MethodPatch, showPath, "Update a show", "Omitted fields are unchanged. Requires an owner."), a.patchShow)

	remove := showOperation("deleteShow", http.MethodDelete, showPath, "Delete a show",
		"Deletes its profile, team and followers, cancels its scheduled rooms and unpublishes its replays. Requires an owner.")
	remove.Status, remove.Storage = http.StatusNoContent, api.Personal
	api.Register(a, remove, func(ctx context.Context, in *ShowCall) (*api.EmptyResponse, error) {
		if err := a.checkShow(ctx, in.Show, people.TeamOwner); err != nil {
			return nil, err
		}
		return &api.EmptyResponse{}, a.DeleteUser(ctx, api.ClaimsOf(ctx).User, in.Show)
	})

	cover := showOperation("setShowAvatar", http.MethodPut, showPath+"/avatar", "Upload a show's cover", "Works like setAvatar. Requires an owner.")
	cover.Rate, cover.BodyMax = a.limits.Pictures, avatar.UploadMax
	api.Register(a, cover, func(ctx context.Context, in *coverCall) (*api.BodyOf[showBody], error) {
		if err := a.checkShow(ctx, in.Show, people.TeamOwner); err != nil {
			return nil, err
		}
		return a.showResponse(ctx, in.Show, a.setPicture(ctx, api.ClaimsOf(ctx).User, in.Show, in.RawBody))
	})
	api.Register(a, showOperation("removeShowAvatar", http.MethodDelete, showPath+"/avatar", "Delete a show's cover", "Requires an owner."),
		func(ctx context.Context, in *ShowCall) (*api.BodyOf[showBody], error) {
			return a.editShow(ctx, in.Show, func(p *people.Profile) { p.Avatar, p.Origin = "", "" })
		})
}

// checkShow returns an error unless the ID is that of a show in which the caller has at least the given role.
func (a *routes) checkShow(ctx context.Context, show rotunda.UserID, least people.TeamRole) error {
	if !show.IsShow() {
		return fmt.Errorf("%w: %.70q is not the ID of a show", people.ErrNotOnTeam, show)
	}
	return a.CheckTeam(ctx, show, least)
}

// nameForRooms returns the name of a show that the caller may give rooms to. It returns "" if show is empty.
func (a *routes) nameForRooms(ctx context.Context, show rotunda.UserID) (string, error) {
	if show == "" {
		return "", nil
	}
	if err := a.checkShow(ctx, show, people.TeamHost); err != nil {
		return "", err
	}
	if a.cfg.People.Banned(show) {
		return "", fmt.Errorf("%w: the operator has banned it", people.ErrNotOnTeam)
	}
	return a.cfg.People.CurrentName(ctx, show, "", a.cfg.Now())
}

// showResponse returns a show as the caller sees it, or else the error of the preceding step.
func (a *routes) showResponse(ctx context.Context, show rotunda.UserID, err error) (*api.BodyOf[showBody], error) {
	if err != nil {
		return nil, err
	}
	team, _ := a.cfg.People.Team(show)
	p, _ := a.ProfileOf(ctx, show)
	b := showBody{Person: personOf(show, p), PodcastSettings: podcastOf(p), Role: team.Members[api.ClaimsOf(ctx).User].Role, Team: a.TeamMembers(ctx, team)}
	if team.Invitation.Expires.After(a.cfg.Now()) {
		b.InvitationExpires = &team.Invitation.Expires
	}
	return &api.BodyOf[showBody]{Body: b}, nil
}

var errShowName = fmt.Errorf("name: %w: a show needs a name", people.ErrInvalid)

func (a *routes) createShow(ctx context.Context, in *api.BodyOf[profileBody]) (*api.BodyOf[showBody], error) {
	c, p := api.ClaimsOf(ctx), people.Profile{}
	in.Body.apply(&p)
	switch err := api.CheckUnlimited(ctx); {
	case err != nil:
		return nil, err
	case !a.cfg.Creator.Allows(c):
		return nil, errCreator
	case strings.TrimSpace(p.Name) == "":
		return nil, errShowName
	case rotunda.CapabilityShows.LackedBy(a.cfg.Mesh.Members()):
		return nil, errNoShows
	}
	show, err := a.cfg.People.CreateShow(ctx, c.User, c.Name, p)
	return a.showResponse(ctx, show, err)
}

func (a *routes) listShows(ctx context.Context, _ *struct{}) (*api.BodyOf[showsBody], error) {
	if err := api.CheckUnlimited(ctx); err != nil {
		return nil, err
	}
	a.cfg.People.SyncTeams(ctx)
	out := showsBody{Shows: []showBody{}}
	for _, show := range a.cfg.People.ShowsOf(api.ClaimsOf(ctx).User) {
		one, _ := a.showResponse(ctx, show, nil)
		out.Shows = append(out.Shows, one.Body)
	}
	slices.SortStableFunc(out.Shows, func(x, y showBody) int { return cmp.Compare(x.Name, y.Name) })
	return &api.BodyOf[showsBody]{Body: out}, nil
}

func (a *routes) patchShow(ctx context.Context, in *showAnd[profileBody]) (*api.BodyOf[showBody], error) {
	if in.Body.Name != nil && strings.TrimSpace(*in.Body.Name) == "" {
		return nil, errShowName
	}
	out, err := a.editShow(ctx, in.Show, in.Body.apply)
	if err == nil && in.Body.Name != nil {
		a.renameShow(ctx, in.Show, out.Body.Name)
	}
	return out, err
}

func (a *routes) editShow(ctx context.Context, show rotunda.UserID, edit func(*people.Profile)) (*api.BodyOf[showBody], error) {
	err := a.checkShow(ctx, show, people.TeamOwner)
	if err == nil {
		_, err = a.cfg.People.EditProfile(ctx, show, time.Time{}, edit)
	}
	return a.showResponse(ctx, show, err)
}

// renameShow gives a show's open rooms its new name. A failure is only logged, because the next occurrence gets the name anyway.
func (a *routes) renameShow(ctx context.Context, show rotunda.UserID, name string) {
	actor := room.Actor{User: api.ClaimsOf(ctx).User}
	for _, e := range a.cfg.Control.Directory.RoomsWith(show) {
		if e.State == room.Ended {
			continue
		}
		if _, err := a.cfg.Control.Do(ctx, e.ID, actor, room.MoveToShow{Show: show, ShowName: name}); err != nil {
			a.cfg.Logger.Warn("cannot update the show's name in a room", "room", e.ID, "error", err)
		}
	}
}
