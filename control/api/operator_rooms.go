package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

const (
	// ticketLifetime is how long a listening ticket can open a stream. An open stream outlives its ticket, but
	// neither outlives the operator's token.
	ticketLifetime = 10 * time.Minute
	// revocationCheckEvery is how often an operator's open stream checks that the operator's token is not revoked.
	revocationCheckEvery = time.Second
)

type (
	liveRoomsCall struct {
		Search string `query:"q" maxLength:"200" example:"tide" doc:"Only rooms whose ID, title or host name contains this text."`
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	liveRoom struct {
		ID         rotunda.RoomID   `json:"id" example:"k3v9q7m2x4ab" doc:"The room's ID."`
		Title      string           `json:"title" example:"What the tide leaves behind" doc:"The room's title."`
		Visibility room.Visibility  `json:"visibility,omitempty" enum:"public,unlisted,private" example:"public" doc:"Who can find and enter the room."`
		Host       rotunda.UserID   `json:"host,omitempty" example:"g_9k2m4p7h" doc:"The host's user ID."`
		HostName   string           `json:"hostName,omitempty" example:"Ada" doc:"The host's name."`
		Language   string           `json:"language,omitempty" example:"en" doc:"The room's language."`
		StartedAt  *time.Time       `json:"startedAt,omitempty" doc:"When the room went live."`
		Home       rotunda.NodeID   `json:"home" example:"fra-1" doc:"The node that mixes the room."`
		Standby    rotunda.NodeID   `json:"standby,omitempty" example:"lhr-1" doc:"The node that takes over if the home fails."`
		Speakers   int              `json:"speakers" example:"3" doc:"The number of users on stage."`
		Listeners  int              `json:"listeners" example:"120" doc:"The approximate number of listeners across the mesh."`
		Locked     bool             `json:"locked,omitempty" doc:"Whether the room is closed to new listeners."`
		Reports    int              `json:"openReports" example:"0" doc:"The number of unanswered reports about the room or its participants."`
		Regions    []rotunda.Region `json:"regions,omitempty" nullable:"false" doc:"The regions that the room is restricted to."`
		Elsewhere  string           `json:"elsewhere,omitempty" format:"uri" example:"https://fra-1.example.org" doc:"The base URL of a node in the room's regions, if the responding node is outside them. Only id, home, regions and openReports are then set. Send all requests about the room to that URL."`
	}
	liveRoomsBody struct {
		Rooms      []liveRoom `json:"rooms" nullable:"false" doc:"The rooms, with the most listeners first."`
		Total      int        `json:"total" example:"12" doc:"The number of rooms on all pages."`
		NextCursor string     `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	listenTicket struct {
		URL     string    `json:"url" format:"uri-reference" example:"/v1/operator/rooms/k3v9q7m2x4ab/listen.opus?ticket=eyJhbGciOiJFZERTQSIs" doc:"The room's audio as an Ogg Opus stream, relative to the responding node. It needs no headers, so an audio element can play it."`
		Expires time.Time `json:"expires" example:"2026-11-23T12:10:00Z" doc:"Until when the URL can be opened. An open stream continues until the operator's token expires."`
	}
	listenInCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's ID."`
		Ticket string `query:"ticket" doc:"The ticket from listenIn."`
	}
)

func (a *API) registerOperatorRooms() {
	const outside = " For a room that is restricted to other regions, the response is an error of type elsewhere that lists the nodes to use."
	registerConsole(a, operation{
		id: "listLiveRooms", method: http.MethodGet, path: "/rooms", summary: "List all live rooms",
		about: "Includes unlisted and private rooms. Rooms that are restricted to other regions appear without their details.",
	}, a.listLiveRooms)
	registerConsole(a, operation{
		id: "traceRoom", method: http.MethodGet, path: "/rooms/{room}/trace", summary: "Trace a room",
		about: "Returns the paths of the room's audio, with delay and loss at each hop, in the format of `rotunda trace --json`." + outside,
	}, func(ctx context.Context, in *roomCall) (*bodyOf[any], error) {
		if _, err := a.enter(ctx, rotunda.RoomID(in.Room)); err != nil {
			return nil, err
		}
		trace, err := a.cfg.Operations.Trace(ctx, rotunda.RoomID(in.Room))
		return &bodyOf[any]{trace}, err
	})
	registerConsole(a, operation{
		id: "listenIn", method: http.MethodPost, path: "/rooms/{room}/listen", summary: "Listen to a room", status: http.StatusCreated,
		about: "Returns the URL of the room's audio, even if the room is private or locked. The operator counts as a listener, but does " +
			"not appear among the participants. The request is recorded in the audit log." + outside,
		errors: []int{http.StatusConflict},
	}, a.listenIn)
	register(a, operation{
		id: "streamListenIn", method: http.MethodGet, path: "/v1/operator/rooms/{room}/listen.opus", tag: "Operator", summary: "Stream a room to an operator",
		about: "The URL that listenIn returns.", loose: true, errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		more: map[string]*huma.Response{"200": {Description: "The audio stream.", Content: map[string]*huma.MediaType{
			"audio/ogg": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}},
		}}},
	}, a.streamListenIn)
	registerConsole(a, operation{
		id: "endRoomAsOperator", method: http.MethodPost, path: "/rooms/{room}/end", summary: "End any room", status: http.StatusNoContent,
		about: "Also works while the control log is unavailable." + outside, errors: []int{http.StatusGatewayTimeout},
	}, func(ctx context.Context, in *roomAnd[*reasonBody]) (*emptyAnswer, error) {
		return &emptyAnswer{}, a.endRoom(ctx, rotunda.RoomID(in.Room), in.Body.text())
	})
}

