package routes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/api/feed"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/etag"
)

// Inputs of the calls about rooms. A room's id is not checked by the schema: a malformed one is as unknown as any other.
type (
	createBody struct {
		Title       string            `json:"title" minLength:"1" maxLength:"480" example:"What the tide leaves behind" doc:"1 to 120 characters."`
		Description string            `json:"description,omitempty" maxLength:"8000" example:"A walk along the shore, and who lives there." doc:"At most 2,000 characters. Line breaks are allowed."`
		Rules       string            `json:"rules,omitempty" maxLength:"16000" example:"One at a time." doc:"At most 4,000 characters. Line breaks are allowed."`
		Mode        room.Mode         `json:"mode,omitempty" enum:"discussion,qa,lecture,rotation" example:"discussion" doc:"The policy preset. Defaults to discussion."`
		Tags        []string          `json:"tags,omitempty" nullable:"false" maxItems:"8" example:"[\"sea\"]" doc:"Up to 8, of 1 to 32 characters each."`
		Language    string            `json:"language,omitempty" maxLength:"35" example:"en" doc:"A language tag (RFC 5646)."`
		StartsAt    *time.Time        `json:"startsAt,omitempty" example:"2027-12-24T18:00:00Z" doc:"The scheduled start time, at most two years ahead. If omitted, the room goes live immediately."`
		Repeat      *repeatBody       `json:"repeat,omitempty" doc:"Makes the room recurring. Requires startsAt."`
		Askers      []rotunda.UserID  `json:"askers,omitempty" nullable:"false" maxItems:"200" example:"[\"g_7h2k9m4p\"]" doc:"The users who may ask to speak when policy.requests is list."`
		Policy      room.PolicyEdit   `json:"policy,omitempty" doc:"Overrides for the mode's default policy."`
		Regions     []rotunda.Region  `json:"regions,omitempty" nullable:"false" maxItems:"16" doc:"Restricts the room's audio and content to these regions. The list must include this node's region and cannot be changed later. If omitted, the room is unrestricted."`
		Hitless     room.Hitless      `json:"hitless,omitempty" enum:"program,off" doc:"Redundancy between nodes. program sends audio over two paths, so a node failure causes no audible gap. off uses one path and half the traffic. Cannot be changed later. If omitted, each node uses its own configuration." example:"off"`
		Visibility  room.Visibility   `json:"visibility,omitempty" enum:"public,unlisted,private" example:"public" doc:"Public rooms are listed. Unlisted rooms are open to everyone who has the link. Private rooms are visible only to admitted users. Defaults to the rooms.visibility setting."`
		Admission   *AdmissionFields  `json:"admission,omitempty" doc:"Who may enter a private room, besides holders of a token for it."`
		External    string            `json:"externalId,omitempty" maxLength:"512" example:"lesson-42" doc:"Your own ID for the room, at most 128 characters. It appears in the room, its events and room lists, and you can filter lists by it. Everyone who can see the room can read it."`
		Host        *assignedHostBody `json:"host,omitempty" doc:"The room's host, if that is not the caller. Requires the scope room:assign-host. The caller does not join the room."`
		Show        rotunda.UserID    `json:"show,omitempty" maxLength:"64" example:"" doc:"The show that owns the room. The caller must be on its team."`
		Record      bool              `json:"record,omitempty" example:"false" doc:"Switches recording on, in every occurrence of a recurring room. The host owns the recording. This counts as the host's consent only if the host is the caller, and only for the first occurrence."`
		Attendance  bool              `json:"attendance,omitempty" example:"false" doc:"Keeps track of which signed-in users listen, and for how long. See getAttendance. Cannot be changed later."`
	}
	editBody struct {
		Title       *string           `json:"title,omitempty" minLength:"1" maxLength:"480" example:"What the tide brings back" doc:"1 to 120 characters."`
		TitleScope  room.TitleScope   `json:"titleScope,omitempty" enum:"room,chapter" example:"room" doc:"Keeps later occurrences from inheriting the title. With chapter, the room must be live, and gets its own title back when it ends."`
		SkipLater   bool              `json:"skipLater,omitempty" example:"false" doc:"Lets startsAt pass later occurrences of a series, which then do not take place."`
		Description *string           `json:"description,omitempty" maxLength:"8000" example:"A walk along the shore." doc:"At most 2,000 characters. Line breaks are allowed."`
		Rules       *string           `json:"rules,omitempty" maxLength:"16000" example:"One at a time." doc:"At most 4,000 characters. Line breaks are allowed."`
		Mode        *room.Mode        `json:"mode,omitempty" enum:"discussion,qa,lecture,rotation" example:"qa" doc:"Changing the mode also applies its default policy."`
		Tags        *[]string         `json:"tags,omitempty" nullable:"false" maxItems:"8" example:"[\"sea\"]" doc:"Replaces all tags."`
		Language    *string           `json:"language,omitempty" maxLength:"35" example:"en" doc:"A language tag (RFC 5646)."`
		StartsAt    *time.Time        `json:"startsAt,omitempty" example:"2027-12-24T19:00:00Z" doc:"Can be changed only while the room is scheduled."`
		Askers      *[]rotunda.UserID `json:"askers,omitempty" nullable:"false" maxItems:"200" example:"[\"g_7h2k9m4p\"]" doc:"Replaces the list of users who may ask to speak."`
		Policy      room.PolicyEdit   `json:"policy,omitempty" doc:"The policy fields to change."`
	}
	getCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		IfNoneMatch string `header:"If-None-Match" example:"\"17\"" doc:"The ETag of a cached copy. The response is 304 if that copy is current."`
	}
	getAnswer struct {
		Status int
		ETag   string `header:"ETag" example:"\"17\"" doc:"The room's sequence number."`
		Vary   string `header:"Vary" example:"Authorization" doc:"Parts of the response depend on the caller."`
		Body   live.View
	}
	createAnswer struct {
		Location string `header:"Location" example:"/v1/rooms/k3v9q7m2x4ab" doc:"The new room."`
		ETag     string `header:"ETag" example:"\"1\"" doc:"The room's sequence number."`
		Body     live.View
	}
)

