package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/node/feature"
	"rotunda/node/rooms/trace"
)

const (
	// ticketLifetime is how long a listening ticket can open a stream. An open stream outlives its ticket, but
	// neither outlives the operator's token.
	ticketLifetime = 10 * time.Minute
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
		Rooms      []*liveRoom `json:"rooms" nullable:"false" doc:"The rooms, with the most listeners first."`
		Total      int         `json:"total" example:"12" doc:"The number of rooms on all pages."`
		NextCursor string      `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
		Other      *otherRoom  `json:"other,omitempty" doc:"The room whose ID is q, if it exists and no live room matches."`
	}
	otherRoom struct {
		ID    rotunda.RoomID `json:"id" example:"k3v9q7m2x4ab" doc:"The room's ID."`
		Title string         `json:"title,omitempty" example:"Tides" doc:"The room's title. Omitted if it was erased or is restricted to other regions."`
		State room.Phase     `json:"state,omitempty" enum:"scheduled,live,ended" example:"ended" doc:"Omitted if the room is restricted to other regions."`
	}
	// roomTrace adds to a trace what an operator needs to moderate the room, also after its end.
	roomTrace struct {
		trace.Room
		Host     KnownUser `json:"host,omitzero"` // omitted if the room was erased
		Recorded bool      `json:"recorded"`

		Owner       KnownUser       `json:"owner,omitzero"` // of the room or its replay; omitted if that is the host
		Description string          `json:"description,omitempty"`
		StartsAt    time.Time       `json:"startsAt,omitzero"`
		Repeat      room.RepeatRule `json:"repeat,omitempty"`
		Cancelled   bool            `json:"cancelled,omitempty"`
	}
	listenTicket struct {
		URL     string    `json:"url" format:"uri-reference" example:"/v1/operator/rooms/k3v9q7m2x4ab/listen.opus?ticket=eyJhbGciOiJFZERTQSIs" doc:"The room's audio as an Ogg Opus stream, relative to the responding node. It needs no headers, so an audio element can play it."`
		Expires time.Time `json:"expires" example:"2026-11-23T12:10:00Z" doc:"Until when the URL can be opened. An open stream continues until the operator's token expires."`
	}
	// ReasonCall names a room, with an optional reason.
	ReasonCall = api.RoomAnd[*api.ReasonBody]
	// EndCall names the room to end.
	EndCall = api.RoomAnd[*EndBody]
	// EndBody holds the options of an EndCall.
	EndBody struct {
		api.ReasonBody
		Series bool `json:"series,omitempty" example:"true" doc:"Also stops the room's series. If the room has already ended, the current occurrence is ended."`
	}
	// EndResult is the state of a room after an operator has ended it.
	EndResult struct {
		AlreadyEnded bool           `json:"alreadyEnded"`
		Pending      bool           `json:"pending"` // the control log does not have the decision yet
		Room         rotunda.RoomID `json:"room"`
		State        room.Phase     `json:"state"`
		Series       string         `json:"series,omitempty"` // SeriesStopped, SeriesContinues, or empty if the room has no series that is running
	}
	// TakedownResult names the room whose replay was taken down.
	TakedownResult struct {
		Room rotunda.RoomID `json:"room"`
	}
	listenInCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's ID."`
		Ticket string `query:"ticket" doc:"The ticket from listenIn."`
	}
)

// The values of EndResult.Series.
const (
	SeriesStopped   = "stopped"
	SeriesContinues = "continues"
)

// outside ends the description of each route that names a room. These routes are unguarded, because operators may enter private rooms.
const outside = " For a room that is restricted to other regions, the response is an error of type elsewhere that lists the nodes to use."

