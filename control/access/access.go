// Package access authorizes access to rooms, and tracks a node's open connections in a registry. Every session,
// stream, feed, socket and download holds a Lease. The registry checks the leases again whenever a room, a ban, a token or a key
// changes, and ends those that have lost access.
//
// Invariant: a lease is checked against every state of its room from the one that admitted it onwards.
//
// All methods are safe for concurrent use.
package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// Transport is a kind of connection.
type Transport string

// The transports.
const (
	WHEP     Transport = "whep"
	WHIP     Transport = "whip"
	Socket   Transport = "socket"    // the audio WebSocket
	Stream   Transport = "stream"    // listen.opus, including an operator's
	Feed     Transport = "feed"      // a room's events
	Captions Transport = "captions"  // a room's caption stream
	Rewind   Transport = "rewind"    // a download of a live room's recent audio
	Download Transport = "download"  // a download of a recording
	AllRooms Transport = "all-rooms" // the operator's feed of all rooms
	Internal Transport = "internal"  // audio for the node itself, such as the speech recognizer
)

// Transports lists the transports that clients can open. Open panics for any other except Internal, and
// TestLosingAccess needs a row for each.
func Transports() []Transport {
	return []Transport{WHEP, WHIP, Socket, Stream, Feed, Captions, Rewind, Download, AllRooms}
}

// ErrRemoved means that the user was removed from the room without a ban, and may return.
var ErrRemoved = fmt.Errorf("removed from this room: %w", room.ErrForbidden)

// Holder is a client with its credentials.
type Holder struct {
	Claims  token.Claims // zero: the client has no token
	Visitor room.Visitor // admits the client to a private room
}

// exempt reports whether the room's bans and removals do not apply to h.
func (h Holder) exempt(id rotunda.RoomID) bool {
	return h.Claims.User == "" || h.Claims.Manages(id) || h.Visitor.Inspecting
}

// RunsShow reports whether the room depends on h, who therefore uses a full node's reserve instead of waiting: its owner, a user who is on
// stage or expected there, a captioner, its backend or an operator.
func (h Holder) RunsShow(s *room.State) bool {
	c := h.Claims
	if c.Administers(s.ID) || h.Visitor.Inspecting {
		return true
	}
	granted := c.Room == s.ID && (c.Caption || c.Role.OnStage() && !s.Spent(c.User, c.Role))
	owns := c.Show != "" || c.User == s.AppointedHost()
	return c.User != "" && (granted || owns || s.Role(c.User).OnStage() || s.IsInvited(c.User) || s.Interprets(c.User) != "")
}

// Request describes the connection for which a lease is opened.
type Request struct {
	Holder
	Transport Transport
	Until     time.Time // when the access expires, by Control.Now; zero: it does not
	// Rule, if not nil, returns why a state of the room does not allow this access. It must not block.
	Rule func(*room.State) error
}

// Loss says why a lease has ended.
type Loss struct {
	Err    error
	Change control.Change // the cause, if that was a change of the room; otherwise its State is nil
}

// TokenRefused reports whether err says that a lease's token is no longer accepted.
func TokenRefused(err error) bool { return errors.As(err, new(tokenError)) }

type tokenError struct{ error }

func (e tokenError) Unwrap() error { return e.error }

// ErrKeyRemoved means that the key which signed a token is no longer trusted.
var ErrKeyRemoved = fmt.Errorf("%w: its key is no longer trusted", token.ErrInvalid)

// Refused returns an error if a token that was accepted earlier must no longer be honoured, because it was revoked, its user was banned,
// or its key was removed.
func (r *Registry) Refused(c token.Claims) error {
	if trusts := r.trusts.Load(); trusts != nil && !(*trusts)(c) {
		return ErrKeyRemoved
	}
	return r.people.Refused(c)
}

// Admits returns nil if h may enter a private room. A client that the room does not admit gets control.ErrUnknownRoom,
// so that it cannot tell whether the room exists. Admits does not check the token.
func (r *Registry) Admits(s *room.State, h Holder) error { return r.admits(s, h, r.BannedHolder) }

// holderCheck returns the result of BannedHolder. A caller that checks many leases avoids repeating that work.
type holderCheck func(*room.State) rotunda.UserID

func (r *Registry) admits(s *room.State, h Holder, bannedHolder holderCheck) error {
	if !s.ID.Private() {
		return nil
	}
	v := h.Visitor
	v.Team, v.Left = r.OnTeam(s, v.User), r.LeftTeam(s, v.User)
	if issuer := s.LinkIssuer(v); issuer != "" && (r.Banned(s, issuer) || r.lapsedWithTeam(s, issuer)) {
		v.Proof = "" // a mesh-wide or host-wide ban, or a change of the team, may not be in this room's log
	}
	if v.Proof != "" && !s.Entered(v.User, v.Proof) && bannedHolder(s) != "" {
		v.Proof = "" // the links are retired, although the room's log does not say so yet
	}
	v.Uninvited = r.Banned(s, s.Inviter(v.User)) || r.lapsedWithTeam(s, s.Inviter(v.User))
	if !s.Admits(v) {
		return control.ErrUnknownRoom
	}
	return r.banError(s, h)
}

// Cacheable reports whether a room's audio and public state may go to a shared cache, from which anyone can fetch them. The room must not be
// private, restricted to regions, locked or erased.
func Cacheable(s *room.State) bool {
	return !s.ID.Confidential() && !s.Locked() && s.Erased.At.IsZero()
}

