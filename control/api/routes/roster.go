package routes

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

type (
	rosterCall struct {
		Room   string       `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Role   rotunda.Role `query:"role" enum:"host,cohost,speaker,listener" example:"speaker" doc:"Only users with this role."`
		Query  string       `query:"q" maxLength:"256" example:"ada" doc:"Only the user with this ID, and users whose name or bio contains this text, ignoring case."`
		Limit  int          `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string       `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	rosterEntry struct {
		User   rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The user ID."`
		Name   string         `json:"name" example:"Ada" doc:"The display name."`
		Role   rotunda.Role   `json:"role" enum:"host,cohost,speaker,listener" example:"speaker" doc:"The user's role in the room."`
		Muted  bool           `json:"muted" example:"true" doc:"Whether the user has no open microphone."`
		Bot    bool           `json:"bot,omitempty" doc:"Whether the user is a bot." example:"true"`
		SSRC   rotunda.SSRC   `json:"ssrc,omitempty" example:"2771984017" doc:"The CSRC that identifies the user's audio (RFC 3550). Only for users on stage."`
		Live   bool           `json:"live" example:"true" doc:"Whether a microphone is connected."`
		Node   rotunda.NodeID `json:"node,omitempty" example:"us-east-1" doc:"The node that the microphone is or was last connected to. Only for users on stage who have connected one."`
		Since  time.Time      `json:"since,omitzero" example:"2026-11-23T12:00:00Z" doc:"When the user joined the stage."`
		Bio    string         `json:"bio,omitempty" example:"Walks along shores." doc:"The user's one-line bio."`
		Avatar string         `json:"avatar,omitempty" format:"uri-reference" example:"/v1/avatars/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08" doc:"The user's avatar, available from any node. Omitted if there is none."`
	}
	rosterBody struct {
		Participants []rosterEntry `json:"participants" nullable:"false" doc:"The participants on this page, sorted by user ID."`
		NextCursor   string        `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
		Complete     bool          `json:"complete" example:"true" doc:"Whether every node reported its listeners in time. If false, some listeners may be missing."`
	}
	rosterAnswer struct {
		Link string `header:"Link" doc:"The next page, rel=\"next\" (RFC 8288)."`
		Vary string `header:"Vary" example:"Authorization"`
		Body rosterBody
	}
)

func (a *routes) registerRoster(tag string) {
	api.Register(a, api.Operation{
		ID: "listParticipants", Method: http.MethodGet, Path: "/v1/rooms/{room}/participants", Tag: tag, Summary: "List participants",
		About: "Lists the users on stage. If the caller has a token and may enter the room, it also lists the listeners on all " +
			"nodes, except hidden ones. Listener data can be a second old. A page can be shorter than the limit even if more " +
			"pages follow.",
		AcceptsToken: true, Errors: []int{http.StatusServiceUnavailable},
		Edge: api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.NotAudited,
	}, a.listParticipants)
}

func (a *routes) listParticipants(ctx context.Context, in *rosterCall) (*rosterAnswer, error) {
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	after, begun, err := api.ParseCursor(in.Cursor)
	if err == nil && begun && rotunda.UserID(after.ID).Valid() != nil {
		err = api.ErrCursor
	}
	if err != nil {
		return nil, err
	}
	below := live.RosterPage{Complete: true}
	if _, hasToken := api.OptionalClaims(ctx); in.Role == rotunda.Listener || in.Role == rotunda.NoRole && hasToken {
		if below, err = a.listeners(ctx, s, live.RosterQuery{After: rotunda.UserID(after.ID), Search: in.Query, Limit: in.Limit}); err != nil {
			return nil, err
		}
	}
	a.loadProfiles(ctx, s, below.People)
	var people []rosterEntry
	if in.Role != rotunda.Listener {
		people = a.onStage(s, in)
	}
	known := len(below.People)
	for _, p := range below.People {
		said, found := a.cfg.People.Profile(p.User)
		if !s.Role(p.User).OnStage() && !(found && said.Hidden) { // the listener's own node has already checked the profile
			one := personOf(p.User, said)
			people = append(people, rosterEntry{
				User: p.User, Name: cmp.Or(one.Name, p.Name), Role: rotunda.Listener, Muted: true, Bio: one.Bio, Avatar: one.Avatar, Bot: s.IsBot(p.User),
			})
		}
	}
	slices.SortFunc(people, func(p, q rosterEntry) int { return cmp.Compare(p.User, q.User) })
	end := ""
	if below.More && known > 0 { // beyond nothing is known of listeners
		end = string(below.People[known-1].User)
		people = slices.DeleteFunc(people, func(p rosterEntry) bool { return string(p.User) > end })
	}
	some, next, err := api.Page(people, func(p rosterEntry) api.Place { return api.Place{Rank: 0, ID: string(p.User)} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	if next == "" && end != "" {
		next = api.Place{Rank: 0, ID: end}.Cursor()
	}
	out := &rosterAnswer{Vary: "Authorization", Body: rosterBody{Participants: append([]rosterEntry{}, some...), NextCursor: next, Complete: below.Complete}}
	out.Link = api.NextLink("/v1/rooms/"+in.Room+"/participants", map[string]string{"role": string(in.Role), "q": in.Query}, in.Limit, next)
	return out, nil
}

// loadProfiles caches the profiles of a room's stage and of some listeners.
func (a *routes) loadProfiles(ctx context.Context, s *room.State, listeners []live.RosterPerson) {
	var users []rotunda.UserID
	for _, p := range s.Stage() {
		users = append(users, p.User)
	}
	for _, p := range listeners {
		users = append(users, p.User)
	}
	_ = a.cfg.People.Load(ctx, users...) // without them, the list lacks only bios and avatars
}

// onStage lists those on stage who are asked for.
func (a *routes) onStage(s *room.State, in *rosterCall) []rosterEntry {
	var people []rosterEntry
	for _, p := range s.Stage() {
		said, _ := a.cfg.People.Profile(p.User)
		if in.Role != rotunda.NoRole && p.Role != in.Role || string(p.User) != in.Query && !sanitize.Contains(in.Query, p.Name, said.Bio) {
			continue
		}
		people = append(people, rosterEntry{
			User: p.User, Name: p.Name, Role: p.Role, Muted: p.Muted, SSRC: p.SSRC, Live: p.Live, Node: p.Node, Since: p.Since,
			Bio: said.Bio, Avatar: *cmp.Or(p.Avatar, new(personOf(p.User, said).Avatar)), Bot: s.IsBot(p.User),
		})
	}
	return people
}

// listeners asks the mesh for a page of those who are not on stage, for somebody who may be among them. Errors: ErrNoToken,
// token.ErrWrongRoom, those of room.State.Admitted, errTooMany.
func (a *routes) listeners(ctx context.Context, s *room.State, q live.RosterQuery) (live.RosterPage, error) {
	c, ok := api.OptionalClaims(ctx)
	if !ok {
		return live.RosterPage{}, api.ErrNoToken
	}
	if err := c.For(s.ID); err != nil {
		return live.RosterPage{}, err
	}
	if a.cfg.Presence == nil || s.Phase != room.Live {
		return live.RosterPage{Complete: true}, nil
	}
	if err := a.cfg.Access.RoomBan(s, c); err != nil {
		return live.RosterPage{}, err
	}
	if err := a.Admitted(s, c); err != nil {
		return live.RosterPage{}, err
	}
	if err := a.Allow(a.limits.Rosters, "user "+string(c.User)); err != nil {
		return live.RosterPage{}, err
	}
	return a.cfg.Presence.Roster(ctx, s.ID, q)
}
