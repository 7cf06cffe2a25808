package rooms

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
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
	a := admission{listens: q.Kind == whip.Play, waits: q.Wait, held: q.Hold, guestSince: q.Claims.GuestCreated()}
	if err := rs.admit(ctx, r, q.Claims.User, q.Pass, a); err != nil {
		return nil, "", err
	}
	if q.Kind == whip.Publish {
		return rs.openMic(ctx, r, q)
	}
	return rs.openPlayer(ctx, r, q)
}

// admission describes a session that is to be admitted.
type admission struct {
	listens bool // it receives audio
	waits   bool // it may be open before the room starts, and receives nothing until then
	held    bool // its user does not arrive in the room yet

	guestSince time.Time // see room.Actor
}

// allows reports whether the room's phase allows u to have the session.
func (a admission) allows(state *room.State, u rotunda.UserID) bool {
	return state.CanHear(u) || a.waits && state.Phase == room.Scheduled
}

// admit returns nil if a user may open a session in r, and records their arrival. u is empty for an anonymous listener.
func (rs *Rooms) admit(ctx context.Context, r *server, u rotunda.UserID, pass string, a admission) error {
	state, err := r.decide(ctx, func(state *room.State) error {
		switch {
		case !a.allows(state, u):
			return room.ErrNotLive
		case rs.cfg.Control.Directory.Barred(state.Owner(), u):
			return room.ErrBanned
		}
		if u != "" && state.Passes(u, pass) {
			r.audience.BackdateStay(u, state.LockedAt)
		}
		since := r.audience.Since(u)
		return cmp.Or(state.Admitted(u, since), state.CheckRaid(u, a.guestSince, since))
	})
	if err != nil {
		return err
	}
	if a.listens || state.CanSpeak(u) {
		if err := r.checkPartition(u); err != nil {
			return err
		}
	}
	if u != "" && !a.held {
		r.audience.Arrive(u)
	}
	return nil
}

// mediaError translates errors of package media into those of package whip.
func mediaError(err error) error {
	switch {
	case errors.Is(err, media.ErrOffer):
		_, why, _ := strings.Cut(err.Error(), ": ") // drop the prefix, which whip.ErrOffer repeats
		return fmt.Errorf("%w: %s", whip.ErrOffer, why)
	case errors.Is(err, media.ErrBusy):
		return fmt.Errorf("%w: %v", whip.ErrFull, err)
	case errors.Is(err, media.ErrClosed):
		return fmt.Errorf("%w: %v", whip.ErrBusy, err)
	}
	return err
}

// A listener who would hear the room through a CDN gets a place from the reserve once they are among the first callersAhead in the speaker
// queue, so that they hear the host introduce them. At most callersMax sessions have such a place.
const callersAhead, callersMax = 3, media.ShowReserve / 4

// takePlace answers a listener's offer, with the place of the session that it replaces, or one from the reserve, if no other is free.
func (rs *Rooms) takePlace(ctx context.Context, r *server, d *delivery, q whip.Request) (s *media.Session, answer string, err error) {
	state, err := r.current(ctx)
	if err != nil {
		return nil, "", err
	}
	if (access.Holder{Claims: q.Claims}).RunsShow(state) {
		return rs.cfg.Media.PlayReserved(ctx, d.fan, q.Offer)
	}
	if err = media.ErrBusy; !q.OutOfTurn {
		s, answer, err = rs.cfg.Media.Play(ctx, d.fan, q.Offer)
	}
	if old := mediaSessionOf(q.Replaced); old != nil && errors.Is(err, media.ErrBusy) {
		s, answer, err = rs.cfg.Media.Replace(ctx, d.fan, q.Offer, old)
	}
	if position := state.QueuePosition(q.Claims.User); !errors.Is(err, media.ErrBusy) || !q.Overflow || position == 0 || position > callersAhead {
		return s, answer, err
	}
	release := func() { rs.sessions.callers.Add(-1) }
	if rs.sessions.callers.Add(1) <= callersMax {
		s, answer, err = rs.cfg.Media.PlayReserved(ctx, d.fan, q.Offer)
	}
	if err != nil {
		release()
		return nil, "", err
	}
	s.AfterDone(release)
	return s, answer, nil
}

