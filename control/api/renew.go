package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/internal/instant"
)

const (
	// renewBefore is how long before expiry a token is renewed. A short-lived token is renewed later, when a quarter of
	// its lifetime is left.
	renewBefore = 10 * time.Minute
	// renewedMax is the maximum total lifetime of a token, including all renewals.
	renewedMax = 24 * time.Hour
	// overtime extends a host's access to a room after a non-renewable token expires.
	overtime = 24 * time.Hour
	// renewTimeout limits the wait for the room's state.
	renewTimeout = 5 * time.Second
	// renewRetry is the delay after a renewal has failed, or after a room did not allow overtime.
	renewRetry = 5 * time.Second
)

// renewal renews the token of a client that is streaming a room's events. Shortly before each expiry, it sends a new
// token in a "token" event. The new token has the same ID and issue time, so revoking the original also revokes every
// renewal. The operator scope is never renewed: an operator who signed in continues as an ordinary user, and other
// operator tokens expire.
type renewal struct {
	api  *Router
	to   func(token string) error
	room rotunda.RoomID

	mu      sync.Mutex // guards the rest
	claims  token.Claims
	timer   *time.Timer
	stopped bool
}

// renew starts renewing a reader's token. The caller must call stop.
func (a *Router) renew(id rotunda.RoomID, who token.Claims, to func(token string) error) (stop func()) {
	r := &renewal{api: a, to: to, room: id, claims: who}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.schedule()
	return r.stop
}

// schedule schedules the next renewal, if the token is renewable. The caller holds r.mu.
func (r *renewal) schedule() {
	c, now := r.claims, r.api.cfg.Now()
	_, renewable := renewed(c, now)
	if !renewable && !mayGetOvertime(c) || r.stopped || r.api.keys.Load().Signer == nil && r.api.cfg.RenewAtCore == nil {
		return
	}
	early := renewBefore
	if renewable {
		early = min(early, c.Expires.Sub(c.Issued)/4)
	}
	r.timer = time.AfterFunc(max(0, c.Expires.Add(-early).Sub(now)), r.send)
}

// renewed returns the claims of the token that replaces c at now, and whether c can be renewed.
func renewed(c token.Claims, now time.Time) (fresh token.Claims, ok bool) {
	fresh = c
	fresh.Operator, fresh.Expires = false, now.Add(c.Expires.Sub(c.Issued))
	fresh.Expires = instant.Earlier(fresh.Expires, c.Issued.Add(renewedMax))
	ok = c.User != "" && c.Only == "" && (!c.Operator || oidc.IsAccount(c.User)) && !c.Issued.IsZero() && fresh.Expires.After(c.Expires)
	fresh.Expires = fresh.Expires.Truncate(time.Second)
	return fresh, ok
}

// mayGetOvertime reports whether c is a host's token, such as that of a link for hosting.
func mayGetOvertime(c token.Claims) bool {
	return c.Create && !c.Operator && !c.AssignHost && c.Room == "" && c.Only == ""
}

// RenewToken returns the token that replaces c in a room, which may be empty, and its claims. It returns "" and c if there is none.
//
// If a host's token cannot be renewed while they are needed in the room, it is replaced once by a token for that room only.
func (a *Router) RenewToken(ctx context.Context, c token.Claims, id rotunda.RoomID) (string, token.Claims, error) {
	fresh, ok := renewed(c, a.cfg.Now())
	if !ok && id != "" && mayGetOvertime(c) && a.cfg.Now().Before(c.Expires) {
		s, err := a.cfg.Control.Get(ctx, id)
		ok = err == nil && s.Phase != room.Ended && (s.AppointedHost() == c.User || a.cfg.Access.OnTeam(s, c.User) || s.Role(c.User).OnStage())
		fresh = c
		fresh.Room, fresh.Create, fresh.Expires = id, false, c.Expires.Add(overtime)
	}
	k, err := a.KeysFor(c)
	if err != nil || !ok || k.Signer == nil {
		return "", c, err
	}
	fresh.KeyID = k.Signer.KeyID()
	raw, err := k.Signer.Mint(fresh)
	return raw, fresh, err
}

// RenewForEdge renews the token of a client at an edge. It returns "" if the token cannot be renewed.
func (a *Router) RenewForEdge(ctx context.Context, raw string) (string, error) {
	c, err := a.authenticate(ctx, &Operation{Tokens: UserTokens}, "", raw)
	if err != nil {
		return "", err
	}
	raw, _, err = a.RenewToken(ctx, c, "")
	return raw, err
}

func (r *renewal) send() {
	r.mu.Lock()
	c, stopped := r.claims, r.stopped
	r.mu.Unlock()
	if stopped || r.api.cfg.Access.Refused(c) != nil {
		return
	}
	raw, fresh, err := r.mint(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	atEdge := r.api.cfg.RenewAtCore != nil
	switch {
	case r.stopped, errors.Is(err, access.ErrKeyRemoved):
	case (atEdge && err != nil || !atEdge && err == nil && raw == "") && r.api.cfg.Now().Before(c.Expires):
		r.timer = time.AfterFunc(renewRetry, r.send)
	case err != nil:
		r.api.cfg.Logger.Error("failed to renew a token", "user", c.User, "error", err)
	case raw != "" && r.to(raw) == nil:
		r.claims = fresh
		r.schedule()
	}
}

// mint returns the token that replaces c, or "" if the mesh does not renew it.
func (r *renewal) mint(c token.Claims) (raw string, fresh token.Claims, err error) {
	if r.api.cfg.RenewAtCore == nil {
		ctx, cancel := context.WithTimeout(context.Background(), renewTimeout)
		defer cancel()
		return r.api.RenewToken(ctx, c, r.room)
	}
	if raw, err = r.api.cfg.RenewAtCore(c.User, c.Raw); err == nil && raw != "" {
		fresh, err = r.api.keys.Load().Keyring.Check(r.api.cfg.Now(), raw)
		fresh.Raw = raw
	}
	return raw, fresh, err
}

func (r *renewal) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	if r.timer != nil {
		r.timer.Stop()
	}
}
