package rooms

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/media"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/whip"
	"rotunda/node/rooms/tap"
)

// Open opens a media session for a WHIP or WHEP request.
func (rs *Rooms) Open(ctx context.Context, q whip.Request) (whip.Session, string, error) {
	r := rs.hold(q.Room)
	s, answer, err := rs.openIn(ctx, r, q)
	if err != nil {
		rs.release(r)
		return nil, "", mediaError(err)
	}
	return s, answer, nil
}

// Sessions counts a node's open sessions.
type Sessions struct {
	Listeners int // media sessions that receive audio
	Speakers  int // media sessions that send audio
	Players   int // HTTP streams

	Sockets    int // audio sockets; their microphones also count in Speakers
	Transcoded int // those of the sockets that need a codec
}

// Sessions counts the sessions of all rooms.
func (rs *Rooms) Sessions() Sessions {
	s := Sessions{Listeners: int(rs.sessions.listeners.Load()), Speakers: int(rs.sessions.speakers.Load()), Players: int(rs.sessions.players.Load())}
	s.Sockets, s.Transcoded = rs.sockets.counts()
	return s
}

// openIn opens a session in r. The session releases r when it ends.
func (rs *Rooms) openIn(ctx context.Context, r *server, q whip.Request) (whip.Session, string, error) {
	if err := rs.admit(ctx, r, q.Claims.User, q.Pass, q.Kind == whip.Play); err != nil {
		return nil, "", err
	}
	if q.Kind == whip.Publish {
		return rs.openMic(ctx, r, q)
	}
	return rs.openPlayer(ctx, r, q)
}

// admit returns nil if a user may open a session in r, and records their arrival. u is empty for an anonymous listener.
// listens is set if the session receives audio.
func (rs *Rooms) admit(ctx context.Context, r *server, u rotunda.UserID, pass string, listens bool) error {
	state, err := r.currentFor(ctx, u)
	switch {
	case err != nil:
		return err
	case !state.CanHear(u):
		return room.ErrNotLive
	case rs.cfg.Control.Barred(state.Host, u):
		return room.ErrBanned
	}
	if u != "" && state.Passes(u, pass) {
		r.present.backdateStay(u, state.LockedAt)
	}
	if err := state.Admitted(u, r.present.presentSince(u)); err != nil {
		return err
	}
	if listens || state.CanSpeak(u) {
		if err := r.checkPartition(u); err != nil {
			return err
		}
	}
	if u != "" {
		r.present.arrive(u)
	}
	return nil
}

// mediaError translates errors of package media into those of package whip.
func mediaError(err error) error {
	switch {
	case errors.Is(err, media.ErrOffer):
		_, why, _ := strings.Cut(err.Error(), ": ") // drop the prefix, which whip.ErrOffer repeats
		return fmt.Errorf("%w: %s", whip.ErrOffer, why)
	case errors.Is(err, media.ErrBusy), errors.Is(err, media.ErrClosed):
		return fmt.Errorf("%w: %v", whip.ErrBusy, err)
	}
	return err
}

// openPlayer opens a session that receives audio.
func (rs *Rooms) openPlayer(ctx context.Context, r *server, q whip.Request) (whip.Session, string, error) {
	d, err := rs.deliveryFor(ctx, r, q.Language)
	if err != nil {
		return nil, "", err
	}
	s, answer, err := rs.cfg.Media.Play(ctx, d.fan, q.Offer)
	if err != nil {
		return nil, "", err
	}
	if q.SaveData {
		s.SaveData()
	}
	p := newPlayer(q.Claims.User, q.Claims.Name, s, d).admittedBy(ctx)
	if err := r.join(p); err != nil {
		s.Close()
		return nil, "", err
	}
	rs.sessions.listeners.Add(1)
	if q.Claims.User != "" {
		rs.tokens.add(s, q.Claims)
	}
	removeBot := r.addIfBot(q.Claims.Bot, p.user, p.name)
	kind := q.Kind // capturing q in the closure would keep the SDP offer in memory
	s.AfterDone(func() {
		rs.sessions.listeners.Add(-1)
		rs.tokens.remove(s)
		removeBot()
		r.leave(p)
		rs.release(r)
		rs.cfg.Logger.Info("media session ended", "kind", kind, "room", r.id, "user", p.user, "session", s.ID())
	})
	return s, answer, nil
}

