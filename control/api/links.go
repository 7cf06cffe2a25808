package api

import (
	"context"

	"rotunda"
	"rotunda/control/room"
)

// trackLinks records that a visitor has presented a link of a private room, and retires the links if a banned user holds one. A failure
// does not affect the request, because access.Registry already refuses such links. The visitor's next request tries again.
func (a *Router) trackLinks(ctx context.Context, op *Operation, id rotunda.RoomID, v room.Visitor) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil || a.cfg.Self.Edge || !a.cfg.Control.Available() || s.Entered(v.User, v.Proof) || v.Proof == "" && s.Phase != room.Ended {
		return
	}
	switch cmd := (room.Enter{User: v.User, Link: v.Proof}); {
	case !a.recordsEntry(s, cmd):
		_ = a.retireLinks(ctx, s)
	case op.Kind.isMedia(): // audio does not wait for the write, which has a timeout of its own
		go a.enter(context.WithoutCancel(ctx), id, cmd)
	default:
		a.enter(ctx, id, cmd)
	}
}

func (a *Router) recordsEntry(s *room.State, cmd room.Enter) bool {
	return s != nil && s.IsFirstUse(cmd) && a.cfg.Access.BannedHolder(s) == ""
}

func (a *Router) enter(ctx context.Context, id rotunda.RoomID, cmd room.Enter) {
	s, err := a.cfg.Control.Do(ctx, id, room.Actor{System: true}, cmd)
	if err != nil {
		return
	}
	// The current occurrence ends the link for the whole series, so it must know the entrants of replays too.
	if current, _ := a.cfg.Control.CurrentOccurrence(ctx, s); a.recordsEntry(current, cmd) {
		a.enter(ctx, current.ID, cmd)
	}
	_ = a.retireLinks(ctx, s) // the entrant may be banned already
}

// retireLinks retires a room's links if a user who holds one is banned from the mesh or from all of the owner's rooms.
func (a *Router) retireLinks(ctx context.Context, s *room.State) (err error) {
	if u := a.cfg.Access.BannedHolder(s); u != "" && !a.cfg.Self.Edge {
		_, err = a.cfg.Control.Do(ctx, s.ID, room.Actor{System: true}, room.RetireLinks{User: u})
	}
	return err
}
