package token

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// A GuestUse is the aud claim of a token that carries a guest's identity but is not a bearer token. Check rejects such
// a token because of its audience, and so do older versions.
type GuestUse string

const (
	// Refresh is the audience of a refresh token, which a browser exchanges for bearer tokens.
	Refresh GuestUse = "rotunda:refresh"
	// Transfer is the audience of a transfer token, which another browser exchanges for a refresh token.
	Transfer GuestUse = "rotunda:transfer"
)

// MintGuest signs a token for the given use.
func (s *Signer) MintGuest(use GuestUse, c Claims) (string, error) { return s.mint(c, string(use)) }

// CheckGuest is like Check, but accepts only tokens for the given use.
func (k *Keyring) CheckGuest(use GuestUse, now time.Time, raw string) (Claims, error) {
	if len(raw) > SizeMax {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	return k.check(now, raw, string(use))
}

// GuestCreated returns when the holder's guest identity was created, or the zero time if the holder is not a guest. For a
// token of an older version, it returns the earliest time at which the identity is known to have existed.
func (c Claims) GuestCreated() time.Time {
	if !strings.HasPrefix(string(c.User), GuestPrefix) {
		return time.Time{}
	}
	return cmp.Or(c.GuestSince, c.Issued, c.Expires)
}
