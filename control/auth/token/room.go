package token

import (
	"errors"
	"fmt"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"rotunda"
)

// AudienceRoom is the aud claim of a room token, which a client presents to edges in place of its ordinary token. It has the
// rights of the ordinary token, but only in the room that its claim "only" names. Check rejects it.
const AudienceRoom = "rotunda:room"

// MintForRoom signs a room token with the claims of an ordinary token. It drops the scopes that reach beyond one room.
func (s *Signer) MintForRoom(c Claims, room rotunda.RoomID) (string, error) {
	if err := room.Valid(); err != nil {
		return "", fmt.Errorf("mint: %w", err)
	}
	c.Operator, c.Create, c.AssignHost, c.Only = false, false, false, ""
	extra := jwt.MapClaims{"only": string(room)}
	if c.MediaOnly {
		extra["media"] = true
	}
	return s.mintWith(c, AudienceRoom, extra)
}

// onlyRoom returns the room of a room token, or "" for any other token.
func onlyRoom(decoded jwt.MapClaims) (rotunda.RoomID, error) {
	if audiences, _ := decoded.GetAudience(); !slices.Contains(audiences, AudienceRoom) {
		return "", nil
	}
	only, _ := decoded["only"].(string)
	if rotunda.RoomID(only).Valid() != nil {
		return "", errors.New("only is not a valid room ID")
	}
	return rotunda.RoomID(only), nil
}
