// Package token mints and verifies bearer tokens. It supports only JSON Web Tokens (RFC 7519) signed with Ed25519 (RFC 8037).
//
// A token is
//
//	header   {"alg":"EdDSA","typ":"JWT","kid":"…"}          no other parameters; typ is optional
//	payload  iss "rotunda"                                  required
//	         aud "rotunda", or a list that contains it      required
//	         sub  the user, a rotunda.UserID                required
//	         exp  end of validity, seconds since 1970       required
//	         jti  the token ID, used for revocation         required, 1 to 64 characters like a user id
//	         name display name, at most 64 characters       optional; cleaned by package sanitize
//	         room the only room that the token is valid for optional
//	         role the highest role that the token allows    optional
//	         bot  true if the holder is a bot               optional
//	         guest_since when a guest was created           optional; see Claims.GuestCreated
//	         guest_bans   earlier guests, encrypted         optional; see Claims.Former
//	         iat, nbf                                       optional; never more than Leeway ahead
//
// An optional claim that is null or an empty string is treated as absent.
//
// The role is an upper limit, not a grant: a user's permissions in a room come from the room's log. The scope "operator" (RFC 8693 §4.2) is
// independent of roles. It allows the operator's API calls but does not make the holder a host. The scope "room:create" allows creating rooms
// on a mesh that restricts creation, "room:assign-host" allows creating them for other users,
// and "room:manage" allows managing the room that the token names. Unlisted claims are ignored (RFC 7519
// §4). Unlisted header parameters are rejected, so that a token cannot choose its own key (RFC 8725 §3.10).
//
// Invariant: Mint accepts any claims that Check returns. A token's bytes do not identify it, so revoke tokens by jti. Every function is pure,
// time is an argument, and all values are safe for concurrent use.
package token

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
)

const (
	// Issuer is the iss claim of every token.
	Issuer = "rotunda"
	// Audience is the value that the aud claim of every bearer token must contain.
	Audience = "rotunda"
	// Leeway is the allowed clock skew between a token's issuer and its verifier.
	Leeway = 30 * time.Second
	// SizeMax is the maximum size of a token, in bytes. With every claim at its longest, a token is under 1 KiB. The rest is for claims that an
	// operator's backend adds.
	SizeMax = 4096
	// GuestPrefix starts the user ID of every guest.
	GuestPrefix = "g_"
	// ScopeOperator is the scope that marks an operator token.
	ScopeOperator = "operator"
	// ScopeCreate is the scope that allows creating rooms on a mesh that restricts creation.
	ScopeCreate = "room:create"
	// ScopeManage is the scope that allows managing the room that the token names.
	ScopeManage = "room:manage"
	// ScopeCaption is the scope that allows posting captions in the room that the token names.
	ScopeCaption = "room:caption"
	// ScopeAssignHost is the scope that allows creating rooms for other users, who become their hosts. Nodes never issue it.
	ScopeAssignHost = "room:assign-host"
)

// Errors returned by this package. Every error from Check wraps either ErrInvalid or ErrExpired.
var (
	// ErrInvalid means that the token was never valid or is not valid yet.
	ErrInvalid = errors.New("invalid token")
	// ErrExpired means that the token was valid but has expired. The user needs a new one.
	ErrExpired = errors.New("expired token")
	// ErrWrongRoom means that the token is limited to a different room. See [Claims.For].
	ErrWrongRoom = errors.New("token is for another room")
)

