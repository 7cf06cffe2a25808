package rooms

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/media"
	"rotunda/node/media/ingest"
	"rotunda/node/media/whip"
)

// openMic opens a session that sends audio, if the log lets the user speak. The log assigns the session's epoch once it
// is connected or, if it is held, once it sends. Until then, and while the user is muted, its packets are dropped.
func (rs *Rooms) openMic(ctx context.Context, r *server, q whip.Request) (whip.Session, string, error) {
	actor, err := access.Actor(q.Claims, r.id)
	if err != nil {
		return nil, "", err
	}
	if err := checkMicRole(q.Claims); err != nil {
		return nil, "", err
	}
	// Check the user's permission first, so that no media session is set up for a user who would be refused.
	state, cmd, err := r.prepareMic(ctx, actor, q.Replaces, q.Hold)
	if err == nil {
		err = r.checkCore(ctx)
	}
	if err != nil {
		return nil, "", err
	}
	before, _ := state.Participant(q.Claims.User)
	m := newMic(q.Claims.User, rs.cfg.Metrics)
	if m.timeline, m.gated = &r.timeline, q.Gated; q.Gated && !cmd.Reconnect {
		m.gate.KeepOnsets()
	}
	publish, sends := rs.cfg.Media.Publish, chan struct{}(nil)
	if q.Hold {
		publish, sends = rs.cfg.Media.PublishOptional, make(chan struct{})
		m.sends = sends
	}
	s, answer, err := publish(ctx, q.Offer, m)
	if err != nil {
		return nil, "", err
	}
	lease, err := r.register(state, requestOf(ctx, access.WHIP, q.Claims), admission{}, s)
	if err != nil {
		s.Close()
		return nil, "", err
	}
	s.AfterDone(lease.Close)
	if !q.Probe && !q.Hold {
		s.CountJoin(q.Address)
	}
	if m.session, m.lease = s, lease; q.Named != nil {
		q.Named(cmd.Device.String())
	}
	if why := mutedReason(q.Muted, before, state.Details.Policy.MuteOnEntry); why != "" {
		rs.cfg.Logger.Info("microphone session starts muted", "room", r.id, "user", m.user, "session", s.ID(), "why", why)
		if q.Silent != nil {
			q.Silent(why)
		}
	}
	rs.runMic(r, m, actor, cmd, !q.Muted && unmutesAtStart(state, m.user), sends)
	encoding := rs.cfg.Quality.Encoding(state.Details.Policy.Quality)
	return s, media.WithBitrates(answer, encoding.Speech, encoding.Music), nil
}

// checkMicRole returns an error if a token's role does not allow a microphone.
func checkMicRole(c token.Claims) error {
	if c.Role != rotunda.NoRole && !c.Role.OnStage() {
		return fmt.Errorf("a token with role %s cannot open a microphone: %w", c.Role, room.ErrForbidden)
	}
	return nil
}

// unmutesAtStart reports whether a new microphone session may unmute its user. Only the user's first session since they
// came on stage does.
func unmutesAtStart(state *room.State, u rotunda.UserID) bool {
	before, _ := state.Participant(u)
	return before.Node == "" && !state.Details.Policy.MuteOnEntry
}

// runMic activates a microphone when its session is connected. When the session ends, runMic records that in the log and
// releases r. If sends is not nil, the session is held until that channel is closed.
func (rs *Rooms) runMic(r *server, m *mic, actor room.Actor, cmd room.Publish, unmute bool, sends <-chan struct{}) {
	s := m.session
	m.actor, m.device, cmd.Session = actor, cmd.Device, m.id
	if sends == nil {
		rs.sessions.speakers.Add(1)
	} else {
		r.holdMic(m)
	}
	cleanup := func(ctx context.Context) {
		rs.sessions.speakers.Add(-1)
		m.publishing.Lock()
		defer m.publishing.Unlock()
		if m.epoch != 0 {
			r.dropMic(m)
			rs.unpublish(ctx, r.id, m)
			r.closeRuns(m)
		}
		rs.release(r)
		if why := m.unusable(); why != ingest.None {
			rs.cfg.Logger.Warn("closed a microphone session whose audio is unusable", "room", r.id, "user", m.user, "session", s.ID(), "why", why.Advice())
		}
		r.logMicEnd(m)
	}
	rs.cfg.Tasks.Start(func(ctx context.Context) {
		if sends != nil {
			if !r.awaitFirstPacket(ctx, m, sends, &cmd) {
				s.Close()
				rs.release(r)
				return
			}
			rs.sessions.speakers.Add(1)
		}
		select {
		case <-s.Connected():
			rs.activateMic(ctx, r, m, cmd, unmute)
		case <-s.Done():
		}
		s.AfterDone(func() {
			if !rs.cfg.Tasks.Start(cleanup) {
				cleanup(ctx)
			}
		})
	})
}

