package operator

import (
	"context"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
)

type (
	// Show is a show as operators see it.
	Show struct {
		User   rotunda.UserID   `json:"user" example:"show_k3v7q7m2x4abk3v7q7m2x4abcd" doc:"The show's ID."`
		Name   string           `json:"name" example:"Tide Tables" doc:"The show's name."`
		Banned bool             `json:"banned,omitempty" doc:"Whether the show, or every member of its team, is banned from the mesh."`
		Team   []api.TeamMember `json:"team" nullable:"false" doc:"The owners, and then the hosts."`
	}
	allShowsBody struct {
		Shows      []Show `json:"shows" nullable:"false" doc:"The shows, sorted by ID."`
		NextCursor string `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	// AppointCall names the new owner of a show.
	AppointCall struct {
		Show rotunda.UserID `path:"show" maxLength:"128" example:"show_k3v7q7m2x4abk3v7q7m2x4abcd" doc:"The show's ID."`
		User rotunda.UserID `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The user ID."`
	}
)

// The actions on shows.
var (
	AdminShows = actions.DeclareList("GET /v1/moderation/shows", (*routes).listShows,
		func(page *api.PageOf[allShowsBody]) []Show { return page.Body.Shows }, api.Operation{
			ID: "listAllShows", Method: http.MethodGet, Path: "/shows", Summary: "List the shows and their teams", Audit: api.NotAudited, Errors: unavailable(),
		})
	AdminAppoint = actions.Declare("PUT /v1/moderation/shows/{show}/owners/{user}", (*routes).appointOwner, api.Operation{
		ID: "appointShowOwner", Method: http.MethodPut, Path: "/shows/{show}/owners/{user}", Summary: "Appoint an owner of a show", Audit: api.AuditChange,
		About: "The user need not be on the team. The other owners stay.", Errors: api.WriteErrors,
	})
)

func (a *routes) listShows(ctx context.Context, in *api.PageCall) (*api.PageOf[allShowsBody], error) {
	a.cfg.People.SyncTeams(ctx)
	after, _, _ := api.ParseCursor(in.Cursor) // api.Page reports the error
	shows := a.cfg.People.Shows(rotunda.UserID(after.ID), pageSize(in.Limit)+1)
	some, next, err := api.Page(shows, func(show rotunda.UserID) api.Place { return api.Place{ID: string(show)} }, in.Cursor, pageSize(in.Limit))
	if err != nil {
		return nil, err
	}
	profiles := append([]rotunda.UserID{}, some...)
	for _, show := range some {
		team, _ := a.cfg.People.Team(show)
		profiles = append(profiles, team.Current()...)
	}
	_ = a.cfg.People.Load(ctx, profiles...) // one read for the page; while the log is unavailable, some names are missing
	out := allShowsBody{Shows: []Show{}, NextCursor: next}
	for _, show := range some {
		out.Shows = append(out.Shows, a.show(ctx, show))
	}
	return &api.PageOf[allShowsBody]{Link: api.NextLink("/v1/operator/shows", nil, in.Limit, next), Body: out}, nil
}

func (a *routes) show(ctx context.Context, id rotunda.UserID) Show {
	team, _ := a.cfg.People.Team(id)
	p, _ := a.ProfileOf(ctx, id)
	return Show{User: id, Name: p.Name, Banned: a.cfg.People.Banned(id), Team: a.TeamMembers(ctx, team)}
}

func (a *routes) appointOwner(ctx context.Context, in *AppointCall) (Show, error) {
	name := a.nameOf(ctx, in.User)
	err := a.cfg.People.Appoint(ctx, api.ClaimsOf(ctx).User, in.Show, in.User, name)
	if err := a.Audited(ctx, audit.Entry{User: in.User, UserName: name, Detail: string(in.Show)}, err); err != nil {
		return Show{}, describeMissing(err, "there is no show with this ID; `rotunda shows` lists them")
	}
	return a.show(ctx, in.Show), nil
}
