package rooms

import (
	"log/slog"
	"time"

	"rotunda"
	"rotunda/node/media"
	"rotunda/node/media/whip"
)

// whepSession holds an open WHEP session's state for playback reports.
type whepSession struct {
	anonymous bool
	quality   ReportedQuality
}

// ReportedQuality summarizes a WHEP session's playback reports for its last log line. The zero value means that there were none.
type ReportedQuality struct {
	Cause, Code string
	Bad, Missed string // percentages of the listening time and of the speech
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

// Annotate sets the quality that a WHEP session's last log line reports. It ignores an unknown session.
func (rs *Rooms) Annotate(id rotunda.RoomID, session string, quality ReportedQuality) {
	r := rs.peek(id)
	if r == nil || session == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s, open := r.whepSessions[session]; open {
		s.quality = quality
		r.whepSessions[session] = s
	}
}

// trackSession registers a session for Annotate and IsAnonymousSession. take removes the session, and returns its quality.
func (r *server) trackSession(session string, u rotunda.UserID) (take func() ReportedQuality) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.whepSessions == nil {
		r.whepSessions = map[string]whepSession{}
	}
	r.whepSessions[session] = whepSession{anonymous: u == ""}
	return func() ReportedQuality {
		r.mu.Lock()
		defer r.mu.Unlock()
		quality := r.whepSessions[session].quality
		delete(r.whepSessions, session)
		return quality
	}
}

// endLogger returns the logger for the last line of a WHIP or WHEP session.
func (r *server) endLogger(kind whip.Kind, u rotunda.UserID, s *media.Session) *slog.Logger {
	duration := time.Since(s.Opened()).Round(time.Second)
	return r.cfg.Logger.With("kind", kind, "room", r.id, "user", u, "session", s.ID(), "reason", s.Reason(), "duration", duration)
}

// logPlayEnd writes the last log line of a WHEP session.
func (r *server) logPlayEnd(u rotunda.UserID, s *media.Session, q ReportedQuality) {
	logger := r.endLogger(whip.Play, u, s)
	if q == (ReportedQuality{}) {
		logger.Info("media session ended", "quality", "unreported")
		return
	}
	logger.Info("media session ended", "quality", q.Cause, "code", q.Code, "bad", q.Bad, "missed", q.Missed)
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
	r.endLogger(whip.Publish, m.user, s).Info("media session ended", "quality", quality, "lost", lost.Round(100*time.Millisecond))
}

// A microphone's session counts as poor if it has lost more than one part in poorLostDivisor of its time.
const poorLostDivisor = 50
