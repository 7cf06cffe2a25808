package api

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

var (
	errNeedsUserToken = fmt.Errorf("%w: this room token does not allow the request; send the user's own token to a core node", room.ErrForbidden)
	errBeyondRoom     = fmt.Errorf("%w: the change would affect other rooms; send the user's own token to a core node", room.ErrForbidden)
)

// allow returns an error unless a route that accepts t accepts the token c, in a request about the given room.
func (t Tokens) allow(c token.Claims, id rotunda.RoomID) error {
	switch {
	case c.Only != "" && c.Only != id:
		return token.ErrWrongRoom
	case t == OperatorTokens && !c.Operator:
		return errOperator
	case c.Only == "", t == MediaTokens, t == RoomTokens && !c.MediaOnly:
		return nil
	}
	return errNeedsUserToken
}

// confine refuses the command of a room token if it would change what other rooms take from this one: a host's bans from all of
// their rooms, or what the next occurrence of a recurring room inherits. Most changes by such an actor are not inherited.
func (a *Router) confine(ctx context.Context, s *room.State, actor room.Actor, cmd room.Command) (err error) {
	switch c := cmd.(type) {
	case room.Remove: // it is urgent, so it does not wait for the log
		if c.Everywhere {
			return errBeyondRoom
		}
	case room.Edit, room.SetAdmission, room.SetRole, room.Warn, room.Unban:
		if s, err = a.cfg.Control.Sync(ctx, s.ID); err != nil {
			return err
		}
	default:
		return nil
	}
	if !s.Series.Active() && len(s.Summary().Barred) == 0 {
		return nil
	}
	now := a.cfg.Now()
	events, err := s.Decide(now, actor, cmd)
	if err != nil {
		return err
	}
	after := s.Clone()
	for _, e := range events {
		after.Apply(e)
	}
	if !reflect.DeepEqual(s.Summary().Barred, after.Summary().Barred) || !reflect.DeepEqual(inherited(s, now), inherited(after, now)) {
		return errBeyondRoom
	}
	return nil
}

// inherited returns the command that would create the next occurrence if the room ended now, or the zero value if there is none.
func inherited(s *room.State, now time.Time) (next room.Create) {
	if s.Series.Active() {
		ended := s.Clone()
		ended.EndedAt, ended.Series.Burst = now, 0
		_, next, _, _ = ended.NextOccurrence(now, nil) // after an error, the series stops
	}
	return next
}
