package rooms

import (
	"context"
	"errors"

	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/media/whip"
)

// closer is a media session.
type closer interface{ Close() }

// closeWithReason closes a session, and records the reason if the session can report one to its client.
func closeWithReason(s closer, why string) {
	if reporter, ok := s.(interface{ Because(why string) }); ok {
		reporter.Because(why)
	}
	s.Close()
}

// closeReason returns the reason that a client receives if its session ends with err.
func closeReason(err error) string {
	switch {
	case access.TokenRefused(err):
		return whip.Expired
	case errors.Is(err, room.ErrEnded):
		return whip.RoomOver
	case errors.Is(err, room.ErrReplaced):
		return whip.Replaced
	}
	return whip.Removed
}

// requestOf describes the access of a session that the request of ctx opens.
func requestOf(ctx context.Context, t access.Transport, c token.Claims) access.Request {
	return access.Request{Transport: t, Claims: c, Visitor: access.VisitorOf(ctx)}
}

// register adds a session to the registry of open access, which closes it when it loses access. state is the state that
// admitted it. The caller must not hold r.mu, and must close the lease when the session has ended.
func (r *server) register(state *room.State, q access.Request, a admission, s closer) (*access.Lease, error) {
	u := q.Claims.User
	q.Rule = func(state *room.State) error {
		switch {
		case state.Phase == room.Ended:
			return room.ErrEnded
		case !a.allows(state, u): // the user is no longer backstage
			return room.ErrNotLive
		}
		return nil
	}
	lease, err := r.cfg.Access.Open(state, q)
	if err != nil {
		return nil, err
	}
	lease.Bind(func(loss access.Loss) {
		r.applyEarly(loss.Change)
		closeWithReason(s, closeReason(loss.Err))
	})
	return lease, nil
}

// decide calls check with the room's state, and returns that state and the result. A decision at another node may not have
// arrived yet, so a refusal stands only if the log's current state confirms it, or the log is unavailable.
func (r *server) decide(ctx context.Context, check func(*room.State) error) (*room.State, error) {
	state, err := r.current(ctx)
	if err != nil {
		return nil, err
	}
	if newer, err := r.cfg.Control.Get(ctx, r.id); err == nil && newer.Seq > state.Seq { // the request may have read the log
		state = r.catchUp(newer)
	}
	refusal := check(state)
	if refusal == nil || state.Phase == room.Ended || r.cfg.Control.ProbeError() != nil {
		return state, refusal
	}
	newest, err := r.cfg.Control.Sync(ctx, r.id)
	if err != nil || newest.Seq <= state.Seq {
		return state, refusal
	}
	state = r.catchUp(newest)
	return state, check(state)
}
