package api

import (
	"fmt"
	"sync"
	"time"

	"rotunda/control/auth/token"
)

const (
	// renewBefore is how long before expiry a token is renewed. A short-lived token is renewed later, when a quarter of its lifetime is left.
	renewBefore = 10 * time.Minute
	// renewedMax is how long after a token was issued renewals can keep it valid.
	renewedMax = 24 * time.Hour
)

// renewal keeps the token of a client that follows a room from expiring. Shortly before each expiry, it sends a new token in a "token" event.
// The new token has the same ID and issue time, so revoking the original also revokes every renewal.
type renewal struct {
	api *API
	to  writer

	mu    sync.Mutex // guards the rest
	who   token.Claims
	timer *time.Timer
	over  bool
}

// renew starts renewing a reader's token. The caller must stop the returned renewal.
func (a *API) renew(to writer, who token.Claims) *renewal {
	r := &renewal{api: a, to: to, who: who}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wait()
	return r
}

// wait schedules the next renewal, if the token is renewable. The caller holds r.mu.
func (r *renewal) wait() {
	c, now := r.who, r.api.cfg.Now()
	if r.over || c.User == "" || c.Operator || c.Issued.IsZero() || r.api.keys.Load().signer == nil || !r.until(now).After(c.Expires) {
		return
	}
	early := min(renewBefore, c.Expires.Sub(c.Issued)/4)
	r.timer = time.AfterFunc(max(0, c.Expires.Add(-early).Sub(now)), r.send)
}

// until returns the expiry time of a token that is renewed at now.
func (r *renewal) until(now time.Time) time.Time {
	last, latest := now.Add(r.who.Expires.Sub(r.who.Issued)), r.who.Issued.Add(renewedMax)
	if last.After(latest) {
		return latest
	}
	return last
}

func (r *renewal) send() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over || r.api.cfg.People.Refused(r.who) != nil {
		return
	}
	fresh := r.who
	fresh.Expires = r.until(r.api.cfg.Now()).Truncate(time.Second)
	raw, err := r.api.keys.Load().signer.Mint(fresh)
	if err != nil {
		r.api.cfg.Logger.Error("failed to renew a token", "user", fresh.User, "error", err)
		return
	}
	if r.to.write(fmt.Appendf(nil, "event: token\ndata: {\"token\":%q}\n\n", raw)) != nil {
		return // the client has disconnected
	}
	fresh.Issued = r.who.Issued
	r.who = fresh
	r.wait()
}

func (r *renewal) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over = true
	if r.timer != nil {
		r.timer.Stop()
	}
}
