// Package token mints and checks the bearer tokens that say who somebody is: JSON Web Tokens (RFC 7519) signed with
// Ed25519 (RFC 8037), and nothing else.
//
// A token is
//
//	header   {"alg":"EdDSA","typ":"JWT","kid":"…"}          these three and no other; typ may be missing
//	payload  iss "rotunda"                                  required
//	         aud "rotunda", or a list that holds it         required
//	         sub  the user, a rotunda.UserID                required
//	         exp  end of validity, seconds since 1970       required
//	         jti  the token's own id, what one revokes by   required, 1 to 64 characters like a user id
//	         name what others see, at most 64 characters    optional; cleaned by package wording
//	         room the only room that the token opens        optional
//	         role the highest role that the token allows    optional
//	         iat, nbf                                       optional; never more than Leeway ahead
//
// What is optional may be null, and a text of it empty, which both say nothing.
//
// The role is a ceiling, not a grant: what somebody may do in a room stands in the room's log. The scope "operator" (RFC 8693
// §4.2) is beside the roles and not above them: it opens the operator's calls and makes nobody a host. The scope
// "room:create" lets its holder open rooms on a mesh where not everybody may, and "room:manage" act for the one room that the token names. Claims not listed are
// ignored (RFC 7519 §4); header parameters not listed are refused, so that no token chooses its own key (RFC 8725 §3.10).
//
// Invariant: whatever Check accepts, Mint could have made of the claims that Check returned. A token's bytes are not its
// name: revoke by jti. Every function is pure, time is an argument, and all values are safe for concurrent use.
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
	// Audience is what the aud claim of every token holds.
	Audience = "rotunda"
	// Leeway is how far the clocks of whoever minted a token and whoever checks it may differ.
	Leeway = 30 * time.Second
	// SizeMax is the longest token that is looked at, in bytes: with every claim at its longest a token has under 1 KiB,
	// the rest is for what an operator's own backend adds.
	SizeMax = 4096
	// ScopeOperator is the word of the scope claim that makes a token an operator's.
	ScopeOperator = "operator"
	// ScopeCreate is the word of the scope claim that lets the holder open rooms where not everybody may.
	ScopeCreate = "room:create"
	// ScopeManage is the word of the scope claim that lets the holder act for the room that the token names.
	ScopeManage = "room:manage"
)

// The errors of this package. An error of Check wraps exactly one of the first two.
var (
	// ErrInvalid says that the token was never good, or is not yet.
	ErrInvalid = errors.New("invalid token")
	// ErrExpired says that the token was good once; the person needs a new one.
	ErrExpired = errors.New("expired token")
	// ErrWrongRoom is wrapped by the errors of Claims.For.
	ErrWrongRoom = errors.New("token is for another room")
)

// Claims is what a token says.
type Claims struct {
	User    rotunda.UserID
	Name    string         // may be empty
	Room    rotunda.RoomID // empty: any room
	Role    rotunda.Role   // the highest role allowed; rotunda.NoRole: no limit
	Issued  time.Time      // whole seconds, UTC; zero: not said
	Expires time.Time      // whole seconds, UTC
	ID      string         // jti
	// Operator: the holder acts for whoever runs the mesh (scope "operator"). Room and Role are then empty.
	Operator bool
	// Create: the holder may open rooms where not everybody may (scope "room:create").
	Create bool
	// Manage: the holder acts for the room (scope "room:manage"), whoever is its host. Room is then set.
	Manage bool
}

// scope is the scope claim that says so.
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
	return strings.Join(words, " ")
}

// Runs reports whether the holder decides in room on behalf of those who run it: the mesh's operator, or the room's own back end.
func (c Claims) Runs(room rotunda.RoomID) bool { return c.Operator || c.Manage && c.Room == room }

// For reports whether the token may be used in room; a non-nil error wraps ErrWrongRoom.
func (c Claims) For(room rotunda.RoomID) error {
	if c.Room != "" && c.Room != room {
		return ErrWrongRoom
	}
	return nil
}

// valid says what is wrong with the claims themselves, whatever the time is.
func (c Claims) valid() error {
	for _, id := range []struct{ name, value string }{{"sub", string(c.User)}, {"jti", c.ID}} {
		if rotunda.UserID(id.value).Valid() != nil {
			return fmt.Errorf("%s %.80q may have only a–z, A–Z, 0–9 and -_.: in it, 1 to 64 of them", id.name, id.value)
		}
	}
	if c.Room != "" && c.Room.Valid() != nil {
		return fmt.Errorf("room %.80q is no room's id", string(c.Room))
	}
	if c.Role != rotunda.NoRole && c.Role.Rank() == 0 {
		return fmt.Errorf("role %.20q is not host, cohost, speaker or listener", string(c.Role))
	}
	if c.Operator && (c.Room != "" || c.Role != rotunda.NoRole) {
		return errors.New("an operator's token names neither room nor role")
	}
	if c.Manage && c.Room == "" {
		return errors.New("scope " + ScopeManage + " needs the claim room")
	}
	return nil
}