// openMic opens a session that sends audio, if the log lets the user speak. The log assigns the session's epoch once it
// is connected. Until then, and while the user is muted, its packets are dropped.
func (rs *Rooms) openMic(ctx context.Context, r *server, q whip.Request) (whip.Session, string, error) {
	actor, err := api.Actor(q.Claims, r.id)
	if err != nil {
		return nil, "", err
	}
	if err := checkMicRole(q.Claims); err != nil {
		return nil, "", err
	}
	// Check the user's permission first, so that no media session is set up for a user who would be refused.
	state, err := r.current(ctx)
	if err != nil {
		return nil, "", err
	}
	if err := rs.maySpeak(ctx, r, state, actor); err != nil {
		return nil, "", err
	}
	before, _ := state.Participant(q.Claims.User)
	m := newMic(q.Claims.User, rs.cfg.Metrics)
	m.roomTime = r.roomTime
	s, answer, err := rs.cfg.Media.Publish(ctx, q.Offer, m.packet)
	if err != nil {
		return nil, "", err
	}
	m.session = s
	if why := mutedReason(q.Muted, before, state.Details.Policy.MuteOnEntry); why != "" {
		rs.cfg.Logger.Info("microphone session starts muted", "room", r.id, "user", m.user, "session", s.ID(), "why", why)
		if q.Silent != nil {
			q.Silent(why)
		}
	}
	rs.runMic(r, m, q.Claims, actor, !q.Muted && unmutesAtStart(state, m.user))
	return s, answer, nil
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
// releases r.
func (rs *Rooms) runMic(r *server, m *mic, claims token.Claims, actor room.Actor, unmute bool) {
	s := m.session
	rs.sessions.speakers.Add(1)
	rs.tokens.add(s, claims)
	cleanup := func(ctx context.Context) {
		rs.sessions.speakers.Add(-1)
		rs.tokens.remove(s)
		if m.epoch != 0 {
			r.dropMic(m)
			rs.unpublish(ctx, r.id, m)
		}
		rs.release(r)
		rs.cfg.Logger.Info("media session ended", "kind", whip.Publish, "room", r.id, "user", m.user, "session", s.ID())
	}
	rs.cfg.Tasks.Start(func(ctx context.Context) {
		select {
		case <-s.Connected():
			rs.activateMic(ctx, r, m, actor, unmute)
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
func (rs *Rooms) activateMic(ctx context.Context, r *server, m *mic, actor room.Actor, unmute bool) {
	dctx, cancel := context.WithTimeout(ctx, activateMicTimeout)
	defer cancel()
	state, err := rs.cfg.Control.Do(dctx, r.id, actor, room.Publish{Node: rs.cfg.Node})
	if err != nil {
		rs.cfg.Logger.Info("microphone session refused by the log", "room", r.id, "user", m.user, "session", m.session.ID(), "error", err)
		m.session.Close()
		return
	}
	m.epoch = state.MicEpoch(m.user)
	if unmute && state.Muted(m.user) {
		if open, err := unmuteNewMic(ctx, rs.cfg.Control, r.id, actor, state, m.session.Done()); err == nil {
			state = open
		} else {
			rs.cfg.Logger.Info("cannot unmute the microphone", "room", r.id, "user", m.user, "session", m.session.ID(), "error", err)
		}
	}
	r.addMic(m, state)
}

// rereadRate is how many times per second a node may reread the log before refusing a microphone or a language.
const rereadRate = 100

// maySpeak returns nil if the actor may open a microphone, and otherwise the error with which the log would refuse it.
// If the user was just put on stage through another node, their request can reach this node before the log event does.
// Before it refuses, maySpeak therefore reads the newest state from the log, at most rereadRate times a second.
func (rs *Rooms) maySpeak(ctx context.Context, r *server, state *room.State, a room.Actor) error {
	try := func(s *room.State) error {
		if _, err := s.Decide(time.Now(), a, room.Publish{Node: rs.cfg.Node}); err != nil {
			return fmt.Errorf("%s may not speak: %w", a.User, err)
		}
		return nil
	}
	err := try(state)
	if !errors.Is(err, room.ErrForbidden) || !rs.rereads.Allow() {
		return err
	}
	newest, failed := rs.cfg.Control.Newest(ctx, r.id)
	if failed != nil {
		return err // the log is unavailable, so the refusal based on the local state stands
	}
	return try(newest)
}

// unpublish records the end of a microphone session in the log. It retries until the log accepts or rejects the
// command, or the node stops.
func (rs *Rooms) unpublish(ctx context.Context, id rotunda.RoomID, m *mic) {
	for retry := (wait.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}); ; {
		_, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, room.Unpublish{User: m.user, Epoch: m.epoch, Node: rs.cfg.Node})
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

// join adds a player to the room's audience.
func (r *server) join(p *player) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	// Check admission again, because the room's state may have changed since admit checked it.
	inspecting := p.visitor != nil && p.visitor.Inspecting || p.internal()
	if err := r.state.Admitted(p.user, r.present.presentSince(p.user)); err != nil && !(inspecting && errors.Is(err, room.ErrLocked)) {
		return err
	}
	removal, _ := r.state.Removed(p.subject())
	if removal.Ban { // Admitted treats an HTTP stream as anonymous
		return &room.BanError{Reason: removal.Reason}
	}
	p.removed, p.joined = removal.At, time.Now()
	if p.tap != nil && p.tap.receive == audiosocket.ReceiveSpeakers {
		r.hideBackstageFrom(p.user)
	}
	p.setHearing(p.hearingIn(r.view()))
	if r.audience.add(p) {
		r.reconcile()
	}
	return nil
}

func (r *server) leave(p *player) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.tap != nil {
		r.routeTap(p.tap, tap.Source{})
	}
	if r.audience.remove(p) {
		r.reconcile()
	}
}

// addMic adds a microphone session. state is a room state in which the log has recorded that session.
func (r *server) addMic(m *mic, state *room.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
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