// Claims holds the claims of a token.
type Claims struct {
	User    rotunda.UserID
	Name    string         // may be empty
	Room    rotunda.RoomID // empty: any room
	Role    rotunda.Role   // the highest role allowed; rotunda.NoRole: no limit
	Issued  time.Time      // whole seconds, UTC; zero if absent
	Expires time.Time      // whole seconds, UTC
	ID      string         // jti
	// Operator is set if the holder acts for the mesh's operator (scope "operator"). Room and Role are then empty.
	Operator bool
	// Create is set if the holder may create rooms even where creation is restricted (scope "room:create").
	Create bool
	// Manage is set if the holder may manage Room, regardless of who hosts it (scope "room:manage"). Room is then required.
	Manage bool
	// Caption is set if the holder may post captions in Room (scope "room:caption"). Room is then required.
	Caption bool
	// AssignHost is set if the holder may create rooms and name any user as their host (scope "room:assign-host").
	AssignHost bool
	// Bot is set if the holder is a bot and not a person. Rooms mark such users.
	Bot bool
	// GuestSince is when the holder's guest identity was created, in whole seconds, UTC. It is zero if absent.
	GuestSince time.Time `json:",omitzero"`
	// Former lists the guests who used the holder's browser before. Their bans from rooms also apply to the holder.
	Former Former `json:",omitempty"`
	// Via is set only in a download token. It says what admitted the holder to a private room: ViaUser, or the hash of a link's
	// key. It is empty if the holder's own token was for that room.
	Via string
	// FromOperator is set only in a download token. It says that Manage stands for an operator, and not for the room's backend.
	FromOperator bool `json:",omitempty"`
	// Only is set only in a room token. Unlike Room, it grants nothing.
	Only rotunda.RoomID `json:",omitempty"`
	// MediaOnly is set only in a room token. It limits the token to media, feeds and urgent moderation.
	MediaOnly bool `json:",omitempty"`
	// KeyID is the kid of the key that verified the token. It is not a claim, and Mint ignores it.
	KeyID string `json:",omitempty"`
	// Show is set if the holder is on the team of the show that owns the request's room. It is not a claim, and Mint ignores it.
	Show rotunda.UserID `json:"-"`
	// Raw is the token itself. It is not a claim, and is set only at an edge, which passes it on with the holder's commands.
	Raw string `json:"-"`
}

// scope returns the value of the scope claim for c.
func (c Claims) scope() string {
	var words []string
	if c.Operator {
		words = append(words, ScopeOperator)
	}
	if c.Create {
		words = append(words, ScopeCreate)
	}
	if c.Manage {
		words = append(words, ScopeManage)
	}
	if c.Caption {
		words = append(words, ScopeCaption)
	}
	if c.AssignHost {
		words = append(words, ScopeAssignHost)
	}
	return strings.Join(words, " ")
}

// Administers reports whether the holder administers room, either as the mesh's operator or as the room's own backend.
func (c Claims) Administers(room rotunda.RoomID) bool {
	return c.Operator || c.Manages(room)
}

// Manages reports whether the holder is the backend of room.
func (c Claims) Manages(room rotunda.RoomID) bool { return c.Manage && c.Room == room }

// For returns nil if the token may be used in room, and ErrWrongRoom otherwise.
func (c Claims) For(room rotunda.RoomID) error {
	if c.Room != "" && c.Room != room || c.Only != "" && c.Only != room {
		return ErrWrongRoom
	}
	return nil
}

// valid checks the claims that do not depend on the current time.
func (c Claims) valid() error {
	for _, id := range []struct{ name, value string }{{"sub", string(c.User)}, {"jti", c.ID}} {
		if rotunda.UserID(id.value).Valid() != nil {
			return fmt.Errorf("%s %.80q must be 1 to 64 characters from a–z, A–Z, 0–9 and [-_.:]", id.name, id.value)
		}
	}
	if c.User.IsShow() {
		return fmt.Errorf("sub %q is the ID of a show; use the ID of a member of its team", string(c.User))
	}
	if c.Room != "" && c.Room.Valid() != nil {
		return fmt.Errorf("room %.80q is not a valid room ID", string(c.Room))
	}
	if c.Role != rotunda.NoRole && c.Role.Rank() == 0 {
		return fmt.Errorf("role %.20q is not host, cohost, speaker or listener", string(c.Role))
	}
	if c.Operator && (c.Room != "" || c.Role != rotunda.NoRole) {
		return errors.New("an operator token must not have a room or role claim")
	}
	if c.Caption && c.Room == "" {
		return errors.New("scope " + ScopeCaption + " requires the room claim")
	}
	if c.Manage && c.Room == "" {
		return errors.New("scope " + ScopeManage + " requires the room claim")
	}
	return nil
}
