package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
)

// KeyParameter is the query parameter that carries the key of a private room's invitation link.
const KeyParameter = "key"

// admission identifies a caller whom a private room has admitted.
type admission struct {
	access.Holder
	room       rotunda.RoomID
	asOperator bool // only the operator scope admits the caller
	runsRoom   bool // the caller is on stage, or is an operator or the room's back end
}

// admit checks whether credentials give access to a private room, on a state that is at least as new as the call. The returned
// context records that the log has been read. The caller must have applied the rate limit of the client's address.
//
// If the log is unavailable, the last known state decides, but only for clients that are already in the room.
func (a *Router) admit(ctx context.Context, op *Operation, id rotunda.RoomID, with credentials) (context.Context, admission, error) {
	if !with.presented && with.key == "" {
		return ctx, admission{}, control.ErrUnknownRoom
	}
	if op.Consistency == Urgent {
		if in, err := a.admitLocally(ctx, op, id, with); err == nil && in.runsRoom {
			return ctx, in, nil
		}
	}
	ctx, stale := a.Sync(ctx, id)
	if stale != nil && !errors.Is(stale, control.ErrUnavailable) && !errors.Is(stale, control.ErrUnknownRoom) {
		return ctx, admission{}, stale
	}
	in, err := a.admitLocally(ctx, op, id, with)
	if errors.Is(stale, control.ErrUnavailable) && (err != nil || !in.runsRoom && !a.cfg.Access.Holds(id, in.Claims.User)) {
		return ctx, admission{}, stale
	}
	if stale == nil {
		a.trackLinks(ctx, op, id, in.Visitor)
	}
	return ctx, in, err
}

// admitLocally is like admit, but decides on this node's state of the room.
func (a *Router) admitLocally(ctx context.Context, op *Operation, id rotunda.RoomID, with credentials) (in admission, err error) {
	in.room, in.Visitor.Proof = id, room.KeyProof(with.key)
	if with.presented {
		c, err := a.authenticate(ctx, op, id, with.token)
		if errors.Is(err, people.ErrBanned) { // the request shows that a banned user holds the link
			c, _ = a.keys.Load().Keyring.CheckInRoom(a.cfg.Now(), with.token)
			in.Visitor.User = c.User
		}
		if err != nil {
			return in, err
		}
		if in.Visitor = VisitorWith(c, id, in.Visitor.Proof); c.For(id) == nil {
			in.Claims = c
		}
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if errors.Is(err, control.ErrUnknownRoom) {
		return in, control.ErrUnknownRoom // without the ID, so that it reads like a refusal
	} else if err != nil {
		return in, err
	}
	asUser := in.Visitor
	asUser.Ticket, asUser.Team = false, in.Claims.Show != ""
	in.asOperator = in.Claims.Operator && !s.Admits(asUser)
	in.runsRoom = in.Claims.Administers(id) || in.Claims.Show != "" || s.Role(in.Visitor.User).OnStage()
	if op.Purpose == ForWithdrawal && s.HasConsented(in.Visitor.User) { // a user can always withdraw consent
		return in, nil
	}
	if op.AfterErasure && !s.Erased.At.IsZero() {
		return in, nil
	}
	return in, a.cfg.Access.Admits(s, in.Holder)
}

// VisitorWith returns the credentials that a token and the proof of a link's key grant in a room. A token for another room
// grants none. A download token grants only what its holder had when it was issued.
func VisitorWith(c token.Claims, id rotunda.RoomID, proof string) room.Visitor {
	if c.For(id) != nil {
		return room.Visitor{Proof: proof}
	}
	if c.Via != "" && c.Via != token.ViaUser {
		proof = c.Via
	}
	return room.Visitor{User: c.User, SignedIn: !IsGuest(c.User), Ticket: c.Room == id && c.Via == "" || c.Operator, Proof: proof}
}

// withoutKey removes the invitation key from the query. The pipeline has already read it, and operations reject parameters
// that they do not declare.
func withoutKey(r *http.Request) *http.Request {
	if !strings.Contains(r.URL.RawQuery, KeyParameter+"=") {
		return r
	}
	query := r.URL.Query()
	query.Del(KeyParameter)
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}
