package token

import (
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// AudienceDownload is the aud claim of a download token, which grants access to the audio files of one room's
// recording. Check rejects such a token because of its audience.
const AudienceDownload = "rotunda:download"

// ViaUser is the value of Claims.Via for a holder whom the room admitted by user ID or as a signed-in user.
const ViaUser = "user"

// MintDownload signs a download token for the recording of c.Room.
func (s *Signer) MintDownload(c Claims) (string, error) {
	if c.Room == "" {
		return "", errors.New("mint: a download token needs a room")
	}
	extra := jwt.MapClaims{"via": c.Via}
	if c.FromOperator {
		extra["operator"] = true
	}
	return s.mintWith(c, AudienceDownload, extra)
}

// CheckDownload is like Check, but accepts only download tokens.
func (k *Keyring) CheckDownload(now time.Time, raw string) (Claims, error) {
	if len(raw) > SizeMax {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	c, err := k.check(now, raw, AudienceDownload)
	if err == nil && c.Room == "" {
		return Claims{}, fmt.Errorf("%w: room is missing", ErrInvalid)
	}
	return c, err
}
