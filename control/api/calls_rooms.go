package api

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// Inputs of the calls about rooms. A room's id is not checked by the schema: a malformed one is as unknown as any other.
type (
	roomCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	}
	// roomAnd is a call about a room with a body, bodyOf a call or an answer that is nothing but a body.
	roomAnd[B any] struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body B
	}
	bodyOf[B any] struct{ Body B }
	policyBody    struct {
		SpeakersMax *int           `json:"speakersMax,omitempty" minimum:"1" maximum:"100" example:"20" doc:"How many people may be on stage, the host included."`
		CohostsMax  *int           `json:"cohostsMax,omitempty" minimum:"0" maximum:"100" example:"4" doc:"How many co-hosts there may be."`
		Requests    *room.Asking   `json:"requests,omitempty" enum:"everyone,list,invited,closed" example:"everyone" doc:"Who may ask to speak."`
		FloorLock   *bool          `json:"floorLock,omitempty" example:"false" doc:"Whether only one microphone may be open at a time."`
		MuteOnEntry *bool          `json:"muteOnEntry,omitempty" example:"false" doc:"Whether a microphone is muted when it comes into the room; one that moves to another node while it is open stays open."`
		Reactions   *room.Reacting `json:"reactions,omitempty" enum:"everyone,stage,nobody" example:"everyone" doc:"Who may react."`
		WarningsMax *int           `json:"warningsMax,omitempty" minimum:"0" maximum:"100" example:"3" doc:"With this warning the sanction follows; 0: never."`
		Sanction    *room.Sanction `json:"sanction,omitempty" enum:"mute,remove,ban" example:"remove" doc:"What follows too many warnings."`
		Turn        *room.Seconds  `json:"turnSeconds,omitempty" example:"120" doc:"How long a turn lasts in rotation, in seconds."`
		HostHold    *room.Seconds  `json:"hostHoldSeconds,omitempty" example:"30" doc:"How long the host may be away before the role passes on, in seconds."`
		HoldMax     *room.Seconds  `json:"holdMaxSeconds,omitempty" example:"300" doc:"How long the room waits with nobody on stage who could be host, in seconds."`
		ReturnMax   *room.Seconds  `json:"returnMaxSeconds,omitempty" example:"600" doc:"Until when a host who was away gets the room back on coming back, in seconds."`
		ArriveMax   *room.Seconds  `json:"arriveMaxSeconds,omitempty" example:"3600" doc:"How long the room waits at its beginning until somebody comes on stage, in seconds; an hour where nothing is said."`
	}
	createBody struct {
		Title       string           `json:"title" minLength:"1" maxLength:"480" example:"What the tide leaves behind" doc:"1 to 120 characters."`
		Description string           `json:"description,omitempty" maxLength:"8000" example:"A walk along the shore, and who lives there." doc:"At most 2,000 characters, in lines."`
		Rules       string           `json:"rules,omitempty" maxLength:"16000" example:"One at a time." doc:"At most 4,000 characters, in lines."`
		Mode        room.Mode        `json:"mode,omitempty" enum:"discussion,qa,lecture,rotation" example:"discussion" doc:"A preset of the policy; discussion where none is named."`
		Tags        []string         `json:"tags,omitempty" nullable:"false" maxItems:"8" example:"[\"sea\"]" doc:"Up to 8, of 1 to 32 characters each."`
		Language    string           `json:"language,omitempty" maxLength:"35" example:"en" doc:"A language tag (RFC 5646)."`
		StartsAt    *time.Time       `json:"startsAt,omitempty" example:"2099-12-24T18:00:00Z" doc:"When it is planned to start; a room without it is live at once."`
		Askers      []rotunda.UserID `json:"askers,omitempty" nullable:"false" maxItems:"200" example:"[\"g_7h2k9m4p\"]" doc:"Who may ask to speak where policy.requests is list."`
		Policy      *policyBody      `json:"policy,omitempty" doc:"What differs from the mode's usual policy."`
		Regions     []rotunda.Region `json:"regions,omitempty" nullable:"false" maxItems:"16" doc:"Keeps the room's audio and content in these regions, for good; the one of the node that is asked must be among them. Without them the room may be anywhere."`
		Hitless     room.Hitless     `json:"hitless,omitempty" enum:"program,off" doc:"By how many ways the sound travels between nodes, for good: program, two, and a dead node is not heard; off, one, for half the traffic. Without it each node goes by its configuration." example:"off"`
		Visibility  room.Visibility  `json:"visibility,omitempty" enum:"public,unlisted,private" example:"public" doc:"Public rooms are listed. Unlisted rooms are open to everyone who has the link. Private rooms exist only for those whom they admit. Default: the mesh's rooms.visibility."`
		Admission   *AdmissionFields `json:"admission,omitempty" doc:"Who may enter a private room, besides holders of a token for it."`
		External    string           `json:"externalId,omitempty" maxLength:"512" example:"lesson-42" doc:"Your own id of the room, at most 128 characters: the room, its events and lists have it, and lists find it. Everyone who can see the room can read it."`
	}
	editBody struct {
		Title       *string           `json:"title,omitempty" minLength:"1" maxLength:"480" example:"What the tide brings back" doc:"1 to 120 characters."`
		Description *string           `json:"description,omitempty" maxLength:"8000" example:"A walk along the shore." doc:"At most 2,000 characters, in lines."`
		Rules       *string           `json:"rules,omitempty" maxLength:"16000" example:"One at a time." doc:"At most 4,000 characters, in lines."`
		Mode        *room.Mode        `json:"mode,omitempty" enum:"discussion,qa,lecture,rotation" example:"qa" doc:"Brings its usual policy with it."`
		Tags        *[]string         `json:"tags,omitempty" nullable:"false" maxItems:"8" example:"[\"sea\"]" doc:"Replaces all tags."`
		Language    *string           `json:"language,omitempty" maxLength:"35" example:"en" doc:"A language tag (RFC 5646)."`
		StartsAt    *time.Time        `json:"startsAt,omitempty" example:"2099-12-24T19:00:00Z" doc:"Only while the room is scheduled."`
		Askers      *[]rotunda.UserID `json:"askers,omitempty" nullable:"false" maxItems:"200" example:"[\"g_7h2k9m4p\"]" doc:"Replaces the list of who may ask."`
		Policy      *policyBody       `json:"policy,omitempty" doc:"What is to change in the policy."`
	}
	reasonBody struct {
		Reason string `json:"reason,omitempty" maxLength:"1120" example:"Thank you all." doc:"At most 280 characters; it stands in the room's record."`
	}
	getCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		IfNoneMatch string `header:"If-None-Match" example:"\"17\"" doc:"The ETag of what is known already: 304 when nothing has changed."`
	}
	getAnswer struct {
		Status int
		ETag   string `header:"ETag" example:"\"17\"" doc:"The room's sequence number."`
		Vary   string `header:"Vary" example:"Authorization" doc:"Some of it is for some readers only."`
		Body   roomBody
	}
	createAnswer struct {
		Location string `header:"Location" example:"/v1/rooms/k3v9q7m2x4ab" doc:"The new room."`
		ETag     string `header:"ETag" example:"\"1\"" doc:"The room's sequence number."`
		Body     roomBody
	}
	eventsCall struct {
		Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		LastEventID string `header:"Last-Event-ID" example:"17" doc:"The id of the event seen last: the stream goes on after it."`
		Brief       bool   `query:"brief" example:"true" doc:"For pages in a large room: leaves out the requests to speak that the reader does nothing with, and says of who is there only what has changed."`
	}
)

