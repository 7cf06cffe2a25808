package rooms

import (
	"context"
	"fmt"
	"time"

	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/internal/wait"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// holdMax is how long a held session waits for its start.
const holdMax = time.Minute

var errHoldEnded = fmt.Errorf("%w: it has ended", whip.ErrUnknown)

// heldSession is a listener's connection that does not belong to the room's audience until it is started. Clients open one
// while they obtain a token, and while their user can still decline a handoff.
type heldSession struct {
	*media.Session
	join   func(context.Context, token.Claims) error
	expiry *time.Timer

	mu      wait.Mutex // guards started; held while the session joins
	started bool
}

var _ whip.Held = (*heldSession)(nil)

func holdSession(s *media.Session, join func(context.Context, token.Claims) error) *heldSession {
	s.Hear(false)
	h := &heldSession{Session: s, join: join, expiry: time.AfterFunc(holdMax, s.Close)}
	s.AfterDone(func() { h.expiry.Stop() })
	return h
}

// Start implements whip.Held.
func (h *heldSession) Start(ctx context.Context, c token.Claims) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.started {
		return nil
	}
	if !h.expiry.Stop() {
		return errHoldEnded
	}
	if err := h.join(ctx, c); err != nil {
		h.Close()
		return err
	}
	h.started = true
	return nil
}

// startHeld admits the player of a held session to the room, with the credentials of the request that starts it.
func (rs *Rooms) startHeld(ctx context.Context, r *server, p *player, s *media.Session, c token.Claims, pass string) error {
	held := rs.hold(r.id)
	if held != r { // the session has ended, and released the room
		rs.release(held)
		return errHoldEnded
	}
	p.user, p.name = c.User, c.Name
	err := rs.admit(ctx, r, p.user, pass, admission{listens: true, waits: p.waits, guestSince: c.GuestCreated()})
	if err == nil {
		err = rs.seat(r, p, s, requestOf(ctx, access.WHEP, c))
	}
	if err != nil {
		rs.release(r)
		return err
	}
	p.applyHearing()
	rs.cfg.Logger.Info("media session started", "kind", whip.Play, "room", r.id, "user", p.user, "session", s.ID())
	return nil
}