// registerLife adds how a room begins, ends and is erased.
func (a *routes) registerLife() {
	const tag, one = "Rooms", "/v1/rooms/{room}"
	api.Register(a, api.Operation{
		ID: "eraseRoom", Storage: api.Unbudgeted, Method: http.MethodDelete, Path: one, Tag: tag, Summary: "Erase a room",
		About: "Permanently deletes the room's details, participants, user-written text and moderation log on every node. A room " +
			"that has not ended is ended. Backups of the control log keep the data until they are deleted. Requires the host " +
			"role or an operator token.",
		NeedsToken: true, Status: http.StatusNoContent,
		Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		Edge:   api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange,
	}, a.eraseRoom)
	api.Command(a, api.Operation{
		ID: "startRoom", Method: http.MethodPost, Path: one + "/start", Tag: tag, Summary: "Start a scheduled room", About: "Requires the host role.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.Start{} })
	api.Command(a, api.Operation{
		ID: "endRoom", Storage: api.Unbudgeted, Method: http.MethodPost, Path: one + "/end", Tag: tag, Summary: "End a room",
		About: "An ended room cannot be restarted. Ending a scheduled room cancels it. If the room is recurring, its next occurrence " +
			"is created. Requires the host role or an operator token.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[*api.ReasonBody]) (string, room.Command) {
		return in.Room, api.EndCommand(a.cfg.Presence, rotunda.RoomID(in.Room), in.Body.Text())
	})
}

func (a *routes) registerRooms() {
	const tag, one = "Rooms", "/v1/rooms/{room}"
	a.registerLobby()
	a.registerLife()
	a.registerAdmission()
	a.registerSeries()
	api.Register(a, api.Operation{
		ID: "createRoom", Method: http.MethodPost, Path: "/v1/rooms", Tag: tag, Summary: "Create a room",
		About: "The room goes live immediately unless startsAt is set. The caller becomes its host, on stage and muted, unless " +
			"host names another user. The setting tokens.create_rooms decides which tokens may create rooms. By default, those of guests may not.",
		Status: http.StatusCreated, NeedsToken: true, Rate: a.limits.Rooms,
		Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		Edge:   api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createRoom)
	api.Register(a, api.Operation{
		ID: "getRoom", Method: http.MethodGet, Path: one, Tag: tag, Summary: "Get a room",
		About: "Returns the room's full state. With a token, the response also includes data that is private to the caller, such as " +
			"warnings and proposed links. To read your own write at another node, send its ETag in the header Rotunda-After.",
		AcceptsToken: true,
		Errors:       []int{http.StatusNotModified, http.StatusServiceUnavailable},
		Edge:         api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.NotAudited,
	}, a.getRoom)
	api.Command(a, api.Operation{
		ID: "editRoom", Method: http.MethodPatch, Path: one, Tag: tag, Summary: "Update a room",
		About: "Omitted fields are unchanged. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[editBody]) (string, room.Command) {
		b := in.Body
		return in.Room, room.Edit{
			Title: b.Title, Description: b.Description, Rules: b.Rules, Mode: b.Mode, Tags: b.Tags, Language: b.Language,
			StartsAt: b.StartsAt, Askers: b.Askers, Policy: b.Policy, TitleScope: b.TitleScope, SkipLater: b.SkipLater,
		}
	})
	api.Command(a, api.Operation{
		ID: "muteAll", Method: http.MethodPost, Path: one + "/mute-all", Tag: tag, Summary: "Mute everyone", Consistency: api.Urgent,
		About: "Mutes everyone with a lower role than the caller. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.MuteAll{} })
	api.Command(a, api.Operation{
		ID: "lock", Method: http.MethodPut, Path: one + "/lock", Tag: tag, Summary: "Lock a room", Consistency: api.Urgent,
		About: "New listeners cannot join. Current listeners stay and can reconnect. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.Lock{Key: rand.Text()} })
	api.Command(a, api.Operation{
		ID: "unlock", Method: http.MethodDelete, Path: one + "/lock", Tag: tag, Summary: "Unlock a room", About: "Requires the host or co-host role.",
		Storage: api.Reserved,
		Edge:    api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.Unlock{} })
	api.Command(a, api.Operation{
		ID: "refreshRoom", Method: http.MethodPost, Path: one + "/refresh", Tag: tag, Summary: "Announce the room's topic again",
		About: "Sends everyone an event with the number of users who joined since the last refresh. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) {
		c := room.Refresh{}
		if a.cfg.Presence != nil {
			c.Joined = a.cfg.Presence.Joined(rotunda.RoomID(in.Room))
		}
		return in.Room, c
	})
	a.registerRoomFeed()
}

func (a *routes) createRoom(ctx context.Context, in *api.BodyOf[createBody]) (*createAnswer, error) {
	c, b := api.ClaimsOf(ctx), in.Body
	actor, err := access.Actor(c, "") // a token of one room is not good for making others
	if err != nil {
		return nil, err
	}
	if b.Show == "" && !a.cfg.Creator.Allows(c) {
		return nil, errCreator
	}
	showName, err := a.nameForRooms(ctx, b.Show)
	if err != nil {
		return nil, err
	}
	actor.Avatar = a.AvatarOf(ctx, c.User)
	visibility := cmp.Or(b.Visibility, a.cfg.Visibility, room.Public)
	host, err := a.assignedHost(ctx, c, b.Host)
	if err != nil {
		return nil, err
	}
	if err := a.checkOptions(b); err != nil {
		return nil, err
	}
	if err := a.AdmitRoom(c, cmp.Or(host.User, c.User)); err != nil {
		return nil, err
	}
	id, s, err := a.cfg.Control.Create(ctx, actor, room.Create{
		Title: b.Title, Description: b.Description, Rules: b.Rules, Mode: b.Mode, Tags: b.Tags, Language: b.Language,
		StartsAt: b.StartsAt, Askers: b.Askers, Policy: b.Policy, Node: a.cfg.Self.ID, Fence: slices.Sorted(slices.Values(b.Regions)), Hitless: b.Hitless,
		Show: b.Show, ShowName: showName, External: b.External, Origin: a.origin(ctx),
		Admission: b.Admission.command(&visibility), Repeat: b.Repeat.command(), Host: host, Record: b.Record, Attendance: b.Attendance,
	})
	if err != nil {
		return nil, err
	}
	reader := room.Reader{User: access.ReaderOf(c, s)}
	if host.User != "" {
		reader.User = room.ManagerReader
	}
	return &createAnswer{Location: "/v1/rooms/" + string(id), ETag: api.ETag(s), Body: a.RoomView(s, reader)}, nil
}

func (a *routes) getRoom(ctx context.Context, in *getCall) (*getAnswer, error) {
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
	if err == nil && !s.Erased.At.IsZero() {
		err = api.ErrErased
	}
	if err != nil {
		return nil, err
	}
	c, _ := api.OptionalClaims(ctx)
	reader := access.ReaderOf(c, s)
	if etag.Matches(in.IfNoneMatch, api.ETag(s)) && !feed.Personal(s, reader) {
		return &getAnswer{Status: http.StatusNotModified, ETag: api.ETag(s), Vary: "Authorization"}, nil
	}
	return &getAnswer{Status: http.StatusOK, ETag: api.ETag(s), Vary: "Authorization", Body: a.RoomView(s, room.Reader{User: reader})}, nil
}

func (a *routes) eraseRoom(ctx context.Context, in *api.RoomCall) (*struct{}, error) {
	id, c := rotunda.RoomID(in.Room), api.ClaimsOf(ctx)
	actor, _, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	if c.Administers(id) {
		err = a.Audited(ctx, audit.Entry{Room: id}, a.cfg.Control.Erase(ctx, id, api.OperatorActor()))
	} else {
		err = a.cfg.Control.Erase(ctx, id, actor)
	}
	if err != nil {
		return nil, err
	}
	if err := a.cfg.People.NoteErased(ctx, id); err != nil {
		a.cfg.Logger.Warn("cannot note an erasure in the user stream, so a restore could undo it", "room", id, "error", err)
	}
	return nil, nil
}

// assignedHostBody names the host in a request that creates a room.
type assignedHostBody struct {
	ID   rotunda.UserID `json:"id" minLength:"1" maxLength:"64" example:"u17" doc:"The host's user ID, as in the sub claim of their token."`
	Name string         `json:"name" minLength:"1" maxLength:"256" example:"Grace" doc:"The host's display name, at most 64 characters. A name in their profile takes precedence."`
}

// assignedHost checks that the holder of c may name the host b. It returns the zero value if the caller is the host.
func (a *routes) assignedHost(ctx context.Context, c token.Claims, b *assignedHostBody) (room.AssignedHost, error) {
	switch {
	case b == nil || b.ID == c.User:
		return room.AssignedHost{}, nil
	case !c.AssignHost:
		return room.AssignedHost{}, fmt.Errorf("host: naming another user requires a token with the scope %s: %w", token.ScopeAssignHost, room.ErrForbidden)
	case errors.Is(a.cfg.People.Refused(token.Claims{User: b.ID}), people.ErrBanned):
		return room.AssignedHost{}, fmt.Errorf("host: %s is banned from this mesh: %w", b.ID, room.ErrConflict)
	}
	profile, _ := a.ProfileOf(ctx, b.ID)
	return room.AssignedHost{User: b.ID, Name: cmp.Or(profile.Name, b.Name)}, nil
}

// checkOptions returns an error if a new room asks for something that this node cannot provide.
func (a *routes) checkOptions(b createBody) error {
	if err := a.CheckRecording(); err != nil && b.Record {
		return err
	}
	if b.Attendance && !a.Offers().Attendance {
		return errNoAttendance
	}
	return a.CheckPolicy(b.Policy)
}
