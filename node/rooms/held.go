package rooms

import (
	"context"
	"fmt"
	"time"

	"rotunda/control/access"
	"rotunda/internal/wait"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// holdMax is how long a held session waits for its start.
const holdMax = time.Minute

var errHoldEnded = fmt.Errorf("%w: it has ended", whip.ErrUnknown)

// heldSession is a listener's connection that does not belong to the room's audience until it is started. Clients open one
// while their user can still decline a handoff.
type heldSession struct {
	*media.Session
	join   func(context.Context) error
	expiry *time.Timer

	mu      wait.Mutex // guards started; held while the session joins
	started bool
}

var _ whip.Held = (*heldSession)(nil)

func holdSession(s *media.Session, join func(context.Context) error) *heldSession {
	s.Hear(false)
	h := &heldSession{Session: s, join: join, expiry: time.AfterFunc(holdMax, s.Close)}
	s.AfterDone(func() { h.expiry.Stop() })
	return h
}

// Start implements whip.Held.
func (h *heldSession) Start(ctx context.Context) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.started {
		return nil
	}
	if !h.expiry.Stop() {
		return errHoldEnded
	}
	if err := h.join(ctx); err != nil {
		h.Close()
		return err
	}
	h.started = true
	return nil
}

// startHeld admits the player of a held session to the room, with the credentials that opened the session.
func (rs *Rooms) startHeld(ctx context.Context, r *server, p *player, s *media.Session, q access.Request, pass string) error {
	held := rs.hold(r.id)
	if held != r { // the session has ended, and released the room
		rs.release(held)
		return errHoldEnded
	}
	err := rs.admit(ctx, r, p.user, pass, admission{listens: true, waits: p.waits})
	if err == nil {
		err = rs.seat(r, p, s, q)
	}
	if err != nil {
		rs.release(r)
		return err
	}
	p.applyHearing()
	return nil
}
