package rooms

import (
	"context"
	"errors"
	"time"

	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// During a long partition, the other nodes declare this node dead, and the log drops its microphone sessions. Clients such
// as OBS do not notice, and keep sending. The node therefore keeps such a session, and publishes it again under a new epoch.

const (
	// resumeEvery is how often a suspended microphone checks whether the partition has healed.
	resumeEvery = 250 * time.Millisecond
	// resumeBackoffMax limits the delay before a microphone resumes. The delay grows each time, because other nodes may
	// still consider this node dead.
	resumeBackoffMax = 30 * time.Second
	// resumeGrace is how long a suspended microphone keeps the room's listeners on an isolated node. The log can arrive a
	// few seconds before the node detects that the partition has healed.
	resumeGrace = 5 * time.Second
)

// suspendDropped suspends the microphones that the log has dropped while their sessions are open. The caller holds r.mu.
func (r *server) suspendDropped() {
	for u, m := range r.mics {
		if !r.state.DroppedMic(u, r.cfg.Node, m.epoch) || !r.cfg.Tasks.Start(func(ctx context.Context) { r.resume(ctx, m) }) {
			continue
		}
		delete(r.mics, u)
		r.suspended[m] = time.Now()
		m.closeStreams()
	}
}

// resumesSoon reports whether an unmuted microphone was suspended within resumeGrace. The caller holds r.mu.
func (r *server) resumesSoon() bool {
	for m, since := range r.suspended {
		if time.Since(since) < resumeGrace && !r.state.Muted(m.user) {
			return true
		}
	}
	return false
}

// resume publishes a suspended microphone again once this node is not isolated. It closes the session if its user has
// opened another one or has left the stage.
func (r *server) resume(ctx context.Context, m *mic) {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.suspended, m)
	}()
	if time.Since(m.resumed) > 2*resumeBackoffMax {
		m.backoff = wait.Backoff{Min: resumeEvery, Max: resumeBackoffMax}
	}
	cmd := room.Publish{Node: r.cfg.Node, Device: m.device, Session: m.id, Resumes: m.epoch, Counted: true}
	for delay := m.backoff.Next(); ; delay = resumeEvery {
		select {
		case <-ctx.Done():
			return
		case <-m.session.Done():
			return
		case <-time.After(delay):
		}
		state, _ := r.current(ctx) // nil only if ctx has ended
		if state == nil {
			return
		}
		_, err := state.Decide(r.cfg.Mesh.Now(), m.actor, cmd)
		if err == nil && r.cfg.partition().Isolated {
			continue
		}
		if err == nil {
			state, err = r.cfg.Control.Do(ctx, r.id, m.actor, cmd)
		}
		switch {
		case err == nil:
			r.cfg.Logger.Info("microphone session resumed", "room", r.id, "user", m.user, "session", m.session.ID())
			m.resumed = time.Now()
			r.addMic(m, state.MicEpoch(m.user), state)
			return
		case !errors.Is(err, control.ErrUnavailable) && !errors.Is(err, control.ErrUnknownOutcome):
			closeWithReason(m.session, closeReason(err))
			return
		}
	}
}
