package routes

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/instant"
)

// Inputs of the calls about the stage, pins and turns.
type (
	inviteBody struct {
		User rotunda.UserID `json:"user" minLength:"1" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user to invite."`
	}
	linkBody struct {
		Key string `json:"key" minLength:"20" maxLength:"64" pattern:"^[A-Za-z0-9_-]+$" example:"pX4n0dWmJzq1rB7sT9uVcY" doc:"The link's secret key. The link's creator generates it randomly, and the server does not store it."`
	}
	pinBody struct {
		URL  string `json:"url" minLength:"1" maxLength:"2048" example:"https://example.org/tides" doc:"An http or https URL of at most 2,048 bytes. The scheme defaults to https."`
		Note string `json:"note,omitempty" maxLength:"1120" example:"The tide table." doc:"A description of the link, at most 280 characters."`
	}
	pinCall struct {
		Room string     `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Pin  room.PinID `path:"pin" maxLength:"64" example:"p3" doc:"The pin's id."`
	}
	placeBody struct {
		Place int `json:"place" minimum:"1" maximum:"1000" example:"1" doc:"The position in the list, starting at 1. A position past the end moves the link to the end."`
	}
	placeCall struct {
		Room string     `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Pin  room.PinID `path:"pin" maxLength:"64" example:"p3" doc:"The pin's id."`
		Body placeBody
	}
	rotationBody struct {
		Turn room.Seconds  `json:"turn,omitempty" minimum:"0" maximum:"86400" example:"120" doc:"The length of a turn, in seconds. Defaults to the policy's value."`
		Warn *room.Seconds `json:"warn,omitempty" minimum:"0" maximum:"86400" example:"10" doc:"How many seconds before the end of a turn the speaker is warned."`
	}
	extendBody struct {
		By room.Seconds `json:"by" minimum:"1" maximum:"86400" example:"60" doc:"The number of seconds to add."`
	}
	reactionBody struct {
		Emoji string `json:"emoji" maxLength:"16" example:"👏" doc:"One of the supported emoji."`
	}
	logCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"20" pattern:"^[0-9]*$" doc:"The nextCursor value from the previous page."`
	}
	// decision is an entry of the record: of an event, what concerns people.
	decision struct {
		Seq    uint64           `json:"seq" example:"17" doc:"The room's sequence number after this event."`
		At     time.Time        `json:"at" example:"2026-11-23T12:07:00Z" doc:"The time of the event."`
		By     rotunda.UserID   `json:"by,omitempty" example:"g_9k2m4p7h" doc:"The user who acted. Omitted for automatic and operator actions."`
		Type   room.EventType   `json:"type" example:"removed" doc:"The event type, as in the event stream."`
		User   rotunda.UserID   `json:"user,omitempty" example:"g_7h2k9m4p" doc:"To whom."`
		Users  []rotunda.UserID `json:"users,omitempty" nullable:"false" example:"[\"g_7h2k9m4p\"]" doc:"The affected users, if there are several."`
		Name   string           `json:"name,omitempty" example:"Eve" doc:"The affected user's display name at the time."`
		Role   rotunda.Role     `json:"role,omitempty" example:"cohost" doc:"The affected user's new role."`
		Ban    bool             `json:"ban,omitempty" example:"true" doc:"Whether the user was banned."`
		Count  int              `json:"count,omitempty" example:"2" doc:"The number of the warning, or the number of denied requests."`
		Public bool             `json:"public,omitempty" example:"false" doc:"Whether the action was visible to everyone."`
		Fact   bool             `json:"fact,omitempty" example:"false" doc:"Whether this was an offline decision, made while the control log was unavailable and appended later."`
		Title  string           `json:"title,omitempty" example:"Tides" doc:"The room's new title."`
		URL    string           `json:"url,omitempty" example:"https://example.org/tides" doc:"The link."`
		Reason string           `json:"reason,omitempty" example:"Shouting." doc:"The reason."`
		Note   string           `json:"note,omitempty" doc:"Additional details."`

		ByName string `json:"byName,omitempty" example:"Ada" doc:"The name that the acting host or co-host had at the time."`
		Hold   bool   `json:"hold,omitempty" example:"true" doc:"Whether a mute also silenced the user."`

		Policy *room.Policy `json:"policy,omitempty" doc:"The room's policy after it was created or edited."`

		Language string `json:"language,omitempty" example:"es" doc:"The interpreter's language."`
		Request  string `json:"request,omitempty" example:"4bf92f3577b34da6" doc:"The ID of the request that caused the event, as in the X-Request-Id header and the node's logs."`
	}
	logBody struct {
		Events     []decision `json:"events" nullable:"false" doc:"The moderation events, oldest first."`
		NextCursor string     `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
)