// enter returns a room's state. If the room is restricted to other regions, the error names their nodes.
func (a *API) enter(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if outside, ok := errors.AsType[*control.Outside](err); ok {
		return nil, a.outside(outside.Fence)
	}
	return s, err
}

func (a *API) listLiveRooms(ctx context.Context, in *liveRoomsCall) (*pageOf[liveRoomsBody], error) {
	all := slices.DeleteFunc(a.liveRooms(ctx), func(r liveRoom) bool { return !sanitize.Contains(in.Search, string(r.ID), r.Title, r.HostName) })
	where := func(r liveRoom) place { return place{-int64(r.Listeners), string(r.ID)} }
	slices.SortFunc(all, func(x, y liveRoom) int { return where(x).compare(where(y)) })
	some, next, err := page(all, where, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	return &pageOf[liveRoomsBody]{
		Link: nextLink("/v1/operator/rooms", map[string]string{"q": in.Search}, in.Limit, next),
		Body: liveRoomsBody{Rooms: some, Total: len(all), NextCursor: next},
	}, nil
}

func (a *API) liveRooms(ctx context.Context) []liveRoom {
	reports := map[rotunda.RoomID]int{}
	for _, r := range a.cfg.People.Reports(people.Report.Open) {
		reports[r.Room]++
	}
	all, listeners := []liveRoom{}, a.listenerCounts()
	for _, s := range a.cfg.Control.RoomsWithOverlay() {
		if s.State == room.Live {
			all = append(all, liveRoom{
				ID: s.ID, Title: s.Title, Visibility: cmp.Or(s.Visibility, room.Public), Host: s.Host, HostName: s.HostName, Language: s.Language, StartedAt: s.StartedAt,
				Home: s.Home, Standby: s.Standby, Speakers: s.Speakers, Listeners: listeners[s.ID], Locked: s.Locked, Reports: reports[s.ID], Regions: s.Regions,
			})
		}
	}
	if !a.cfg.Control.HasRoomsElsewhere() {
		return all
	}
	for _, r := range a.cfg.Operations.RestrictedRooms(ctx) {
		if _, here := a.cfg.Control.Room(r.ID); here {
			continue
		}
		if edges := a.elsewhereIn(r.Regions, 0); len(edges) > 0 {
			all = append(all, liveRoom{ID: r.ID, Home: r.Home, Regions: r.Regions, Reports: reports[r.ID], Elsewhere: edges[0].URL})
		}
	}
	return all
}

func (a *API) endRoom(ctx context.Context, id rotunda.RoomID, reason string) error {
	if _, err := a.enter(ctx, id); err != nil {
		return err
	}
	cmd := room.End{Reason: reason}
	if a.cfg.Presence != nil {
		cmd.Listeners, cmd.Heard = a.cfg.Presence.Listeners(id)
		cmd.Totals = a.cfg.Presence.Totals(id)
	}
	_, err := a.cfg.Control.Do(ctx, id, operatorActor(), cmd)
	return a.audited(ctx, commandEntry("endRoom", id, cmd), err)
}

func (a *API) listenIn(ctx context.Context, in *roomCall) (*bodyOf[listenTicket], error) {
	s, err := a.enter(ctx, rotunda.RoomID(in.Room))
	switch {
	case err != nil:
		return nil, err
	case s.Phase == room.Ended:
		return nil, room.ErrEnded
	case s.Phase != room.Live:
		return nil, room.ErrNotLive
	}
	// The ticket reuses the operator's jti, so revoking the operator's token also revokes the ticket.
	who := claimsOf(ctx)
	c := token.Claims{User: who.User, Room: s.ID, ID: who.ID, Issued: who.Issued, Expires: a.derivedExpiry(who, ticketLifetime)}
	raw, err := cmp.Or(a.keys.Load().signer, a.localKeys.signer).MintListen(c, who.Expires)
	if err != nil {
		return nil, err
	}
	a.audit(ctx, audit.Entry{Action: "listenIn", Room: s.ID})
	return &bodyOf[listenTicket]{listenTicket{URL: "/v1/operator/rooms/" + string(s.ID) + "/listen.opus?ticket=" + raw, Expires: c.Expires}}, nil
}

func (a *API) streamListenIn(ctx context.Context, in *listenInCall) (*huma.StreamResponse, error) {
	id := rotunda.RoomID(in.Room)
	c, until, err := a.keys.Load().keyring.CheckListen(a.cfg.Now(), in.Ticket)
	if errors.Is(err, token.ErrInvalid) {
		c, until, err = a.localKeys.keyring.CheckListen(a.cfg.Now(), in.Ticket)
	}
	if err != nil || c.Room != id || !a.cfg.Now().Before(until) || a.cfg.People.Refused(c) != nil {
		return nil, fmt.Errorf("the ticket is missing, expired or not valid for this room: %w", room.ErrForbidden)
	}
	if a.cfg.Operations == nil {
		return nil, errNoOperations
	}
	if _, err := a.enter(ctx, id); err != nil {
		return nil, err
	}
	serve, err := a.cfg.Operations.Listen(context.WithValue(ctx, visitorKey{}, room.Visitor{User: c.User, Ticket: true, Inspecting: true}), id)
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(hc huma.Context) {
		r, w := humago.Unwrap(hc)
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		if r.Method == http.MethodHead {
			cancel()
		}
		go a.cancelIfRefused(ctx, cancel, c, until)
		serve(w, r.WithContext(ctx))
	}}, nil
}

// cancelIfRefused calls cancel at until, or when the token is revoked or its user is banned. It returns when ctx ends.
func (a *API) cancelIfRefused(ctx context.Context, cancel func(), c token.Claims, until time.Time) {
	tick := time.NewTicker(revocationCheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if !a.cfg.Now().Before(until) || a.cfg.People.Refused(c) != nil {
				cancel()
			}
		}
	}
}