func (p *policyBody) edit() room.PolicyEdit {
	if p == nil {
		return room.PolicyEdit{}
	}
	return room.PolicyEdit{
		SpeakersMax: p.SpeakersMax, CohostsMax: p.CohostsMax, Requests: p.Requests, FloorLock: p.FloorLock, MuteOnEntry: p.MuteOnEntry,
		Reactions: p.Reactions, WarningsMax: p.WarningsMax, Sanction: p.Sanction, Turn: p.Turn, HostHold: p.HostHold, HoldMax: p.HoldMax,
		ReturnMax: p.ReturnMax, ArriveMax: p.ArriveMax,
	}
}

func (b *reasonBody) text() string {
	if b == nil {
		return ""
	}
	return b.Reason
}

// registerLife adds how a room begins, ends and is erased.
func (a *API) registerLife() {
	const tag, one = "Rooms", "/v1/rooms/{room}"
	register(a, operation{
		id: "eraseRoom", method: http.MethodDelete, path: one, tag: tag, summary: "Erase a room",
		about: "Takes out what the room says of itself, who was there and what people wrote, with its moderation record, on every node and for good; a room " +
			"that goes on ends. Backups of the control log have it until they are deleted. The host, and the operator.",
		user: true, status: http.StatusNoContent,
		errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
	}, a.eraseRoom)
	command(a, operation{
		id: "startRoom", method: http.MethodPost, path: one + "/start", tag: tag, summary: "Start a scheduled room", about: "The host.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.Start{} })
	command(a, operation{
		id: "endRoom", method: http.MethodPost, path: one + "/end", tag: tag, summary: "End a room", about: "For good. The host, and the operator.", operator: true,
	}, func(in *roomAnd[*reasonBody]) (string, room.Command) {
		c := room.End{Reason: in.Body.text()}
		if a.cfg.Presence != nil {
			c.Listeners, c.Heard = a.cfg.Presence.Listeners(rotunda.RoomID(in.Room)) // a short room is counted at no other time
		}
		return in.Room, c
	})
}

func (a *API) registerRooms() {
	const tag, one = "Rooms", "/v1/rooms/{room}"
	a.registerLobby()
	a.registerLife()
	a.registerAdmission()
	register(a, operation{
		id: "createRoom", method: http.MethodPost, path: "/v1/rooms", tag: tag, summary: "Create a room",
		about: "Live at once, or scheduled where startsAt is given. The caller is its host, on stage and muted. Where the operator does " +
			"not let everybody open rooms, the token needs the scope room:create.",
		status: http.StatusCreated, user: true, rate: a.limits.rooms,
		errors: []int{http.StatusForbidden, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
	}, a.createRoom)
	register(a, operation{
		id: "getRoom", method: http.MethodGet, path: one, tag: tag, summary: "Get a room",
		about:  "Everything a newcomer needs in one answer. With a token, also what is for that person only: warnings, proposed links.",
		known:  true,
		errors: []int{http.StatusNotModified, http.StatusServiceUnavailable},
	}, a.getRoom)
	command(a, operation{
		id: "editRoom", method: http.MethodPatch, path: one, tag: tag, summary: "Change a room",
		about: "What is not named stays as it is. Host and co-hosts.",
	}, func(in *roomAnd[editBody]) (string, room.Command) {
		b := in.Body
		return in.Room, room.Edit{
			Title: b.Title, Description: b.Description, Rules: b.Rules, Mode: b.Mode, Tags: b.Tags, Language: b.Language,
			StartsAt: b.StartsAt, Askers: b.Askers, Policy: b.Policy.edit(),
		}
	})
	command(a, operation{
		id: "muteAll", method: http.MethodPost, path: one + "/mute-all", tag: tag, summary: "Mute everybody",
		about: "Everybody of a lower role than the caller's. Host and co-hosts.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.MuteAll{} })
	command(a, operation{
		id: "lock", method: http.MethodPut, path: one + "/lock", tag: tag, summary: "Lock a room",
		about: "Nobody new is let in to listen; who is in stays, and may come back. Host and co-hosts.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.Lock{Key: rand.Text()} })
	command(a, operation{
		id: "unlock", method: http.MethodDelete, path: one + "/lock", tag: tag, summary: "Unlock a room", about: "Host and co-hosts.",
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.Unlock{} })
	command(a, operation{
		id: "refreshRoom", method: http.MethodPost, path: one + "/refresh", tag: tag, summary: "Tell everybody anew what the room is about",
		about: "Everybody gets the event, with how many have come since the last time. Host and co-hosts.",
	}, func(in *roomCall) (string, room.Command) {
		c := room.Refresh{}
		if a.cfg.Presence != nil {
			c.Joined = a.cfg.Presence.Joined(rotunda.RoomID(in.Room))
		}
		return in.Room, c
	})
	register(a, operation{
		id: "followRoom", method: http.MethodGet, path: one + "/events", tag: tag, summary: "Follow a room's events",
		about: "Server-Sent Events: first a snapshot (the room, as getRoom answers it), then each change as " +
			"{seq, type, at, by, user, patch}, where patch is the JSON merge patch (RFC 7396) from the room before to the room after. " +
			"The id of each is the room's sequence number; Last-Event-ID resumes after it without a gap, also on another node. " +
			"An event that is not for the reader has the type withheld and nothing more; a token says who reads. Counts and reactions come as " +
			"events presence, a few times a second at most and without an id, with the names of those on stage and in the queue who call " +
			"themselves otherwise since ({names: {user: name}}), and the number profiles, which is another one when one of them shows another picture or says something else of themselves; so does move, {edges} as listEdges has them, which asks the " +
			"reader to go on at another node because this one is being emptied, and so does stay, {pass}, for whoever is in a room that is locked: " +
			"with ?pass= another node's WHEP endpoint lets them in again. Who does not read is cut after two seconds. " +
			"With ?brief=true hosts and co-hosts see the first hundred requests to speak and others the first, everybody their own too with its place; " +
			"changes that say nothing else are left out, so that ids have gaps; how many wait comes as the event queue, once in two seconds at most; " +
			"and the events presence_change say only what has changed of who is there, counts once in two seconds at most. Who resumes may get a snapshot.",
		known: true, errors: []int{http.StatusServiceUnavailable}, more: map[string]*huma.Response{"200": a.feedResponse()},
	}, a.followRoom)
}

func (a *API) createRoom(ctx context.Context, in *bodyOf[createBody]) (*createAnswer, error) {
	c, b := claimsOf(ctx), in.Body
	actor, err := Actor(c, "") // a token of one room is not good for making others
	if err != nil {
		return nil, err
	}
	if a.cfg.Creator != CreatorEveryone && !c.Create {
		return nil, errCreator
	}
	visibility, err := a.visibilityFor(b.Visibility)
	if err != nil {
		return nil, err
	}
	id, s, err := a.cfg.Control.Create(ctx, actor, room.Create{
		Title: b.Title, Description: b.Description, Rules: b.Rules, Mode: b.Mode, Tags: b.Tags, Language: b.Language,
		StartsAt: b.StartsAt, Askers: b.Askers, Policy: b.Policy.edit(), Node: a.cfg.Self.ID, Fence: slices.Sorted(slices.Values(b.Regions)), Hitless: b.Hitless, External: b.External,
		Admission: b.Admission.command(&visibility),
	})
	if err != nil {
		return nil, err
	}
	return &createAnswer{Location: "/v1/rooms/" + string(id), ETag: etag(s.Seq), Body: a.roomBody(s, room.Reader{User: readerOf(c, s)})}, nil
}

func (a *API) getRoom(ctx context.Context, in *getCall) (*getAnswer, error) {
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
	if err == nil && !s.Erased.At.IsZero() {
		err = errErased
	}
	if err != nil {
		return nil, err
	}
	c, _ := ctx.Value(claimsKey{}).(token.Claims)
	reader := readerOf(c, s)
	if in.IfNoneMatch == etag(s.Seq) && !personal(s, reader) {
		return &getAnswer{Status: http.StatusNotModified, ETag: etag(s.Seq), Vary: "Authorization"}, nil
	}
	return &getAnswer{Status: http.StatusOK, ETag: etag(s.Seq), Vary: "Authorization", Body: a.roomBody(s, room.Reader{User: reader})}, nil
}

func (a *API) eraseRoom(ctx context.Context, in *roomCall) (*struct{}, error) {
	id, c := rotunda.RoomID(in.Room), claimsOf(ctx)
	actor, _, err := a.actor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	if c.Runs(id) {
		a.audit(ctx, "eraseRoom", "room", id)
		actor = operatorActor()
	}
	return nil, a.cfg.Control.Erase(ctx, id, actor)
}

func (a *API) followRoom(ctx context.Context, in *eventsCall) (*huma.StreamResponse, error) {
	claims, _ := ctx.Value(claimsKey{}).(token.Claims)
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		r, w := humago.Unwrap(ctx)
		if err := a.stream(w, r, in, claims); err != nil {
			a.refuse(w, r, err)
		}
	}}, nil
}