func (a *routes) registerStage() {
	const tag, all, one = "Invitations", "/v1/rooms/{room}/invitations", "/v1/rooms/{room}/invitations/{user}"
	api.Command(a, api.Operation{
		ID: "invite", Method: http.MethodPost, Path: all, Tag: tag, Summary: "Invite a user to the stage",
		About: "The user joins the stage after accepting. Inviting a user who has asked to speak approves their request. Requires " +
			"the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomAnd[inviteBody]) (string, room.Command) {
		return in.Room, room.Invite{User: in.Body.User}
	})
	api.Command(a, api.Operation{
		ID: "acceptInvitation", Method: http.MethodPost, Path: one + "/accept", Tag: tag, Summary: "Accept an invitation",
		About: "Accepts your own invitation. You join the stage muted.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Accept{User: in.User} })
	api.Command(a, api.Operation{
		ID: "declineInvitation", Method: http.MethodPost, Path: one + "/decline", Tag: tag, Summary: "Decline an invitation",
		About: "Declines your own invitation. The host and co-hosts can also use this to cancel an invitation.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Decline{User: in.User} })
	const link = "/v1/rooms/{room}/speaker-link"
	api.Command(a, api.Operation{
		ID: "openSpeakerLink", Method: http.MethodPut, Path: link, Tag: tag, Summary: "Create the speaker link",
		About: "Anyone who has the link's key gets an invitation to the stage from the caller. Replaces the previous link. Requires " +
			"the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomAnd[linkBody]) (string, room.Command) {
		return in.Room, room.OpenLink{Key: in.Body.Key}
	})
	api.Command(a, api.Operation{
		ID: "closeSpeakerLink", Method: http.MethodDelete, Path: link, Tag: tag, Summary: "Revoke the speaker link",
		About: "The link stops working. Users who already used it keep their invitation or role. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.CloseLink{} })
	api.Command(a, api.Operation{
		ID: "takeSpeakerLink", Method: http.MethodPost, Path: link, Tag: tag, Summary: "Redeem the speaker link",
		About: "Gives you an invitation from the link's creator. Accept it to join the stage. This also works in a locked room.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(in *api.RoomAnd[linkBody]) (string, room.Command) {
		return in.Room, room.TakeLink{Key: in.Body.Key}
	})
	a.registerBackstage()
	a.registerInterpretation()
	a.registerHandoff()
	a.registerPins()
	a.registerRotation()
	api.Register(a, api.Operation{
		ID: "react", Crowd: true, Storage: api.Unbudgeted, Method: http.MethodPost, Path: "/v1/rooms/{room}/reactions", Tag: "Rooms", Summary: "React",
		About:      "Reactions are counted, and the totals are sent to everyone a few times a second in the presence event.",
		NeedsToken: true, Status: http.StatusAccepted, Rate: a.limits.Reactions,
		Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge:   api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited,
	}, a.react)
	api.Register(a, api.Operation{
		ID: "getLog", Method: http.MethodGet, Path: "/v1/rooms/{room}/log", Tag: "Rooms", Summary: "Get the moderation log",
		About: "Lists the decisions about the room and its participants. The log is kept in full, even after the room has ended. " +
			"Requires the host or co-host role, or an operator token.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditRead,
	}, a.getLog)
}

func (a *routes) registerPins() {
	const tag, all, one = "Pins", "/v1/rooms/{room}/pins", "/v1/rooms/{room}/pins/{pin}"
	api.Command(a, api.Operation{
		ID: "pin", Method: http.MethodPost, Path: all, Tag: tag, Summary: "Propose a link",
		About: "The caller must be on stage. Links from the host and co-hosts appear immediately. Other links need their approval.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[pinBody]) (string, room.Command) {
		return in.Room, room.ProposePin{URL: in.Body.URL, Note: in.Body.Note}
	})
	api.Command(a, api.Operation{
		ID: "approvePin", Method: http.MethodPost, Path: one + "/approve", Tag: tag, Summary: "Approve a proposed link", About: "Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *pinCall) (string, room.Command) { return in.Room, room.ApprovePin{Pin: in.Pin} })
	api.Command(a, api.Operation{
		ID: "movePin", Method: http.MethodPut, Path: one + "/place", Tag: tag, Summary: "Move a link in the list", About: "Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *placeCall) (string, room.Command) {
		return in.Room, room.MovePin{Pin: in.Pin, Place: in.Body.Place}
	})
	api.Command(a, api.Operation{
		ID: "unpin", Method: http.MethodDelete, Path: one, Tag: tag, Summary: "Remove a pinned or proposed link",
		About: "Users can remove their own links. The host, co-hosts and the operator can remove any link.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *pinCall) (string, room.Command) { return in.Room, room.Unpin{Pin: in.Pin} })
}

func (a *routes) registerRotation() {
	const tag, root = "Rotation", "/v1/rooms/{room}/rotation"
	api.Command(a, api.Operation{
		ID: "startRotation", Method: http.MethodPost, Path: root, Tag: tag, Summary: "Start a speaker rotation",
		About: "Gives each user in the queue a turn of equal length, in queue order. Calling it again changes future turns. " +
			"Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[*rotationBody]) (string, room.Command) {
		c := room.Rotate{}
		if in.Body != nil {
			c.Turn, c.Warn = in.Body.Turn, in.Body.Warn
		}
		return in.Room, c
	})
	api.Command(a, api.Operation{
		ID: "nextTurn", Method: http.MethodPost, Path: root + "/next", Tag: tag, Summary: "End the current turn", About: "Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.NextTurn{} })
	api.Command(a, api.Operation{
		ID: "extendTurn", Method: http.MethodPost, Path: root + "/extend", Tag: tag, Summary: "Extend the current turn", About: "Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[extendBody]) (string, room.Command) {
		return in.Room, room.ExtendTurn{By: in.Body.By}
	})
	api.Command(a, api.Operation{
		ID: "stopRotation", Method: http.MethodDelete, Path: root, Tag: tag, Summary: "Stop the speaker rotation",
		About: "The current speaker stays on stage. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.StopRotation{} })
}

func (a *routes) react(ctx context.Context, in *api.RoomAnd[reactionBody]) (*api.EmptyResponse, error) {
	c, id := api.ClaimsOf(ctx), rotunda.RoomID(in.Room)
	actor, s, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	switch {
	case !slices.Contains(live.Reactions, in.Body.Emoji):
		return nil, fmt.Errorf("emoji: %w: not one of %v", room.ErrInvalid, live.Reactions)
	case actor.Barred || s.Banned(c.User):
		return nil, room.ErrBanned
	case s.Phase == room.Ended:
		return nil, room.ErrEnded
	case s.Phase != room.Live:
		return nil, room.ErrNotLive
	case !s.MayReact(c.User):
		return nil, fmt.Errorf("react: policy.reactions is %s: %w", s.Details.Policy.Reactions, room.ErrForbidden)
	}
	if a.cfg.Presence != nil {
		if err := a.Admitted(s, c); err != nil {
			return nil, err
		}
		a.cfg.Presence.React(id, c.User, in.Body.Emoji)
	}
	return &api.EmptyResponse{}, nil
}

// moderatedRoom returns a room if the caller moderates or administers it. action names the request in the refusal.
func (a *routes) moderatedRoom(ctx context.Context, id rotunda.RoomID, action string) (*room.State, error) {
	c := api.ClaimsOf(ctx)
	_, s, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	role := s.Role(c.User)
	if c.Role != rotunda.NoRole && c.Role.Rank() < role.Rank() {
		role = c.Role // a token's role is a maximum here too
	}
	if !c.Administers(id) && c.Show == "" && role.Rank() < rotunda.Cohost.Rank() {
		return nil, fmt.Errorf("%s as %s: %w", action, role, room.ErrForbidden)
	}
	return s, nil
}

// logReadMin is the least number of events that getLog reads at once. It bounds the number of reads if most events are withheld.
const logReadMin = 50

// getLog returns the part of the moderation record that its reader may see.
func (a *routes) getLog(ctx context.Context, in *logCall) (*api.PageOf[logBody], error) {
	c, id := api.ClaimsOf(ctx), rotunda.RoomID(in.Room)
	s, err := a.moderatedRoom(ctx, id, "read the moderation log")
	if err != nil {
		return nil, err
	}
	after := uint64(0)
	if in.Cursor != "" {
		if after, err = strconv.ParseUint(in.Cursor, 10, 64); err != nil {
			return nil, fmt.Errorf("cursor: %w", api.ErrCursor)
		}
	}
	deletedAt := func(u rotunda.UserID) time.Time { // the mesh remembers a deletion for a limited time, and the room only if it had the name
		at, _ := a.cfg.People.Forgotten(u)
		return instant.Later(at, s.ForgottenAt(u))
	}
	out := &api.PageOf[logBody]{Body: logBody{Events: []decision{}}}
	for { // a part of the record may hold nothing for this reader
		events, err := a.cfg.Control.Record(ctx, id, after, max(logReadMin, in.Limit+1))
		if err != nil || len(events) == 0 {
			return out, err
		}
		for _, event := range events {
			after = event.Seq
			e := event.View()
			if !c.Operator {
				e = event.For(s, access.ReaderOf(c, s))
			}
			if e.Type == room.EventWithheld {
				continue
			}
			if len(out.Body.Events) == in.Limit {
				out.Body.NextCursor = strconv.FormatUint(out.Body.Events[in.Limit-1].Seq, 10)
				out.Link = api.NextLink("/v1/rooms/"+in.Room+"/log", nil, in.Limit, out.Body.NextCursor)
				return out, nil
			}
			out.Body.Events = append(out.Body.Events, decisionOf(e.WithoutDeleted(deletedAt)))
		}
	}
}

func decisionOf(e room.ViewEvent) decision {
	d := decision{
		Seq: e.Seq, At: e.At, By: e.By, Type: e.Type, User: e.User, Users: e.Users, Name: e.Name, Role: e.Role, Ban: e.Ban, Count: e.Count,
		Public: e.Public, Fact: e.Fact, URL: e.URL, Reason: e.Reason, Note: e.Note, Language: e.Language, Request: e.Request,
		ByName: e.ByName, Hold: e.Hold,
	}
	if e.Details != nil {
		d.Title, d.Policy = e.Details.Title, &e.Details.Policy
	}
	return d
}
