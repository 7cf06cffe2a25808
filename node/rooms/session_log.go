package rooms

import (
	"time"

	"rotunda"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// whepSession holds an open WHEP session's state for playback reports.
type whepSession struct {
	anonymous  bool
	attributes []any // see Rooms.Annotate
}

// IsAnonymousSession reports whether a WHEP session is open in the room, and was opened without a token.
func (rs *Rooms) IsAnonymousSession(id rotunda.RoomID, session string) bool {
	r := rs.peek(id)
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.whepSessions[session].anonymous
}

// Annotate sets the attributes that describe a WHEP session's quality in its last log line. It ignores an unknown session.
func (rs *Rooms) Annotate(id rotunda.RoomID, session string, attributes []any) {
	r := rs.peek(id)
	if r == nil || session == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s, open := r.whepSessions[session]; open {
		s.attributes = attributes
		r.whepSessions[session] = s
	}
}

// trackSession registers a session for Annotate and IsAnonymousSession. take removes the session, and returns its attributes.
func (r *server) trackSession(session string, u rotunda.UserID) (take func() []any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.whepSessions == nil {
		r.whepSessions = map[string]whepSession{}
	}
	r.whepSessions[session] = whepSession{anonymous: u == ""}
	return func() []any {
		r.mu.Lock()
		defer r.mu.Unlock()
		attributes := r.whepSessions[session].attributes
		delete(r.whepSessions, session)
		if attributes == nil {
			return []any{"quality", "unreported"}
		}
		return attributes
	}
}

// logEnd writes the last log line of a WHIP or WHEP session.
func (r *server) logEnd(kind whip.Kind, u rotunda.UserID, s *media.Session, quality ...any) {
	attributes := []any{"kind", kind, "room", r.id, "user", u, "session", s.ID(), "reason", s.Reason(), "duration", time.Since(s.Opened()).Round(time.Second)}
	r.cfg.Logger.Info("media session ended", append(attributes, quality...)...)
}

// logMicEnd writes the last log line of a microphone's session.
func (r *server) logMicEnd(m *mic) {
	s, ok := m.session.(*media.Session)
	if !ok { // an audio socket logs its own reason
		r.cfg.Logger.Info("media session ended", "kind", whip.Publish, "room", r.id, "user", m.user, "session", m.session.ID())
		return
	}
	quality, lost := "good", m.lostSpeech()
	if s.PoorUplink() || lost > time.Since(s.Opened())/poorLostDivisor {
		quality = "poor"
	}
	r.logEnd(whip.Publish, m.user, s, "quality", quality, "lost", lost.Round(100*time.Millisecond))
}

// A microphone's session counts as poor if it has lost more than one part in poorLostDivisor of its time.
const poorLostDivisor = 50