// The actions on rooms.
var (
	AdminRoomStats = actions.Declare("GET /v1/moderation/rooms/{room}/stats", (*routes).roomStats, api.Operation{
		ID: "getRoomStats", Method: http.MethodGet, Path: "/rooms/{room}/stats", Summary: "Get a room's audience statistics", Audit: api.NotAudited,
		About: "Returns the peak, the attendance and the waits of any room, including a private or ended one, in the format of `rotunda rooms stats --json`." + outside,
		Guard: api.Unguarded, Errors: unavailable(),
	})
	AdminEndRoom = actions.Declare("POST /v1/moderation/rooms/{room}/end", (*routes).endRoom, api.Operation{
		ID: "endRoomAsOperator", Method: http.MethodPost, Path: "/rooms/{room}/end", Summary: "End any room", Audit: api.AuditChange.As("endRoom"),
		About: "Also works while the control log is unavailable, unless series is set." + outside,
		Guard: api.Unguarded, Status: http.StatusNoContent, Errors: unavailable(http.StatusConflict, http.StatusGatewayTimeout),
	})
	AdminTakeDown = actions.Declare("POST /v1/moderation/rooms/{room}/takedown", (*routes).takeDown, api.Operation{
		ID: "takeDownReplay", Method: http.MethodPost, Path: "/rooms/{room}/takedown", Summary: "Take a replay down", Audit: api.AuditChange,
		About: "Permanently deletes the recording of an ended room, and records the reason in the audit log." + outside,
		Guard: api.Unguarded, Status: http.StatusNoContent, Errors: unavailable(http.StatusConflict, http.StatusGatewayTimeout),
	})
)

