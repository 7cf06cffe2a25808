package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/people"
)

// WithdrawalPrefix is the prefix of a withdrawal token, which has the form "withdraw.USER.KEY" and lets a user withdraw
// consent to a recording. The token is not a JWT, so other routes reject it.
const WithdrawalPrefix = "withdraw."

// errWithdrawalOnly is returned when a withdrawal token is used on any other route.
var errWithdrawalOnly = fmt.Errorf("%w: it can only withdraw consent to a recording", token.ErrInvalid)

// IsWithdrawalToken reports whether c holds the claims of a withdrawal token. Older versions issued withdrawal tokens
// as JWTs: a guest's listener token for one room, without iat. No other token has that combination of claims.
func IsWithdrawalToken(c token.Claims) bool {
	return IsGuest(c.User) && c.Room != "" && c.Role == rotunda.Listener && c.Issued.IsZero() || c.ID == WithdrawalPrefix
}

// checkWithdrawal is checkBearer for the route that withdraws consent. It also accepts withdrawal tokens, and users who are
// banned from the mesh.
func (a *Router) checkWithdrawal(ctx context.Context, id rotunda.RoomID, raw string) (token.Claims, error) {
	if rest, ok := strings.CutPrefix(raw, WithdrawalPrefix); ok {
		return a.checkWithdrawalKey(ctx, id, rest)
	}
	c, err := a.keys.Load().Keyring.CheckInRoom(a.cfg.Now(), raw)
	if err != nil {
		return token.Claims{}, err
	}
	checked := c
	if IsWithdrawalToken(c) {
		checked.Issued = c.Expires // treat the token as issued after any sign-out, so that only its jti can revoke it
	}
	if err := a.cfg.People.Check(ctx, checked); err != nil && !errors.Is(err, people.ErrBanned) {
		return token.Claims{}, err
	}
	return c, nil
}

// checkWithdrawalKey checks the "USER.KEY" part of a withdrawal token against the room's log.
func (a *Router) checkWithdrawalKey(ctx context.Context, id rotunda.RoomID, userAndKey string) (token.Claims, error) {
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
	return token.Claims{User: rotunda.UserID(userAndKey[:dot]), Room: id, Role: rotunda.Listener, ID: WithdrawalPrefix}, nil
}

// derivedExpiry returns the expiry of a token with the given lifetime that is issued to the caller. It is capped for an
// operator and for a room token, whose access must end with their own token.
func (a *Router) derivedExpiry(caller token.Claims, lifetime time.Duration) time.Time {
	expires := a.cfg.Now().UTC().Truncate(time.Second).Add(lifetime)
	if (caller.Operator || caller.Only != "") && caller.Expires.Before(expires) {
		return caller.Expires
	}
	return expires
}

// checkDownload returns the claims of a download token. The error wraps token.ErrInvalid for any other token.
func (a *Router) checkDownload(ctx context.Context, raw string) (token.Claims, error) {
	c, err := a.keys.Load().Keyring.CheckDownload(a.cfg.Now(), raw)
	if errors.Is(err, token.ErrInvalid) {
		c, err = a.keys.Load().local.Keyring.CheckDownload(a.cfg.Now(), raw)
	}
	if err != nil {
		return token.Claims{}, err
	}
	return c, a.cfg.People.Check(ctx, c)
}

// MintDownloadToken returns a token that gives the caller access to the files of a room's recording. It reuses the caller's
// jti, so revoking the caller's token also revokes it. In a private room, it ends with whatever admitted the caller.
func (a *Router) MintDownloadToken(ctx context.Context, id rotunda.RoomID, lifetime time.Duration) (raw string, expires time.Time, err error) {
	caller, v := ClaimsOf(ctx), access.VisitorOf(ctx)
	c := token.Claims{
		User: caller.User, Room: id, Role: caller.Role, Manage: caller.Administers(id), ID: caller.ID, Issued: caller.Issued,
		Expires: a.derivedExpiry(caller, lifetime), FromOperator: caller.Operator,
	}
	if id.Private() && !v.Ticket {
		c.Via = cmp.Or(v.Proof, token.ViaUser)
	}
	k, err := a.KeysFor(caller)
	if err != nil {
		return "", time.Time{}, err
	}
	raw, err = k.derivedSigner().MintDownload(c)
	return raw, c.Expires, err
}

// MintListenTicket returns a ticket with which an operator opens a room's audio. It reuses the operator's jti, so revoking
// the operator's token also revokes it.
func (a *Router) MintListenTicket(operator token.Claims, id rotunda.RoomID, lifetime time.Duration) (raw string, expires time.Time, err error) {
	c := token.Claims{User: operator.User, Room: id, ID: operator.ID, Issued: operator.Issued, Expires: a.derivedExpiry(operator, lifetime)}
	k, err := a.KeysFor(operator)
	if err != nil {
		return "", time.Time{}, err
	}
	raw, err = k.derivedSigner().MintListen(c, operator.Expires)
	return raw, c.Expires, err
}

// CheckListenTicket returns the claims of a listening ticket, and when the operator's token expires.
func (a *Router) CheckListenTicket(raw string) (c token.Claims, until time.Time, err error) {
	c, until, err = a.keys.Load().Keyring.CheckListen(a.cfg.Now(), raw)
	if errors.Is(err, token.ErrInvalid) {
		return a.keys.Load().local.Keyring.CheckListen(a.cfg.Now(), raw)
	}
	return c, until, err
}
