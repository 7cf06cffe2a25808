package questions

import (
	"context"
	"errors"
	"fmt"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/questions/board"
)

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	cfg api.Config
	sv  *service
}

const (
	tag           = "Questions and polls"
	questionsPath = "/v1/rooms/{room}/questions"
	questionPath  = questionsPath + "/{question}"
	pollsPath     = "/v1/rooms/{room}/polls"
	pollPath      = pollsPath + "/{poll}"
)

var (
	errOff         = errors.New("written questions are off")
	errUnknownPoll = errors.New("there is no such poll")
	errNotHost     = fmt.Errorf("this requires the host or co-host role: %w", room.ErrForbidden)
)

// ListenerCall names a room that the caller must be allowed to listen to. It is exported because the router ignores other
// embedded types.
type ListenerCall struct {
	Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Pass string `query:"pass" maxLength:"64" example:"q3Zk8mJ0cT1xW5nB7vR2yL4hD6sF9gA0eU1iO3pK5jM" doc:"The pass from the stay event, for a locked room."`
}

// QuestionCall names a question.
type QuestionCall struct {
	ListenerCall
	Question room.QuestionID `path:"question" pattern:"^[0-9a-z]{1,32}$" example:"7m2x4abk3v9q5h1d" doc:"The question's ID."`
}

// caller is the sender of a request, and the room that it is about.
type caller struct {
	claims token.Claims // zero without a token
	actor  room.Actor
	state  *room.State
	host   bool // is the room's host, a co-host or its back end
	// lockedOut is set if the room ended while its lock kept the caller out. Such a caller sees only their own questions.
	lockedOut bool
}

// seesAll reports whether the caller may see every question and its author.
func (c caller) seesAll() bool { return c.host || c.claims.Operator }

func (c caller) voter() board.Voter { return board.VoterOf(c.state.ID, c.claims.User) }

// wrote reports whether the caller is the author of q.
func (c caller) wrote(q board.Question) bool { return q.User != "" && q.User == c.claims.User }

// listener returns the caller, who may listen to the room or could until it ended.
func (a *routes) listener(ctx context.Context, in ListenerCall) (c caller, err error) {
	c.claims, _ = api.OptionalClaims(ctx)
	if c.actor, c.state, err = a.RoomActor(ctx, c.claims, rotunda.RoomID(in.Room)); err != nil {
		return c, err
	}
	if c.state.Phase == room.Ended {
		err = a.MayFollow(c.state, c.claims)
	} else {
		err = a.MayListen(c.state, c.claims, in.Pass)
	}
	c.host = c.state.Moderates(access.ReaderOf(c.claims, c.state))
	if s := c.state; s.Phase == room.Ended && s.Locked() && (s.Recording.Since.IsZero() || s.Recording.Edit.Access == room.AccessPrivate) {
		c.lockedOut = !c.seesAll() && !s.Passes(c.claims.User, in.Pass) && !s.Role(c.claims.User).OnStage()
	}
	return c, err
}

// participant returns a caller who may write and vote.
func (a *routes) participant(ctx context.Context, in ListenerCall) (caller, error) {
	c, err := a.listener(ctx, in)
	switch {
	case err != nil:
		return c, err
	case c.state.Phase == room.Ended:
		return c, room.ErrEnded
	}
	return c, c.state.CheckParticipation(a.cfg.Now(), c.actor)
}

// moderator returns a caller who is a host. If operators is set, an operator counts too.
func (a *routes) moderator(ctx context.Context, id string, operators bool) (caller, error) {
	c, err := a.listener(ctx, ListenerCall{Room: id})
	if c.state != nil && !c.host && c.actor.Grant && c.actor.Role.Rank() >= rotunda.Cohost.Rank() { // the role may be in an unclaimed grant
		if _, unclaimed := a.cfg.Control.Do(ctx, c.state.ID, c.actor, room.Claim{}); unclaimed == nil {
			c, err = a.listener(ctx, ListenerCall{Room: id})
		}
	}
	if err == nil && !c.host && (!operators || !c.claims.Operator) {
		err = errNotHost
	}
	return c, err
}

// visible returns a question that the caller may see, and the room's replica.
func (a *routes) visible(ctx context.Context, c caller, id room.QuestionID) (*replica, board.Question, error) {
	r, err := a.sv.load(ctx, c.state.ID)
	if err != nil {
		return nil, board.Question{}, err
	}
	q, err := r.get(ctx, id)
	if err == nil && (!q.Exists() || a.sv.withdrawn(c.state, q) || (!q.Public() || c.lockedOut) && !c.seesAll() && !c.wrote(q)) {
		err = board.ErrUnknown
	}
	return r, q, err
}

// execute runs a command as the caller, and returns the room. An operator who is no host acts as the mesh.
func (a *routes) execute(ctx context.Context, c caller, cmd room.Command) (*api.RoomResponse, error) {
	var s *room.State
	var err error
	if c.host {
		s, err = a.Execute(ctx, c.state.ID, cmd)
	} else {
		s, err = a.cfg.Control.Do(ctx, c.state.ID, api.OperatorActor(), cmd)
		err = a.Audited(ctx, api.CommandEntry("", c.state.ID, cmd), err)
	}
	if err != nil {
		return nil, err
	}
	return a.RoomResponse(s, room.Reader{User: access.ReaderOf(c.claims, s)}), nil
}
