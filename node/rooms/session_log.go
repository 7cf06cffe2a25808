package rooms

import (
	"time"

	"rotunda"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// Annotate sets the attributes that describe a WHEP session's quality in its last log line. It ignores an unknown session.
func (rs *Rooms) Annotate(id rotunda.RoomID, session string, attributes []any) {
	r := rs.peek(id)
	if r == nil || session == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, open := r.annotations[session]; open {
		r.annotations[session] = attributes
	}
}

// expectAnnotation lets Annotate find a session. The function that it returns removes the session, and returns its attributes.
func (r *server) expectAnnotation(session string) (take func() []any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.annotations == nil {
		r.annotations = map[string][]any{}
	}
	r.annotations[session] = nil
	return func() []any {
		r.mu.Lock()
		defer r.mu.Unlock()
		attributes := r.annotations[session]
		delete(r.annotations, session)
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