// mutedReason returns why a new microphone session starts muted although its client did not ask for that. It returns ""
// if the session starts unmuted or the client asked to be muted. before is the user's state on stage before this
// session.
func mutedReason(asked bool, before room.Participant, onEntry bool) whip.Silence {
	switch {
	case asked, before.Live && !before.Muted: // an unmuted speaker who reconnects stays unmuted
		return ""
	case onEntry:
		return whip.SilentOnEntry
	case before.Node != "" && before.Muted:
		return whip.SilentBefore
	}
	return ""
}

// activateMicTimeout is how long the log may take to assign an epoch. The user's old session stays active meanwhile.
const activateMicTimeout = 3 * time.Second

// activateMic asks the log to assign an epoch to a connected microphone session, which then replaces the user's old
// session. If the log refuses or does not respond, activateMic closes the new session. If unmute is set, it also
// unmutes the user, because streaming clients have no unmute button.
func (rs *Rooms) activateMic(ctx context.Context, r *server, m *mic, cmd room.Publish, unmute bool) {
	dctx, cancel := context.WithTimeout(ctx, activateMicTimeout)
	defer cancel()
	r.mu.Lock()
	before := r.state
	r.mu.Unlock()
	state, err := rs.cfg.Control.Do(dctx, r.id, m.actor, cmd)
	if err != nil {
		rs.cfg.Logger.Info("microphone session refused by the log", "room", r.id, "user", m.user, "session", m.session.ID(), "error", err)
		if errors.Is(err, room.ErrReplaced) {
			m.session.Because(whip.Replaced)
		}
		m.session.Close()
		return
	}
	epoch := state.MicEpoch(m.user)
	if unmute && state.Muted(m.user) {
		if open, err := unmuteNewMic(ctx, rs.cfg.Control, r.id, m.actor, state, m.session.Done()); err == nil {
			state = open
		} else {
			rs.cfg.Logger.Info("cannot unmute the microphone", "room", r.id, "user", m.user, "session", m.session.ID(), "error", err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range []*room.State{state, r.state} {
		if s.Phase != before.Phase || s.Interprets(m.user) != before.Interprets(m.user) {
			m.discardOnset() // it was meant for other listeners
		}
	}
	r.addMicLocked(m, epoch, state)
}

// prepareMic returns the command that records a new microphone session, or the error with which the log would refuse it.
// replaces is the name of the session that the client reconnects from, or "" if the user has asked to speak from this device.
// The user of a held session need not be on stage yet.
func (r *server) prepareMic(ctx context.Context, a room.Actor, replaces string, held bool) (*room.State, room.Publish, error) {
	cmd, err := r.publishCommand(replaces)
	if err != nil {
		return nil, cmd, err
	}
	state, err := r.decide(ctx, func(s *room.State) error {
		if held {
			return checkHold(s, a.User)
		}
		if _, err := s.Decide(r.cfg.Mesh.Now(), a, cmd); err != nil {
			return fmt.Errorf("%s may not speak: %w", a.User, err)
		}
		return nil
	})
	if err == nil && !cmd.Reconnect {
		cmd.Device.After = state.MicEpoch(a.User)
	}
	return state, cmd, err
}

// publishCommand returns the command of a reconnect from the session with the given name, or of a new device if that is empty.
func (r *server) publishCommand(replaces string) (cmd room.Publish, err error) {
	cmd = room.Publish{Node: r.cfg.Node, Reconnect: replaces != "", Counted: true}
	if cmd.Reconnect {
		cmd.Device, err = room.ParseDevice(replaces)
		return cmd, err
	}
	cmd.Device.ID = strings.ToLower(rand.Text()[:12])
	return cmd, nil
}

// unpublish records the end of a microphone session in the log. It retries until the log accepts or rejects the
// command, or the node stops.
func (rs *Rooms) unpublish(ctx context.Context, id rotunda.RoomID, m *mic) {
	cmd := room.Unpublish{User: m.user, Epoch: m.epoch, Node: rs.cfg.Node, Lost: m.session.TimedOut()}
	for retry := (wait.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}); ; {
		_, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, cmd)
		if err == nil || ctx.Err() != nil {
			return
		}
		if !errors.Is(err, control.ErrUnavailable) && !errors.Is(err, control.ErrUnknownOutcome) {
			rs.cfg.Logger.Debug("cannot write the end of a microphone session to the log", "room", id, "user", m.user, "error", err)
			return
		}
		if !retry.Sleep(ctx) {
			return
		}
	}
}

// addMic adds a microphone session. state is a room state in which the log has recorded that session with the given epoch.
func (r *server) addMic(m *mic, epoch rotunda.Epoch, state *room.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addMicLocked(m, epoch, state)
}

func (r *server) addMicLocked(m *mic, epoch rotunda.Epoch, state *room.State) {
	m.epoch = epoch
	r.advance(r.cfg.Control.WithOverlay(state)) // includes offline decisions
	if old := r.mics[m.user]; old != nil && old.epoch < m.epoch {
		r.retireMic(old)
	} else if old != nil { // a newer session was added first
		r.retireMic(m)
		m = old
	}
	r.mics[m.user] = m
	r.reconcile()
}

func (r *server) dropMic(m *mic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget(m)
}
