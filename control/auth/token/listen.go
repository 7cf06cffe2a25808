package token

import (
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// AudienceListen is the aud claim of a listening ticket, which lets an operator open one room's audio stream from a
// player that cannot send headers.
const AudienceListen = "rotunda:listen"

// MintListen signs a listening ticket for c.Room. The ticket can open a stream until c.Expires, and that stream must end
// at until (the claim "until").
func (s *Signer) MintListen(c Claims, until time.Time) (string, error) {
	if c.Room == "" {
		return "", errors.New("mint: a listening ticket needs a room")
	}
	return s.mintWith(c, AudienceListen, jwt.MapClaims{"until": until.Unix()})
}

// CheckListen is like Check, but accepts only listening tickets. It also returns the time at which the stream must end.
func (k *Keyring) CheckListen(now time.Time, raw string) (c Claims, until time.Time, err error) {
	if len(raw) > SizeMax {
		return Claims{}, time.Time{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	if c, err = k.check(now, raw, AudienceListen); err != nil {
		return Claims{}, time.Time{}, err
	}
	var ticket struct {
		jwt.RegisteredClaims
		Until *jwt.NumericDate `json:"until"`
	}
	if _, _, err := jwt.NewParser().ParseUnverified(raw, &ticket); err != nil || ticket.Until == nil { // check has verified the signature
		return Claims{}, time.Time{}, fmt.Errorf("%w: until is missing or malformed", ErrInvalid)
	}
	return c, ticket.Until.Time, nil
}
