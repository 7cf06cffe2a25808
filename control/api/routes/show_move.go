package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/lobby"
	"rotunda/control/people"
	"rotunda/control/room"
)

type (
	showMoveBody struct {
		Rooms []rotunda.RoomID `json:"rooms,omitempty" nullable:"false" minItems:"1" maxItems:"100" example:"[\"k3v9q7m2x4ab\"]" doc:"The rooms to move."`
		Page  bool             `json:"page,omitempty" example:"false" doc:"Whether the caller's page becomes the show, with its followers. Not allowed with rooms."`
	}
	showMovedBody struct {
		Moved    int `json:"moved" example:"12" doc:"The number of rooms that this request has moved."`
		BansLeft int `json:"bansLeft,omitempty" example:"3" doc:"How many of the caller's bans from all of their rooms did not fit into the moved rooms."`
	}
)

func (a *routes) registerShowMoves() {
	api.Register(a, showOperation("moveToShow", http.MethodPost, showPath+"/move", "Move your rooms into a show",
		"Moves rooms with their replays and the other occurrences of their series, and copies your bans from all of your rooms. It cannot be undone. "+
			"Without rooms, it moves your open public rooms and your published replays, and redirects your feed and calendar to the show's, which "+
			"requires an owner. After an error, repeat the request."), a.moveToShow)

	end := showOperation("endShowRedirect", http.MethodDelete, "/v1/profile/redirect", "End the redirect to a show",
		"Your page, feed and calendar are your own again. The rooms and followers that have moved stay with the show.")
	end.Status = http.StatusNoContent
	api.Register(a, end, func(ctx context.Context, _ *struct{}) (*api.EmptyResponse, error) {
		if err := api.CheckUnlimited(ctx); err != nil {
			return nil, err
		}
		return &api.EmptyResponse{}, a.cfg.People.EndRedirect(ctx, api.ClaimsOf(ctx).User)
	})
}

func (a *routes) moveToShow(ctx context.Context, in *showAnd[showMoveBody]) (*api.BodyOf[showMovedBody], error) {
	user, all := api.ClaimsOf(ctx).User, len(in.Body.Rooms) == 0
	if !all && in.Body.Page {
		return nil, fmt.Errorf("page: %w: a page moves only with all of its rooms, so omit rooms", room.ErrInvalid)
	}
	name, err := a.nameForRooms(ctx, in.Show)
	if err == nil && all {
		err = a.CheckTeam(ctx, in.Show, people.TeamOwner)
	}
	if err != nil {
		return nil, err
	}
	rooms, err := a.roomsToMove(ctx, in.Show, in.Body.Rooms)
	if err != nil {
		return nil, err
	}
	out, cmd := showMovedBody{}, room.MoveToShow{Show: in.Show, ShowName: name, Barred: a.bansToCopy(user, in.Show)}
	for _, id := range rooms {
		s, err := a.cfg.Control.Do(ctx, id, access.Rights(api.ClaimsOf(ctx)), cmd)
		if errors.Is(err, room.ErrForbidden) || errors.Is(err, room.ErrBanned) { // another user owns this occurrence
			continue
		} else if err != nil {
			return nil, err
		}
		out.Moved++
		cmd.Barred = slices.DeleteFunc(slices.Clone(cmd.Barred), func(u rotunda.UserID) bool { ban, _ := s.Removed(u); return ban.Bar == in.Show })
	}
	if out.Moved > 0 {
		out.BansLeft = len(cmd.Barred)
	}
	if all {
		err = a.redirectToShow(ctx, user, in.Show, in.Body.Page)
	}
	return &api.BodyOf[showMovedBody]{Body: out}, err
}

// roomsToMove returns the named rooms, or else the caller's open public rooms and published replays, with the other occurrences of their
// series. It omits the rooms of shows. The open rooms come first, because the directory keeps them longest.
func (a *routes) roomsToMove(ctx context.Context, show rotunda.UserID, named []rotunda.RoomID) ([]rotunda.RoomID, error) {
	c, chosen, series := api.ClaimsOf(ctx), map[rotunda.RoomID]room.Phase{}, map[string]bool{}
	for _, id := range named {
		s, err := a.cfg.Control.Sync(ctx, id)
		if err != nil && !errors.Is(err, control.ErrUnknownRoom) {
			return nil, err
		}
		if err != nil || s.Show != show && !s.MayMove(access.Rights(c)) { // the same response, so that it does not reveal a private room
			return nil, fmt.Errorf("rooms: %.70q is not a room that you own with its series and recording: %w", id, room.ErrForbidden)
		}
		if series[s.Series.ID()] = true; s.Show == "" {
			chosen[id] = s.Phase
		}
	}
	own := a.cfg.Control.Directory.RoomsWith(c.User)
	if err := a.cfg.Control.Directory.EachArchived(ctx, lobby.UserPrefix(c.User), func(e *lobby.Entry) { own = append(own, e) }); err != nil {
		return nil, err
	}
	for _, e := range own {
		open := e.State != room.Ended && e.Visibility == "" && cmp.Or(e.Repeat.Host, e.Owner, e.Host) == c.User
		if len(named) > 0 || !open && (!e.Replay || cmp.Or(e.Publisher, e.Host) != c.User) {
			continue
		}
		if series[e.Series] = true; e.Show == "" {
			chosen[e.ID] = e.State
		}
	}
	delete(series, "")
	for id := range series {
		own = append(own, a.cfg.Control.Directory.Occurrences(id)...)
	}
	for _, e := range own {
		if series[e.Series] && e.Show == "" {
			chosen[e.ID] = e.State
		}
	}
	order := []room.Phase{room.Live, room.Scheduled, room.Ended}
	return slices.SortedFunc(maps.Keys(chosen), func(x, y rotunda.RoomID) int {
		return cmp.Or(slices.Index(order, chosen[x])-slices.Index(order, chosen[y]), cmp.Compare(x, y))
	}), nil
}

// bansToCopy returns the users who are banned from all rooms of a person, and would otherwise get into the rooms that move to a show.
func (a *routes) bansToCopy(person, show rotunda.UserID) []rotunda.UserID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.cfg.Control.Directory.BarredBy(person))), func(u rotunda.UserID) bool {
		return a.cfg.Control.Directory.Barred(show, u) || a.cfg.People.ActsFor(u, show, people.TeamHost)
	})
}

// redirectToShow makes a show continue a user's podcast. The show keeps the podcast settings that it already has.
func (a *routes) redirectToShow(ctx context.Context, user, show rotunda.UserID, page bool) error {
	if err := a.cfg.People.Load(ctx, user); err != nil {
		return err
	}
	from, _ := a.cfg.People.Profile(user)
	if _, err := a.cfg.People.EditProfile(ctx, show, time.Time{}, func(p *people.Profile) {
		p.PodcastCategory, p.PodcastExplicit = cmp.Or(p.PodcastCategory, from.PodcastCategory), p.PodcastExplicit || from.PodcastExplicit
		p.PodcastGUID = cmp.Or(p.PodcastGUID, from.PodcastGUID)
	}); err != nil {
		return err
	}
	return a.cfg.People.Redirect(ctx, user, show, page)
}
