package api

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
)

const (
	// renewBefore is how long before expiry a token is renewed. A short-lived token is renewed later, when a quarter of
	// its lifetime is left.
	renewBefore = 10 * time.Minute
	// renewedMax is the maximum total lifetime of a token, including all renewals.
	renewedMax = 24 * time.Hour
	// renewRetry is how long an edge waits after it has failed to get a token renewed.
	renewRetry = 5 * time.Second
)

// renewal renews the token of a client that is streaming a room's events. Shortly before each expiry, it sends a new
// token in a "token" event. The new token has the same ID and issue time, so revoking the original also revokes every
// renewal. The operator scope is never renewed: an operator who signed in continues as an ordinary user, and other
// operator tokens expire.
type renewal struct {
	api *API
	to  writer

	mu      sync.Mutex // guards the rest
	claims  token.Claims
	timer   *time.Timer
	stopped bool
}

// renew starts renewing a reader's token. The caller must stop the returned renewal.
func (a *API) renew(to writer, who token.Claims) *renewal {
	r := &renewal{api: a, to: to, claims: who}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.schedule()
	return r
}

// schedule schedules the next renewal, if the token is renewable. The caller holds r.mu.
func (r *renewal) schedule() {
	c, now := r.claims, r.api.cfg.Now()
	if _, ok := renewed(c, now); !ok || r.stopped || r.api.keys.Load().signer == nil && r.api.cfg.RenewAtCore == nil {
		return
	}
	early := min(renewBefore, c.Expires.Sub(c.Issued)/4)
	r.timer = time.AfterFunc(max(0, c.Expires.Add(-early).Sub(now)), r.send)
}

// renewed returns the claims of the token that replaces c at now, and whether c can be renewed.
func renewed(c token.Claims, now time.Time) (fresh token.Claims, ok bool) {
	fresh = c
	fresh.Operator, fresh.Expires = false, now.Add(c.Expires.Sub(c.Issued))
	if latest := c.Issued.Add(renewedMax); fresh.Expires.After(latest) {
		fresh.Expires = latest
	}
	ok = c.User != "" && c.Only == "" && (!c.Operator || oidc.IsAccount(c.User)) && !c.Issued.IsZero() && fresh.Expires.After(c.Expires)
	fresh.Expires = fresh.Expires.Truncate(time.Second)
	return fresh, ok
}

// RenewForEdge renews the token of a client at an edge. It returns "" if the token cannot be renewed.
func (a *Router) RenewForEdge(ctx context.Context, raw string) (string, error) {
	c, err := a.authenticate(ctx, &Operation{Tokens: UserTokens}, "", raw)
	if fresh, ok := renewed(c, a.cfg.Now()); err == nil && ok && a.keys.Load().signer != nil {
		return a.keys.Load().signer.Mint(fresh)
	}
	return "", err
}

func (r *renewal) send() {
	r.mu.Lock()
	c, stopped := r.claims, r.stopped
	r.mu.Unlock()
	if stopped || r.api.cfg.People.Refused(c) != nil {
		return
	}
	raw, fresh, err := r.mint(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.stopped:
	case err != nil && r.api.cfg.RenewAtCore != nil && r.api.cfg.Now().Before(c.Expires):
		r.timer = time.AfterFunc(renewRetry, r.send)
	case err != nil:
		r.api.cfg.Logger.Error("failed to renew a token", "user", c.User, "error", err)
	case raw != "" && r.to.write(fmt.Appendf(nil, "event: token\ndata: {\"token\":%q}\n\n", raw)) == nil:
		r.claims = fresh
		r.schedule()
	}
}

// mint returns the token that replaces c, or "" if the mesh does not renew it.
func (r *renewal) mint(c token.Claims) (raw string, fresh token.Claims, err error) {
	keys := r.api.keys.Load()
	if r.api.cfg.RenewAtCore == nil {
		fresh, _ = renewed(c, r.api.cfg.Now())
		raw, err = keys.signer.Mint(fresh)
		return raw, fresh, err
	}
	if raw, err = r.api.cfg.RenewAtCore(c.User, c.Raw); err == nil && raw != "" {
		fresh, err = keys.keyring.Check(r.api.cfg.Now(), raw)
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
