package api

import (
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
	if r.stopped || c.User == "" || c.Operator && !oidc.IsAccount(c.User) || c.Issued.IsZero() || r.api.keys.Load().signer == nil || !r.expiry(now).After(c.Expires) {
		return
	}
	early := min(renewBefore, c.Expires.Sub(c.Issued)/4)
	r.timer = time.AfterFunc(max(0, c.Expires.Add(-early).Sub(now)), r.send)
}

// expiry returns the expiry time of a token that is renewed at now.
func (r *renewal) expiry(now time.Time) time.Time {
	last, latest := now.Add(r.claims.Expires.Sub(r.claims.Issued)), r.claims.Issued.Add(renewedMax)
	if last.After(latest) {
		return latest
	}
	return last
}

func (r *renewal) send() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped || r.api.cfg.People.Refused(r.claims) != nil {
		return
	}
	fresh := r.claims
	fresh.Operator = false
	fresh.Expires = r.expiry(r.api.cfg.Now()).Truncate(time.Second)
	raw, err := r.api.keys.Load().signer.Mint(fresh)
	if err != nil {
		r.api.cfg.Logger.Error("failed to renew a token", "user", fresh.User, "error", err)
		return
	}
	if r.to.write(fmt.Appendf(nil, "event: token\ndata: {\"token\":%q}\n\n", raw)) != nil {
		return // the client has disconnected
	}
	fresh.Issued = r.claims.Issued
	r.claims = fresh
	r.schedule()
}

func (r *renewal) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	if r.timer != nil {
		r.timer.Stop()
	}
}
