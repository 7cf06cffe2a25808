package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// Inputs of the handoff calls.
type (
	handoffRequestBody struct {
		From rotunda.RoomID `json:"from" minLength:"1" maxLength:"64" example:"m8c2t5w9h3de" doc:"The live room whose listeners you want to send. You must be its host."`
	}
	handoffDeclineBody struct {
		Block bool `json:"block,omitempty" example:"false" doc:"Also decline all other requests to this room, now and later. Requires the host role."`
	}
	handoffBody struct {
		To rotunda.RoomID `json:"to" minLength:"1" maxLength:"64" example:"m8c2t5w9h3de" doc:"The room whose host has accepted your request."`
	}
)

func (a *routes) registerHandoff() {
	const tag, all, one = "Rooms", "/v1/rooms/{room}/handoff-requests", "/v1/rooms/{room}/handoff-requests/{user}"
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	api.Register(a, api.Operation{
		ID: "requestHandoff", Method: http.MethodPost, Path: all, Tag: tag, Summary: "Ask to send your listeners to a room",
		About: "The room must be live, public and unlocked. Its host has one minute to answer. A room accepts three requests in " +
			"ten minutes, and one from each user. Poll getHandoffRequest for the answer, and then call handOff.",
		NeedsToken: true, Rate: a.limits.Reports, Errors: refusals,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.requestHandoff)
	api.Register(a, api.Operation{
		ID: "getHandoffRequest", Method: http.MethodGet, Path: one, Tag: tag, Summary: "Get your handoff request",
		About:      "Returns your most recent request to this room. The room's host and co-hosts find all requests in its handoffRequests field.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.getHandoffRequest)
	api.Command(a, api.Operation{
		ID: "acceptHandoff", Method: http.MethodPost, Path: one + "/accept", Tag: tag, Summary: "Accept a handoff request",
		About: "The other host then has two minutes to send their listeners. Requires the host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.AcceptHandoff{User: in.User} })
	api.Command(a, api.Operation{
		ID: "declineHandoff", Method: http.MethodPost, Path: one + "/decline", Tag: tag, Summary: "Decline a handoff request",
		About: "The host can decline any request. Other users can cancel their own.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *personAnd[*handoffDeclineBody]) (string, room.Command) {
		return in.Room, room.DeclineHandoff{User: in.User, Block: in.Body != nil && in.Body.Block}
	})
	api.Register(a, api.Operation{
		ID: "handOff", Method: http.MethodPost, Path: "/v1/rooms/{room}/handoff", Tag: tag, Summary: "End a room and send its listeners to another",
		About: "Writes the events handed_off and ended, and sets the room's handoff field. Clients should give their user ten " +
			"seconds to decline, and then join the other room as a listener. If the call fails, the room stays live. Requires the " +
			"host role and an accepted request.",
		NeedsToken: true, Errors: refusals,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.handOff)
}

func (a *routes) requestHandoff(ctx context.Context, in *api.RoomAnd[handoffRequestBody]) (*api.BodyOf[room.HandoffRequest], error) {
	c, target, from := api.ClaimsOf(ctx), rotunda.RoomID(in.Room), in.Body.From
	if err := c.For(from); err != nil {
		return nil, err
	}
	c, err := a.handoffSender(ctx, c)
	if err != nil {
		return nil, err
	}
	host, source, err := a.RoomActor(ctx, c, from)
	// The pipeline has checked only the room in the path, so the response must not show whether the source exists.
	if errors.Is(err, control.ErrUnknownRoom) || err == nil && source.Host != c.User {
		return nil, fmt.Errorf("from: you are not the host of that room: %w", room.ErrForbidden)
	}
	if err != nil {
		return nil, otherRoomError(err)
	}
	listeners := 0
	if a.cfg.Presence != nil {
		listeners, _ = a.cfg.Presence.Listeners(from)
	}
	cmd, err := source.HandoffFrom(a.cfg.Now(), host, target, listeners)
	if err != nil {
		return nil, err
	}
	actor, s, err := a.RoomActor(ctx, c, target)
	if err != nil {
		return nil, err
	}
	if s, err = a.cfg.Control.Do(ctx, s.ID, actor, cmd); err != nil {
		return nil, err
	}
	return a.handoffRequest(s, c.User)
}

func (a *routes) getHandoffRequest(ctx context.Context, in *personCall) (*api.BodyOf[room.HandoffRequest], error) {
	c, err := a.handoffSender(ctx, api.ClaimsOf(ctx))
	if err != nil {
		return nil, err
	}
	actor, s, err := a.RoomActor(ctx, c, rotunda.RoomID(in.Room))
	switch {
	case err != nil:
		return nil, err
	case actor.User != in.User:
		return nil, fmt.Errorf("read another user's request: %w", room.ErrForbidden)
	case s.Phase == room.Ended:
		return nil, room.ErrEnded
	}
	return a.handoffRequest(s, in.User)
}

// handoffRequest returns the response that describes u's request.
func (a *routes) handoffRequest(s *room.State, u rotunda.UserID) (*api.BodyOf[room.HandoffRequest], error) {
	r, ok := s.HandoffRequest(u)
	if !ok {
		return nil, fmt.Errorf("you have made no request to this room: %w", room.ErrConflict)
	}
	r.Status = r.StatusAt(a.cfg.Now())
	return &api.BodyOf[room.HandoffRequest]{Body: r}, nil
}

func (a *routes) handOff(ctx context.Context, in *api.RoomAnd[handoffBody]) (*api.RoomResponse, error) {
	c, id, to := api.ClaimsOf(ctx), rotunda.RoomID(in.Room), in.Body.To
	actor, s, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	cmd := room.HandOff{To: to, End: api.EndCommand(a.cfg.Presence, id, "")}
	actor = api.CommandActor(c, s, actor, cmd, false)
	// This refuses a private target before it is looked up. For an ended room, Do decides whether this is a retry.
	if _, err := s.Decide(a.cfg.Now(), actor, cmd); err != nil && !errors.Is(err, room.ErrEnded) {
		return nil, err
	}
	if s.Phase != room.Ended {
		target, err := a.cfg.Control.Sync(ctx, to)
		if err != nil {
			return nil, otherRoomError(err)
		}
		if err := target.CheckHandoff(a.cfg.Now(), s.Host, id); err != nil {
			return nil, err
		}
	}
	if s, err = a.cfg.Control.Do(ctx, id, actor, cmd); err != nil {
		return nil, err
	}
	return &api.RoomResponse{ETag: api.ETag(s), Body: a.RoomView(s, room.Reader{User: access.ReaderOf(c, s)})}, nil
}

// otherRoomError converts an error about the room in a request's body, which clients would otherwise attribute to the
// room in the path.
func otherRoomError(err error) error {
	if _, outside := errors.AsType[*control.Outside](err); outside {
		return fmt.Errorf("use a node in a region that both rooms allow: %w", room.ErrConflict)
	}
	if errors.Is(err, control.ErrUnknownRoom) {
		return fmt.Errorf("the other room does not exist: %w", room.ErrConflict)
	}
	return err
}

// handoffSender returns the claims with which the holder of c takes part in a handoff to another room. The other room
// must know who is asking, so a manager acts under the name of its room's host.
func (a *routes) handoffSender(ctx context.Context, c token.Claims) (token.Claims, error) {
	if !c.Manage {
		return c, nil
	}
	source, err := a.cfg.Control.Get(ctx, c.Room)
	if err != nil {
		return c, otherRoomError(err)
	}
	host, _ := source.Participant(source.Host)
	return token.Claims{User: host.User, Name: host.Name}, nil
}
