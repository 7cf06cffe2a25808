package rooms

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rotunda/control/room"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/ingest"
	"rotunda/node/media/whip"
)

// micRetry is the shortest time between two microphone sessions of one socket.
const micRetry = 500 * time.Millisecond

// socketMicSession is one microphone session of a socket. A socket opens a new one each time its user comes on stage.
type socketMicSession struct {
	ending
	id         string
	connected  chan struct{} // already closed
	reportLoud func()        // advises the client to lower its volume
}

func (s *socketMicSession) ID() string                 { return s.id }
func (s *socketMicSession) Connected() <-chan struct{} { return s.connected }
func (s *socketMicSession) PoorUplink() bool           { return false }
func (s *socketMicSession) TimedOut() bool             { return false }

// socketSpeaker is the sending side of a socket. Except for mic, its fields are owned by the caller of Socket.update.
type socketSpeaker struct {
	mic     atomic.Pointer[mic] // nil while there is no session
	session *socketMicSession   // of mic

	unmutes  bool         // the user is unmuted once a session is published; a failed attempt leaves it set
	open     bool         // the session's packets pass
	publish  room.Publish // records the next session in the log
	replaced bool         // the user has opened another microphone

	opened time.Time        // when the last session was opened
	retry  <-chan time.Time // fires when the next session may be opened; nil if none is due
}

// packet receives the client's audio.
func (sp *socketSpeaker) packet(p ingest.Packet) {
	if m := sp.mic.Load(); m != nil {
		m.WritePacket(p)
	}
}

// done returns a channel that is closed when the current session ends, or nil if there is none.
func (sp *socketSpeaker) done() <-chan struct{} {
	if sp.session == nil {
		return nil
	}
	return sp.session.Done()
}

func (sp *socketSpeaker) close() {
	if sp.session != nil {
		sp.session.Close()
	}
}

// observe reads the state of the current session, and forgets the session if it has ended. The caller holds server.mu, so
// that the result matches the room's state.
func (sp *socketSpeaker) observe() {
	m := sp.mic.Load()
	if m == nil {
		return
	}
	published, open := m.status()
	if sp.open = open; published {
		sp.publish.Reconnect, sp.unmutes = true, false
	}
	if sp.session.life.Err() != nil {
		sp.replaced = sp.session.Why() == whip.Replaced
		sp.session, sp.open = nil, false
		sp.mic.Store(nil)
	}
}

// prepareMic names the device of a socket that speaks. It refuses a reconnect if the user now speaks from another device.
func (s *Socket) prepareMic(ctx context.Context, r *server) (err error) {
	if !s.request.Options.Speak {
		return nil
	}
	cmd := &s.speaker.publish
	if *cmd, err = r.publishCommand(s.request.Replaces); err != nil {
		return err
	}
	_, err = r.decide(ctx, func(state *room.State) error {
		if !cmd.Reconnect {
			cmd.Device.After = state.MicEpoch(s.actor.User)
		}
		if _, err := state.Decide(r.cfg.Mesh.Now(), s.actor, *cmd); errors.Is(err, room.ErrReplaced) {
			return err
		}
		return nil // a user who is not on stage may still listen
	})
	return err
}

// maintainMic opens a microphone session if the user is on stage and the socket has none. That happens at the start, after
// a promotion, and after the log has failed to record the session.
func (s *Socket) maintainMic(state *room.State) {
	rs, sp, user := s.rooms, &s.speaker, s.request.Claims.User
	if !state.CanSpeak(user) {
		sp.unmutes, sp.publish.Reconnect = false, false
	}
	if sp.session != nil || sp.replaced || sp.retry != nil || !state.CanSpeak(user) {
		return
	}
	if time.Since(sp.opened) < micRetry || int(rs.sessions.speakers.Load()) >= rs.cfg.SocketLimits().Speakers {
		sp.retry = time.After(micRetry)
		return
	}
	sp.session = &socketMicSession{id: s.ID(), connected: make(chan struct{}), reportLoud: s.session.ReportLoud}
	sp.session.begin()
	close(sp.session.connected)
	sp.opened, sp.unmutes = time.Now(), sp.unmutes || unmutesAtStart(state, user)
	r := rs.hold(s.request.Room)
	m := newMic(user, rs.cfg.Metrics)
	m.timeline, m.session = &r.timeline, sp.session
	sp.mic.Store(m)
	rs.runMic(r, m, s.actor, sp.publish, sp.unmutes, nil)
}

// micState returns the state of the socket's microphone, as the client is to see it.
func (s *Socket) micState(state *room.State) audiosocket.Mic {
	sp, user := &s.speaker, s.request.Claims.User
	switch {
	case !state.CanSpeak(user):
		return audiosocket.MicOffStage
	case sp.open:
		return audiosocket.MicOpen
	case state.Muted(user) && !sp.unmutes:
		return audiosocket.MicMuted
	case !s.request.Options.Speak:
		return audiosocket.MicOffStage
	}
	return audiosocket.MicPending
}
