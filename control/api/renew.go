package api

import (
	"fmt"
	"sync"
	"time"

	"rotunda/control/auth/token"
)

const (
	// renewBefore is how long before its end a token is renewed, at most: a shorter one when a quarter of its life is left.
	renewBefore = 10 * time.Minute
	// renewedMax is until when, after it was issued, a token is renewed.
	renewedMax = 24 * time.Hour
)

// renewal keeps the token of somebody who follows a room from running out: each time that is near, they are sent a fresh one, as the event
// token. It has the same id and time of issue, so whoever takes the first one back takes back all of them.
type renewal struct {
	api *API
	to  writer

	mu    sync.Mutex // guards the rest
	who   token.Claims
	timer *time.Timer
	over  bool
}

// renew begins to keep a reader's token. What it returns is to be stopped.
func (a *API) renew(to writer, who token.Claims) *renewal {
	r := &renewal{api: a, to: to, who: who}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wait()
	return r
}

// wait has the token renewed in time, where it can be. r.mu is held.
func (r *renewal) wait() {
	c, now := r.who, r.api.cfg.Now()
	if r.over || c.User == "" || c.Operator || c.Issued.IsZero() || r.api.keys.Load().signer == nil || !r.until(now).After(c.Expires) {
		return
	}
	early := min(renewBefore, c.Expires.Sub(c.Issued)/4)
	r.timer = time.AfterFunc(max(0, c.Expires.Add(-early).Sub(now)), r.send)
}

// until is until when a token lasts that is made now.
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
		return // the reader has gone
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
