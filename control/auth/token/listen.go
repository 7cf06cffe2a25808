package token

import (
	"errors"
	"fmt"
	"time"
)

// AudienceListen is the aud claim of a listening ticket, which lets an operator open one room's audio stream from a
// player that cannot send headers.
const AudienceListen = "rotunda:listen"

// MintListen signs a listening ticket for c.Room.
func (s *Signer) MintListen(c Claims) (string, error) {
	if c.Room == "" {
		return "", errors.New("mint: a listening ticket needs a room")
	}
	return s.mint(c, AudienceListen)
}

// CheckListen is like Check, but accepts only listening tickets.
func (k *Keyring) CheckListen(now time.Time, raw string) (Claims, error) {
	if len(raw) > SizeMax {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	return k.check(now, raw, AudienceListen)
}