// Banned reports whether a user is banned from a room, from all rooms of its host, or from the mesh.
func (r *Registry) Banned(s *room.State, u rotunda.UserID) bool {
	return u != "" && (s.Banned(u) || r.control.Directory.Barred(s.Owner(), u) || r.people.Banned(u))
}

// BannedHolder returns a user who holds a current link of the room and is banned from the mesh or from all of the owner's rooms, or "".
func (r *Registry) BannedHolder(s *room.State) rotunda.UserID {
	if !s.HasEntrants() {
		return ""
	}
	for u := range r.control.Directory.BarredBy(s.Owner()) {
		if s.HoldsLink(u) {
			return u
		}
	}
	for u := range r.people.AllBans {
		if s.HoldsLink(u) {
			return u
		}
	}
	return ""
}

// RoomBan returns a *room.BanError if the holder of a token is banned from a room or from all rooms of its host. The bans of earlier
// guests in the holder's browser count too, unless the holder owns the room or is on its stage.
func (r *Registry) RoomBan(s *room.State, c token.Claims) error {
	banned := func(u rotunda.UserID) bool { return s.Banned(u) || r.control.Directory.Barred(s.Owner(), u) }
	switch {
	case banned(c.User):
		removal, _ := s.Removed(c.User)
		return &room.BanError{Reason: removal.Reason}
	case slices.ContainsFunc(c.Former.Users(), banned) && c.User != s.AppointedHost() && c.Show == "" && !s.Role(c.User).OnStage():
		return &room.BanError{} // the reason was given to another user
	}
	return nil
}

// banError is like RoomBan, but returns nil if h is exempt.
func (r *Registry) banError(s *room.State, h Holder) error {
	if h.exempt(s.ID) {
		return nil
	}
	return r.RoomBan(s, h.Claims)
}

// check returns an error if the lease is not valid in a state of its room. s is nil if the lease has no room.
func (l *Lease) check(s *room.State, bannedHolder holderCheck) error {
	r, h := l.registry, l.request.Holder
	if h.Claims.User != "" {
		if err := r.Refused(h.Claims); err != nil {
			return tokenError{err}
		}
	}
	if s == nil {
		return nil
	}
	if rule := l.request.Rule; rule != nil {
		if err := rule(s); err != nil {
			return err
		}
	}
	if l.request.Transport != Download { // only Rule applies, because a banned owner may still download their recording
		if err := r.banError(s, h); err != nil {
			return err
		}
		if removal, _ := s.Removed(h.Claims.User); removal.At.After(l.removed) && !h.exempt(s.ID) {
			return ErrRemoved
		}
	}
	if l.request.Transport == Internal {
		return nil
	}
	if err := r.admits(s, h, bannedHolder); err != nil {
		return err
	}
	if l.request.Transport == Feed && h.Claims.Show != "" && !r.OnTeam(s, h.Claims.User) {
		return ErrLeftTeam
	}
	return nil
}

// affects reports whether a change can end a lease.
func affects(c control.Change) bool { return !c.Event.ChangesOnlyQueue() || len(c.OfflineEvents) > 0 }

// Lost returns an error if the lease is not valid after a change. A stream of events uses it to stop exactly after the
// change that ends its access. Changes from before the lease was opened do not count.
func (l *Lease) Lost(c control.Change) error {
	if c.State.Seq < l.opened || !affects(c) {
		return nil
	}
	return l.check(c.State, func(*room.State) rotunda.UserID { return "" }) // Run handles the bans from outside the room
}

// Actor is the person of a token, as one who acts in room. The error wraps token.ErrWrongRoom. An operator's token makes
// nobody more than they are in the room: see api.OperatorActor.
func Actor(c token.Claims, id rotunda.RoomID) (room.Actor, error) {
	if err := c.For(id); err != nil {
		return room.Actor{}, err
	}
	return room.Actor{
		User: c.User, Name: c.Name, Role: c.Role, Bot: c.Bot, Grant: c.Room != "" && c.Role.OnStage(), GuestSince: c.GuestCreated(), Token: c.Raw,
		Show: c.Show,
	}, nil
}

type visitorKey struct{}

// WithVisitor returns the context of a request that a private room has admitted with the credentials v.
func WithVisitor(ctx context.Context, v room.Visitor) context.Context {
	return context.WithValue(ctx, visitorKey{}, v)
}

// VisitorOf returns the credentials with which a private room has admitted a request. For any other room, it returns the zero value.
func VisitorOf(ctx context.Context) room.Visitor {
	v, _ := ctx.Value(visitorKey{}).(room.Visitor)
	return v
}

// ReaderOf is as whom the holder of a token reads the room: themselves, or nobody in particular where the token is for
// another room, or for less than they are in this one. A token's role is a maximum for reading too.
func ReaderOf(c token.Claims, s *room.State) rotunda.UserID {
	if c.Manages(s.ID) || s.Show != "" && c.Show == s.Show && (s.Phase == room.Ended || !s.Moderates(c.User)) {
		return room.ManagerReader
	}
	chair := rotunda.Cohost.Rank()
	if c.For(s.ID) != nil || c.Role != rotunda.NoRole && c.Role.Rank() < chair && s.Role(c.User).Rank() >= chair {
		return ""
	}
	return c.User
}
