package api

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
)

// withdrawalPrefix is the prefix of a withdrawal token, which has the form "withdraw.USER.KEY" and lets a user withdraw
// consent to a recording. The token is not a JWT, so other routes and older nodes reject it.
const withdrawalPrefix = "withdraw."

// errWithdrawalOnly is returned when a withdrawal token is used on any other route.
var errWithdrawalOnly = fmt.Errorf("%w: it can only withdraw consent to a recording", token.ErrInvalid)

func (a *API) registerConsent() {
	const tag, path = "Recording", "/v1/rooms/{room}/recording/agreement"
	command(a, operation{
		id: "agreeRecording", method: http.MethodPut, path: path, tag: tag, summary: "Consent to be recorded",
		about: "The caller's audio is recorded from now on, whenever the room is recorded. The recording's owner may publish it.",
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.GiveConsent{} })
	register(a, operation{
		id: "refuseRecording", method: http.MethodDelete, path: path, tag: tag, summary: "Withdraw consent",
		about: "Deletes all of the caller's audio from the recording within a minute, even if the room has ended or the caller is " +
			"banned. Backups keep the audio until they are deleted. This is the only route that accepts a withdrawal token; with " +
			"that token, the response omits the content of a private room.",
		user: true, purpose: forWithdrawal, errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
	}, a.withdraw)
	register(a, operation{
		id: "keepAgreement", method: http.MethodPost, path: path, tag: tag, summary: "Get a withdrawal token",
		about: "The token withdraws the caller's consent in this room and does nothing else. It is valid for as long as the recording exists, also after a sign-out " +
			"or a key rotation. The caller's first token and the latest three are valid. `/r/{room}#token=…` opens a page that uses it.",
		user: true, status: http.StatusCreated, errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
	}, a.createWithdrawalToken)
}

type agreementKey struct {
	Token   string    `json:"token" doc:"The withdrawal token." example:"withdraw.g_7h2k9m4p.N4QZ7TQK2M5XW3RJ6VYH2LCE7A"`
	Expires time.Time `json:"expires" doc:"The token is valid at least until this time, unless the recording is deleted." example:"2026-12-23T12:00:00Z"`
}

func (a *API) createWithdrawalToken(ctx context.Context, in *roomCall) (*bodyOf[agreementKey], error) {
	id, key := rotunda.RoomID(in.Room), rand.Text()
	who, _, err := a.actor(ctx, claimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Do(ctx, id, who, room.AddWithdrawalKey{Key: key})
	if err != nil {
		return nil, err
	}
	if !s.IsWithdrawalKey(who.User, key) { // the key was not stored: this is a retry of a request that another node answered
		return nil, fmt.Errorf("the token was issued before and cannot be shown again: %w", room.ErrConflict)
	}
	expires := s.EndedAt
	if expires.IsZero() {
		expires = a.cfg.Now().UTC().Truncate(time.Second)
	}
	if a.cfg.Recordings != nil {
		expires = expires.Add(a.cfg.Recordings.Kept())
	}
	return &bodyOf[agreementKey]{agreementKey{withdrawalPrefix + string(who.User) + "." + key, expires}}, nil
}

func (a *API) withdraw(ctx context.Context, in *roomCall) (*roomAnswer, error) {
	id, c := rotunda.RoomID(in.Room), claimsOf(ctx)
	who, _, err := a.actor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Do(ctx, id, who, room.WithdrawConsent{})
	if err != nil {
		return nil, err
	}
	reader := room.Reader{User: readerOf(c, s)}
	if isWithdrawalToken(c) || id.Private() && (!s.Admits(VisitorOf(ctx)) || a.banned(s, c.User)) {
		reader.User = ""
		if id.Private() {
			s = &room.State{ID: id, Seq: s.Seq, Phase: s.Phase, Details: room.Details{Mode: s.Details.Mode, Policy: s.Details.Policy}}
		}
	}
	return &roomAnswer{ETag: etag(s.Seq), Body: a.roomBody(s, reader)}, nil
}

// isWithdrawalToken reports whether c holds the claims of a withdrawal token. Older versions issued withdrawal tokens
// as JWTs: a guest's listener token for one room, without iat. No other token has that combination of claims.
func isWithdrawalToken(c token.Claims) bool {
	return strings.HasPrefix(string(c.User), guestPrefix) && c.Room != "" && c.Role == rotunda.Listener && c.Issued.IsZero() || c.ID == withdrawalPrefix
}

// authenticateWithdrawal is Authenticate for the route that withdraws consent. It also accepts withdrawal tokens, and users who are
// banned from the mesh.
func (a *API) authenticateWithdrawal(r *http.Request, id rotunda.RoomID) (token.Claims, error) {
	raw, err := bearerToken(r)
	if err != nil {
		return token.Claims{}, err
	}
	if rest, ok := strings.CutPrefix(raw, withdrawalPrefix); ok {
		return a.checkWithdrawalKey(r.Context(), id, rest)
	}
	c, err := a.keys.Load().keyring.Check(a.cfg.Now(), raw)
	if err != nil {
		return token.Claims{}, err
	}
	checked := c
	if isWithdrawalToken(c) {
		checked.Issued = c.Expires // treat the token as issued after any sign-out, so that only its jti can revoke it
	}
	if err := a.cfg.People.Refused(checked); err != nil && !errors.Is(err, people.ErrBanned) {
		return token.Claims{}, err
	}
	return c, nil
}

// checkWithdrawalKey checks the "USER.KEY" part of a withdrawal token against the room's log.
func (a *API) checkWithdrawalKey(ctx context.Context, id rotunda.RoomID, userAndKey string) (token.Claims, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return token.Claims{}, err
	}
	dot := strings.LastIndexByte(userAndKey, '.') // user ids may contain dots
	if dot < 0 || !s.IsWithdrawalKey(rotunda.UserID(userAndKey[:dot]), userAndKey[dot+1:]) {
		if id.Private() {
			return token.Claims{}, control.ErrUnknownRoom // respond as if the room did not exist
		}
		return token.Claims{}, fmt.Errorf("%w: it is not for this recording, or the recording was deleted", token.ErrInvalid)
	}
	return token.Claims{User: rotunda.UserID(userAndKey[:dot]), Room: id, Role: rotunda.Listener, ID: withdrawalPrefix}, nil
}