func (a *routes) registerOperatorRooms() {
	feature.RegisterOperator(a, api.Operation{
		ID: "listLiveRooms", Method: http.MethodGet, Path: "/rooms", Summary: "List all live rooms",
		About: "Includes unlisted and private rooms. Rooms that are restricted to other regions appear without their details.",
		Audit: api.NotAudited, Errors: unavailable(),
	}, a.listLiveRooms)
	feature.RegisterOperator(a, api.Operation{
		ID: "traceRoom", Method: http.MethodGet, Path: "/rooms/{room}/trace", Summary: "Trace a room",
		About: "Returns the paths of the room's audio, with delay and loss at each hop, in the format of `rotunda trace --json`. The room's " +
			"listeners is the count that the room shows. A node's listeners counts sessions, including those of speakers and bots. " +
			"The response also has the room's host, description, startsAt, repeat and cancelled; owner, if another user than the host owns the " +
			"room or its replay; and recorded, which is true if the room has ended and still has a recording." + outside,
		Audit: api.NotAudited, Guard: api.Unguarded, Errors: unavailable(),
	}, func(ctx context.Context, in *api.RoomCall) (*api.BodyOf[any], error) {
		s, err := a.Enter(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		if !a.host.Node.Started() {
			return nil, fmt.Errorf("the node is starting: %w", api.ErrOverloaded)
		}
		path, err := a.host.Rooms.Trace(ctx, s.ID)
		return &api.BodyOf[any]{Body: a.roomTrace(s, path)}, err
	})
	feature.RegisterOperator(a, api.Operation{
		ID: "listenIn", Method: http.MethodPost, Path: "/rooms/{room}/listen", Summary: "Listen to a room", Status: http.StatusCreated,
		About: "Returns the URL of the room's audio, even if the room is private or locked. The operator counts as a listener, but does " +
			"not appear among the participants. The request is recorded in the audit log." + outside,
		Audit: api.AuditChange, Guard: api.Unguarded, Errors: unavailable(http.StatusConflict),
	}, a.listenIn)
	api.RegisterStream(a, api.Operation{
		ID: "streamListenIn", Method: http.MethodGet, Path: "/v1/operator/rooms/{room}/listen.opus", Tag: "Operator", Summary: "Stream a room to an operator",
		About: "The URL that listenIn returns.", IgnoresUnknownQuery: true, Consistency: api.Preferred, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The audio stream.", Types: []string{"audio/ogg"}, Binary: true}},
		Edge:      api.Redirect, Tokens: api.NoTokens, Audit: api.NotAudited, Guard: api.Unguarded,
	}, a.streamListenIn)
}

func (a *routes) roomTrace(s *room.State, path trace.Room) roomTrace {
	summary, text := s.Summary(), s.Text()
	t := roomTrace{
		Room: path, Host: a.known(s.Host, summary.HostName), Recorded: a.recorded(summary),
		Description: text.Description, StartsAt: s.Details.StartsAt, Repeat: s.Series.Repeat.Rule, Cancelled: s.Cancelled(),
	}
	t.Title = text.Title
	if owner, name := s.Responsible(); owner != s.Host {
		t.Owner = a.known(owner, name)
	}
	return t
}

// recorded reports whether a room has ended and has a recording that can be played or taken down.
func (a *routes) recorded(s room.Summary) bool {
	return s.Recorded && !s.RecordingExpired(a.cfg.Now(), a.Offers().RecordingKeep())
}

func (a *routes) takeDown(ctx context.Context, in *ReasonCall) (TakedownResult, error) {
	s, err := a.Enter(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return TakedownResult{}, err
	}
	reason, err := sanitize.Line(in.Body.Text(), people.ReasonMax)
	if err != nil {
		return TakedownResult{}, fmt.Errorf("reason: %w: %w", room.ErrInvalid, err)
	}
	if s.Recording.Since.IsZero() {
		return TakedownResult{}, fmt.Errorf("%w: the room has no recording", api.ErrNothingKept)
	}
	_, err = a.cfg.Control.Do(ctx, s.ID, api.OperatorActor(), room.DeleteRecording{})
	return TakedownResult{Room: s.ID}, a.Audited(ctx, audit.Entry{Room: s.ID, Detail: reason}, err)
}

func (a *routes) listLiveRooms(ctx context.Context, in *liveRoomsCall) (*api.PageOf[liveRoomsBody], error) {
	all := a.liveRooms(ctx, in.Search)
	where := func(r *liveRoom) api.Place { return api.Place{Rank: -int64(r.Listeners), ID: string(r.ID)} }
	slices.SortFunc(all, func(x, y *liveRoom) int { return where(x).Compare(where(y)) })
	some, next, err := api.Page(all, where, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	body := liveRoomsBody{Rooms: some, Total: len(all), NextCursor: next}
	if id := rotunda.RoomID(strings.ToLower(strings.TrimSpace(in.Search))); len(all) == 0 && id.Valid() == nil {
		body.Other = a.otherRoom(ctx, id)
	}
	return &api.PageOf[liveRoomsBody]{Link: api.NextLink("/v1/operator/rooms", map[string]string{"q": in.Search}, in.Limit, next), Body: body}, nil
}

// otherRoom returns the room with an ID, or nil if there is none. While the log is unavailable, it finds only the rooms in the directory.
func (a *routes) otherRoom(ctx context.Context, id rotunda.RoomID) *otherRoom {
	if s, ok := a.cfg.Control.Directory.Room(id); ok {
		return &otherRoom{ID: id, Title: s.Title, State: s.State}
	}
	if !a.cfg.Control.Available() {
		return nil
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if _, outside := errors.AsType[*control.Outside](err); outside {
		return &otherRoom{ID: id}
	}
	if err != nil {
		return nil
	}
	return &otherRoom{ID: id, Title: s.Text().Title, State: s.Phase}
}

// liveRooms returns the live rooms whose ID, title or host's name contains a text.
func (a *routes) liveRooms(ctx context.Context, search string) []*liveRoom {
	reports, key := a.cfg.People.Reports.OpenByRoom(), sanitize.SearchKey(search)
	live, listeners := a.cfg.Control.LiveRooms(), a.ListenerCounts()
	all := make([]*liveRoom, 0, len(live))
	for _, s := range live {
		if !strings.Contains(strings.ToLower(string(s.ID)), key) && (!s.Mentions(key) || !sanitize.Contains(search, s.Title, s.HostName)) {
			continue
		}
		all = append(all, &liveRoom{
			ID: s.ID, Title: s.Title, Visibility: cmp.Or(s.Visibility, room.Public), Host: s.Host, HostName: s.HostName, Language: s.Language, StartedAt: s.StartedAt,
			Home: s.Home, Standby: s.Standby, Speakers: s.Speakers, Listeners: listeners[s.ID], Locked: s.Locked, Reports: reports[s.ID], Regions: s.Regions,
		})
	}
	if !a.cfg.Control.Directory.HasRoomsElsewhere() {
		return all
	}
	for _, r := range a.collector.restrictedRooms(ctx) {
		if _, here := a.cfg.Control.Directory.Room(r.ID); here || !sanitize.Contains(search, string(r.ID)) {
			continue
		}
		if url := a.NodeIn(r.Regions); url != "" {
			all = append(all, &liveRoom{ID: r.ID, Home: r.Home, Regions: r.Regions, Reports: reports[r.ID], Elsewhere: url})
		}
	}
	return all
}

func (a *routes) endRoom(ctx context.Context, in *EndCall) (EndResult, error) {
	s, err := a.Enter(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return EndResult{}, err
	}
	options := cmp.Or(in.Body, &EndBody{})
	current, err := a.cfg.Control.CurrentOccurrence(ctx, s)
	if err != nil && options.Series {
		return EndResult{}, err
	}
	var series string
	if current = cmp.Or(current, s); current.Series.Active() {
		series = SeriesContinues
	}
	if options.Series {
		s = current
	}
	if options.Series && s.Series.Active() { // first, because the end would create the next occurrence
		_, err = a.cfg.Control.Do(ctx, s.ID, api.OperatorActor(), room.SetRepeat{})
		if err = a.Audited(ctx, api.CommandEntry("stopRepeat", s.ID, room.SetRepeat{}), err); err != nil {
			return EndResult{}, err
		}
		series = SeriesStopped
	}
	result := EndResult{Room: s.ID, State: room.Ended, AlreadyEnded: s.Phase == room.Ended || a.cfg.Control.EndPending(s.ID), Series: series}
	cmd := api.EndCommand(a.cfg.Presence, s.ID, options.Reason)
	cmd.Operator = true
	_, err = a.cfg.Control.Do(ctx, s.ID, api.OperatorActor(), cmd)
	result.Pending = a.cfg.Control.EndPending(s.ID)
	return result, a.Audited(ctx, api.CommandEntry("endRoom", s.ID, cmd), err)
}

func (a *routes) listenIn(ctx context.Context, in *api.RoomCall) (*api.BodyOf[listenTicket], error) {
	s, err := a.Enter(ctx, rotunda.RoomID(in.Room))
	switch {
	case err != nil:
		return nil, err
	case s.Phase == room.Ended:
		return nil, room.ErrEnded
	case s.Phase != room.Live:
		return nil, room.ErrNotLive
	}
	raw, expires, err := a.MintListenTicket(api.ClaimsOf(ctx), s.ID, ticketLifetime)
	if err != nil {
		return nil, err
	}
	a.Audit(ctx, audit.Entry{Action: "listenIn", Room: s.ID})
	return &api.BodyOf[listenTicket]{Body: listenTicket{URL: "/v1/operator/rooms/" + string(s.ID) + "/listen.opus?ticket=" + raw, Expires: expires}}, nil
}

func (a *routes) streamListenIn(ctx context.Context, in *listenInCall) (api.Stream, error) {
	id := rotunda.RoomID(in.Room)
	c, until, err := a.CheckListenTicket(in.Ticket)
	if err != nil || c.Room != id || !a.cfg.Now().Before(until) || a.cfg.People.Refused(c) != nil {
		return nil, fmt.Errorf("the ticket is missing, expired or not valid for this room: %w", room.ErrForbidden)
	}
	if _, err := a.Enter(ctx, id); err != nil {
		return nil, err
	}
	holder := access.Holder{Claims: c, Visitor: room.Visitor{User: c.User, Ticket: true, Inspecting: true}}
	serve, err := a.listen(ctx, id, access.Request{Holder: holder, Until: until})
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		if r.Method == http.MethodHead {
			cancel()
		}
		serve(w, r.WithContext(ctx))
		return nil
	}, nil
}
