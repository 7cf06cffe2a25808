package api

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
)

// Command adds a call that is one command about a room. It answers with the room after it.
func Command[I any](to Registrar, op Operation, decode func(*I) (id string, cmd room.Command)) {
	a := to.router()
	op.NeedsToken = true
	op.Errors = append(op.Errors, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
	Register(a, op, func(ctx context.Context, in *I) (*RoomResponse, error) {
		if op.Check != nil {
			if err := op.Check(); err != nil {
				return nil, err
			}
		}
		name, cmd := decode(in)
		id := rotunda.RoomID(name)
		s, err := a.execute(ctx, &op, id, cmd)
		if err != nil {
			return nil, err
		}
		short, ok := any(in).(interface{ IsBrief() bool })
		to := room.Reader{User: access.ReaderOf(ClaimsOf(ctx), s), Brief: ok && short.IsBrief()}
		return a.RoomResponse(s, to), nil
	})
}

// Execute runs a command as the caller. If the caller acts as an operator or manager, it is audited as the route declares.
func (a *Router) Execute(ctx context.Context, id rotunda.RoomID, cmd room.Command) (*room.State, error) {
	return a.execute(ctx, &exchangeOf(ctx).route.Operation, id, cmd)
}

func (a *Router) execute(ctx context.Context, op *Operation, id rotunda.RoomID, cmd room.Command) (*room.State, error) {
	if err := a.paceRemoval(ctx, id, cmd); err != nil {
		return nil, err
	}
	actor, s, err := a.RoomActor(ctx, ClaimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	if _, takes := cmd.(room.TakeLink); takes && (a.cfg.Access.Banned(s, s.Issuer(room.SpeakerLinkKey)) || a.cfg.Access.BannedHolder(s) != "") {
		return nil, fmt.Errorf("a ban has ended the speaker link; ask a host for a new one: %w", room.ErrForbidden)
	}
	if remove, ok := cmd.(room.Remove); ok && (remove.Ban || remove.Everywhere) && a.cfg.Access.OnTeam(s, remove.User) && !ClaimsOf(ctx).Operator {
		return nil, fmt.Errorf("%s is on the show's team; an owner must remove them from it first: %w", remove.User, room.ErrConflict)
	}
	if edit, ok := cmd.(room.Edit); ok {
		if err := a.CheckPolicy(edit.Policy); err != nil {
			return nil, err
		}
	}
	if cmd == (room.RecordSeries{On: true}) {
		if err := a.CheckRecording(); err != nil {
			return nil, err
		}
	}
	a.describeActor(ctx, s, &actor, cmd)
	actor = CommandActor(ClaimsOf(ctx), s, actor, cmd, op.OperatorMay)
	if actor.Confined = ClaimsOf(ctx).Only != ""; actor.Confined {
		if err := a.confine(ctx, s, actor, cmd); err != nil {
			return nil, err
		}
	}
	next, err := a.cfg.Control.Do(ctx, id, actor, cmd)
	if err == nil {
		a.noteHostBans(ctx, cmd, s, next)
		if op.Audit.when == AuditModeration.when {
			a.cfg.Logger.Info("decided", "call", op.ID, "room", id, "by", ClaimsOf(ctx).User, "seq", next.Seq, "request", RequestID(ctx))
		}
	}
	if set, ok := cmd.(room.SetAdmission); ok && set.Key != nil && err == nil {
		err = a.cfg.Control.EndLinks(ctx, next) // the response confirms that the link no longer opens any replay
	}
	if actor.System {
		err = a.Audited(ctx, CommandEntry(op.AuditAction(), id, cmd), err)
	}
	return next, err
}

// CommandActor returns the actor that gives cmd for the holder of c. user is that holder as an ordinary user.
// forOperators is set if an operator may give the command too.
func CommandActor(c token.Claims, s *room.State, user room.Actor, cmd room.Command, forOperators bool) room.Actor {
	switch {
	case c.Operator && forOperators:
		return OperatorActor()
	case !c.Manages(s.ID) || !room.Manageable(cmd):
		return user
	case !forOperators && s.HostMay(user, cmd): // a host keeps acting under their own name, even with the scope
		return user
	}
	return room.Manager()
}

// EndCommand returns the command that ends a room and records its audience. p may be nil.
func EndCommand(p live.Presence, id rotunda.RoomID, reason string) room.End {
	c := room.End{Reason: reason}
	if p != nil {
		c.Listeners, c.Heard = p.Listeners(id)
		c.Totals = p.Totals(id)
		c.Peak = p.Peak(id) // after Totals, which may wait
	}
	return c
}

var (
	errNeedsUserToken = fmt.Errorf("%w: this room token does not allow the request; send the user's own token to a core node", room.ErrForbidden)
	errBeyondRoom     = fmt.Errorf("%w: the change would affect other rooms; send the user's own token to a core node", room.ErrForbidden)
)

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
	if set, ok := cmd.(room.SetAdmission); ok && set.Key != nil && s.Series.Seed != "" { // the occurrences share their link
		return errBeyondRoom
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
