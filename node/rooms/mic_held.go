package rooms

import (
	"context"
	"fmt"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/media/whip"
)

// A held microphone session is connected before its user needs it. The log does not know it, and it forwards nothing. Its first
// packet activates it like a session that has just connected, so the log then decides whether the user may speak.

// heldMic is a held microphone session.
type heldMic struct {
	*mic
	wasMuted bool // the room has listed the user as muted or off stage since the session was opened
}

// checkHold returns an error unless u is on stage, is invited, or is at the front of the queue. That bounds a room's held sessions.
func checkHold(state *room.State, u rotunda.UserID) error {
	position := state.QueuePosition(u)
	if state.CanSpeak(u) || state.Phase == room.Live && (state.Inviter(u) != "" || position > 0 && position <= callersAhead) {
		return nil
	}
	return fmt.Errorf("%s is not on stage, invited or among the first %d in the queue: %w", u, callersAhead, room.ErrConflict)
}

// holdMic registers a held session in place of its user's previous one.
func (r *server) holdMic(m *mic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.heldMics[m.user]; old != nil {
		closeWithReason(old.session, whip.Replaced)
	}
	if r.heldMics == nil {
		r.heldMics = map[rotunda.UserID]*heldMic{}
	}
	r.heldMics[m.user] = &heldMic{mic: m}
	r.checkHeldMics()
}

// checkHeldMics closes the held sessions that the room's state no longer allows. The caller holds r.mu.
func (r *server) checkHeldMics() {
	for u, h := range r.heldMics {
		h.wasMuted = h.wasMuted || r.state.Muted(u)
		if checkHold(r.state, u) != nil {
			delete(r.heldMics, u)
			h.session.Close()
		}
	}
}

// awaitFirstPacket waits until a held session sends, and reports whether it must be activated. The client's request to unmute may reach
// the log first, so the function marks cmd if any unmute is newer than the session.
func (r *server) awaitFirstPacket(ctx context.Context, m *mic, sends <-chan struct{}, cmd *room.Publish) bool {
	select {
	case <-sends:
	case <-m.session.Done():
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.heldMics[m.user]
	if h == nil || h.mic != m {
		return false
	}
	delete(r.heldMics, m.user)
	cmd.KeepsUnmute = h.wasMuted
	return wait.Closed(sends)
}
