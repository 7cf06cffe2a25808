// Package export lists what "rotunda export" writes: the profile and the rooms of a user or a show and, for an operator, everything
// else that the mesh stores about a user. The command downloads recordings and transcripts from their own routes.
package export

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/avatar"
	"rotunda/control/live"
	"rotunda/control/lobby"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/feature"
)

// pageRooms is the number of rooms that one request reads.
const pageRooms = 50

// Feature serves the lists for exports.
func Feature() feature.Definition {
	return feature.Definition{Name: "export", Routes: remoteRoutes, Open: func(h *feature.Host) (feature.Feature, error) {
		return feature.Feature{API: api.Extension{Routes: (&routes{host: h}).register}}, nil
	}}
}

func remoteRoutes(r *api.Router) { new(routes).register(r) }

type routes struct {
	*api.Router
	host *feature.Host
}

type (
	exportCall struct {
		User   rotunda.UserID `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"The ID of a user or a show."`
		Cursor string         `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	exportBody struct {
		Profile    map[string]any   `json:"profile,omitempty" doc:"The profile, and for a user their shows and follows. Only the first page has it."`
		Avatar     string           `json:"avatar,omitempty" example:"/v1/avatars/9f86d081884c7d65" doc:"The path of the profile's picture."`
		Rooms      []exportedRoom   `json:"rooms" nullable:"false" doc:"The rooms, sorted by ID. A page can be empty and have a cursor."`
		Regions    []rotunda.Region `json:"regions,omitempty" nullable:"false" doc:"The regions to which rooms are restricted that this node cannot read."`
		Operator   bool             `json:"operator,omitempty" example:"true" doc:"Whether the caller may also call getUserData."`
		NextCursor string           `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	exportedRoom struct {
		Room      live.View `json:"room" doc:"The room as its listeners see it."`
		Recording bool      `json:"recording" example:"true" doc:"Whether the room has a recording that belongs to this user or show."`
	}
)

func (a *routes) register(r *api.Router) {
	a.Router = r
	refusals := []int{http.StatusForbidden, http.StatusServiceUnavailable}
	api.Register(a, api.Operation{
		ID: "getExport", Method: http.MethodGet, Path: "/v1/hosts/{user}/export", Tag: "Profiles", Summary: "List a user's or a show's rooms for an export",
		About:      "Lists the rooms that they own, including unlisted and private ones. Requires the token of that user, of the show's team, or of an operator.",
		NeedsToken: true, Errors: refusals, Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange.As("exportUser"),
	}, a.getExport)
	feature.RegisterOperator(a, api.Operation{
		ID: "getUserData", Method: http.MethodGet, Path: "/users/{user}/data", Summary: "Get what the mesh stores about a user",
		About:  "Searches all rooms, 50 for each page, so a page can be empty and have a cursor. It omits the names and the texts of other users.",
		Errors: refusals, Audit: api.AuditChange.As("exportUserData"),
	}, a.getUserData)
}

// owner returns the ID in a request's path, and loads its profile.
func (a *routes) owner(ctx context.Context, in *exportCall) (rotunda.UserID, error) {
	if err := in.User.Valid(); err != nil {
		return "", fmt.Errorf("%w: %v", room.ErrInvalid, err)
	}
	return in.User, a.host.People.Load(ctx, in.User)
}

func (a *routes) getExport(ctx context.Context, in *exportCall) (*api.BodyOf[exportBody], error) {
	out := exportBody{Rooms: []exportedRoom{}, Operator: api.ClaimsOf(ctx).Operator}
	if !out.Operator {
		if err := a.CheckTeam(ctx, in.User, people.TeamHost); err != nil {
			return nil, err
		}
	}
	u, err := a.owner(ctx, in)
	if err != nil {
		return nil, err
	}
	all, err := a.host.Control.Directory.AllRoomsWith(ctx, u)
	if err != nil {
		return nil, err
	}
	if all, out.NextCursor, err = api.Page(all, func(e *lobby.Entry) api.Place { return api.Place{ID: string(e.ID)} }, in.Cursor, pageRooms); err != nil {
		return nil, err
	}
	for _, e := range all {
		s, err := a.host.Control.Sync(ctx, e.ID)
		if err != nil {
			return nil, err
		}
		if r, ok := a.exported(s, u); ok {
			out.Rooms = append(out.Rooms, r)
		}
	}
	if in.Cursor == "" {
		if err := a.describe(ctx, u, &out); err != nil {
			return nil, err
		}
	}
	if out.Operator {
		a.Audit(ctx, audit.Entry{User: u})
	}
	return &api.BodyOf[exportBody]{Body: out}, nil
}

// exported returns a room if it belongs to u. The result does not depend on the caller, so an operator's export has nothing that u may not get.
func (a *routes) exported(s *room.State, u rotunda.UserID) (r exportedRoom, ok bool) {
	owner, _ := s.RecordingOwner()
	admitted := u.IsShow() || s.Admits(room.Visitor{User: u, SignedIn: !api.IsGuest(u)})
	if owner != u && s.Owner() != u || !admitted || !s.Erased.At.IsZero() {
		return r, false
	}
	recorded := !s.StartedAt.IsZero() && !s.Recording.Since.IsZero() && !s.RecordingExpired(a.host.Expiry.Now(), a.host.Retention())
	return exportedRoom{live.View{View: s.View()}, recorded && owner == u}, true
}

// describe adds the parts of an export that are not rooms.
func (a *routes) describe(ctx context.Context, u rotunda.UserID, out *exportBody) error {
	out.Profile = map[string]any{"user": u}
	if p, ok := a.host.People.Profile(u); ok {
		out.Profile["profile"], out.Avatar = p, avatar.Path(p.Avatar)
	}
	if shows := a.host.People.ShowsOf(u); len(shows) > 0 {
		out.Profile["shows"] = shows
	}
	elsewhere, err := a.host.Control.Directory.RestrictedElsewhere(ctx)
	out.Regions = slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(elsewhere))...))))
	return cmp.Or(err, a.host.Features.UserData(ctx, u, nil, out.Profile))
}