// mediaSessionOf returns the media session behind a result of openPlayer, or nil for nil.
func mediaSessionOf(s whip.Session) *media.Session {
	if held, ok := s.(*heldSession); ok {
		return held.Session
	}
	plain, _ := s.(*media.Session)
	return plain
}

// openPlayer opens a session that receives audio.
func (rs *Rooms) openPlayer(ctx context.Context, r *server, q whip.Request) (whip.Session, string, error) {
	d, err := rs.deliveryFor(ctx, r, q.Language)
	if err != nil {
		return nil, "", err
	}
	s, answer, err := rs.takePlace(ctx, r, d, q)
	if err != nil {
		return nil, "", err
	}
	if q.SaveData {
		s.SaveData()
	}
	if q.Wait || q.Hold && q.Claims.User != "" { // a user waits for an anonymous held session, which starts as soon as they have a token
		s.Untimed()
	}
	p := newPlayer(q.Claims.User, q.Claims.Name, s, d)
	p.silentJoin, p.waits, p.address = q.Probe, q.Wait, q.Address
	var session whip.Session = s
	if q.Hold {
		pass := q.Pass // capturing q in the closure would keep the SDP offer in memory
		session = holdSession(s, func(ctx context.Context, c token.Claims) error { return rs.startHeld(ctx, r, p, s, c, pass) })
		s.AfterDone(func() { rs.release(r) })
	} else if err := rs.seat(r, p, s, requestOf(ctx, access.WHEP, q.Claims)); err != nil {
		s.Close()
		return nil, "", err
	}
	if !q.Probe {
		s.CountJoin(q.Address)
	}
	return session, answer, nil
}

// seat adds a WebRTC player to the room's audience until its session ends. Unless it fails, it releases r at that time.
func (rs *Rooms) seat(r *server, p *player, s *media.Session, q access.Request) error {
	if err := r.join(p, q); err != nil {
		return err
	}
	rs.sessions.listeners.Add(1)
	removeBot := r.audience.AddIfBot(q.Claims.Bot, p.user, p.name)
	annotation := r.trackSession(s.ID(), p.user)
	s.AfterDone(func() {
		rs.sessions.listeners.Add(-1)
		removeBot()
		r.expectReturn(p, s)
		r.leave(p)
		rs.release(r)
		r.logPlayEnd(p.user, s, annotation())
	})
	return nil
}

// join registers a player's access, and adds the player to the room's audience. After an error, the caller must not call leave.
func (r *server) join(p *player, q access.Request) (err error) {
	r.mu.Lock()
	state := r.state
	r.mu.Unlock()
	p.bot = p.tap != nil || q.Claims.Bot
	if p.lease, err = r.register(state, q, admission{waits: p.waits}, p.session); err != nil {
		return err
	}
	if err = r.addPlayer(p, q.Visitor.Inspecting || p.internal()); err != nil {
		p.lease.Close()
	}
	return err
}

// addPlayer adds a player to the receivers. The room's lock does not apply to a player that is inspecting.
func (r *server) addPlayer(p *player, inspecting bool) error {
	since := r.audience.Since(p.user) // before r.mu, because it may wait for a presence report
	defer r.audience.SessionsChanged()
	r.mu.Lock()
	defer r.mu.Unlock()
	// Check admission again, because the room may have been locked since admit checked it.
	if err := r.state.Admitted(p.user, since); err != nil && !(inspecting && errors.Is(err, room.ErrLocked)) {
		return err
	}
	p.joined = time.Now()
	if p.tap != nil && p.tap.receive == audiosocket.ReceiveSpeakers {
		r.hideBackstageFrom(p.user)
	}
	p.setHearing(p.hearingIn(r.view()))
	if r.receivers.add(p) {
		r.reconcile()
	}
	return nil
}

func (r *server) leave(p *player) {
	p.lease.Close()
	defer r.audience.SessionsChanged()
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.tap != nil {
		r.routeTap(p.tap, tap.Source{})
	}
	if r.receivers.remove(p) {
		r.reconcile()
	}
}
