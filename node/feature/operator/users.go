package operator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

const (
	// foundMax limits the results of a search for users.
	foundMax = 20
	// searchTimeout limits a search, and searchCallsMax the rooms that it queries at once.
	searchTimeout, searchCallsMax = 5 * time.Second, 8
)

type (
	// UsersCall is a search for users.
	UsersCall struct {
		Search string `query:"q" required:"true" minLength:"1" maxLength:"256" example:"eve" doc:"A user ID, or a part of a display name."`
	}
	// KnownUser is a user as operators see them.
	KnownUser struct {
		User      rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The user ID."`
		Name      string         `json:"name" example:"Eve" doc:"The display name. Several users can have the same one."`
		Banned    bool           `json:"banned,omitempty" doc:"Whether the user is banned from the mesh."`
		RoomTitle string         `json:"roomTitle,omitempty" example:"What the tide leaves behind" doc:"The title of a live room that the user is in."`
	}
	usersBody struct {
		Users    []KnownUser `json:"users" nullable:"false" doc:"Up to 20 users, with exact matches first."`
		Complete bool        `json:"complete" example:"true" doc:"False if more users match, or if some rooms or profiles could not be searched in time."`
	}
)

// The actions on users.
var (
	AdminUsers = actions.DeclareList("GET /v1/moderation/users", (*routes).findUsers,
		func(found *api.BodyOf[usersBody]) []KnownUser { return found.Body.Users }, api.Operation{
			ID: "findUsers", Method: http.MethodGet, Path: "/users", Summary: "Find users by name", Audit: api.NotAudited, Errors: unavailable(),
			About: "Searches the profiles, the participants of live rooms, and the users who are named in room lists, reports or the audit log. " +
				"It omits hidden listeners who have no profile, and rooms that are restricted to regions.",
		})
	AdminDeleteUser = actions.Declare("DELETE /v1/moderation/users/{user}", (*routes).deleteUser, api.Operation{
		ID: "deleteUser", Method: http.MethodDelete, Path: "/users/{user}", Summary: "Delete a user", Audit: api.AuditChange,
		About:  "Does the same as the user's own DELETE /v1/profile. It cannot be undone, and does not lift a ban.",
		Status: http.StatusNoContent, Errors: api.WriteErrors,
	})
)

// known returns a user as operators see them, or the zero value if there is no user.
func (a *routes) known(u rotunda.UserID, name string) KnownUser {
	if u == "" {
		return KnownUser{}
	}
	return KnownUser{User: u, Name: name, Banned: a.cfg.People.Banned(u)}
}

// deleteUser deletes a user. The entry in the audit log has no name, because it would outlast the deletion.
func (a *routes) deleteUser(ctx context.Context, in *UserCall) (KnownUser, error) {
	if err := in.User.Valid(); err != nil {
		return KnownUser{}, fmt.Errorf("%w: %v", room.ErrInvalid, err)
	}
	var known KnownUser
	if api.FromAdminPort(ctx) { // the API has no response, so it need not search for the name
		known = a.known(in.User, a.nameOf(ctx, in.User))
	}
	return known, a.Audited(ctx, audit.Entry{User: in.User}, a.DeleteUser(ctx, api.ClaimsOf(ctx).User, in.User))
}

// userSearch collects the users who match a text. It is safe for concurrent use.
type userSearch struct {
	text, key string // key is the sanitize.SearchKey of text

	mu    sync.Mutex // guards found
	found map[rotunda.UserID]KnownUser
}

// offer adds a user if they match. The first name and the first room of a user are kept.
func (s *userSearch) offer(u rotunda.UserID, name, roomTitle string) {
	if string(u) != s.text && !strings.Contains(sanitize.SearchKey(name), s.key) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.found[u]
	s.found[u] = KnownUser{User: u, Name: cmp.Or(was.Name, name), RoomTitle: cmp.Or(was.RoomTitle, roomTitle)}
}

// ranked returns the users by relevance: the one with that ID, those with exactly that name, and then the others.
func (s *userSearch) ranked() []KnownUser {
	rank, folded := map[rotunda.UserID]int{}, sanitize.SearchKey(s.text)
	for id, u := range s.found {
		switch {
		case string(id) == s.text:
			rank[id] = 2
		case sanitize.SearchKey(u.Name) == folded:
			rank[id] = 1
		}
	}
	return slices.SortedFunc(maps.Values(s.found), func(x, y KnownUser) int {
		return cmp.Or(cmp.Compare(rank[y.User], rank[x.User]), cmp.Compare(y.RoomTitle, x.RoomTitle), cmp.Compare(x.User, y.User))
	})
}

func (a *routes) findUsers(ctx context.Context, in *UsersCall) (*api.BodyOf[usersBody], error) {
	text := strings.TrimSpace(in.Search)
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	search, rooms := &userSearch{text: text, key: sanitize.SearchKey(text), found: map[rotunda.UserID]KnownUser{}}, a.cfg.Control.Directory.List("")
	var calls errgroup.Group
	calls.SetLimit(searchCallsMax)
	calls.Go(func() error {
		return a.cfg.People.EachName(ctx, func(u rotunda.UserID, name string) { search.offer(u, name, "") })
	})
	for _, s := range rooms.Entries() {
		if s.State == room.Live && !s.ID.Fenced() {
			calls.Go(func() error { return a.searchRoom(ctx, s.ID, search) })
		}
	}
	err := calls.Wait()
	reports, _ := a.cfg.People.Reports.All(ctx)
	seen := map[rotunda.UserID]string{}
	for u, name := range a.eachName(reports, rooms.Entries()) {
		seen[u] = cmp.Or(seen[u], name)
	}
	for u, name := range seen { // last, because these names can be outdated
		search.offer(u, name, "")
	}
	all := search.ranked()
	out := usersBody{Users: nonNil(all[:min(len(all), foundMax)]), Complete: err == nil && len(all) <= foundMax}
	for i, u := range out.Users {
		out.Users[i].Banned = a.cfg.People.Banned(u.User)
	}
	return &api.BodyOf[usersBody]{Body: out}, nil
}

// searchRoom offers the participants of a live room. It returns an error if some may be missing.
func (a *routes) searchRoom(ctx context.Context, id rotunda.RoomID, search *userSearch) error {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return err
	}
	for _, p := range s.Stage() {
		search.offer(p.User, p.Name, s.Details.Title)
	}
	for _, request := range s.Queue() {
		search.offer(request.User, request.Name, s.Details.Title)
	}
	if a.cfg.Presence == nil {
		return nil
	}
	page, err := a.cfg.Presence.Roster(ctx, id, live.RosterQuery{Search: search.text, Limit: foundMax + 1})
	for _, p := range page.People {
		search.offer(p.User, p.Name, s.Details.Title)
	}
	if err == nil && !page.Complete {
		return context.DeadlineExceeded
	}
	return err
}
