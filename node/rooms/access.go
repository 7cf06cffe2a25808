package rooms

import (
	"sync"

	"rotunda/control/auth/token"
	"rotunda/node/media/whip"
)

// EndRefused ends the media sessions whose tokens are no longer valid.
func (rs *Rooms) EndRefused() { rs.tokens.endRefused() }

// closer is a media session.
type closer interface{ Close() }

// closeWithReason closes a session, and records the reason if the session can report one to its client.
func closeWithReason(s closer, why string) {
	if reporter, ok := s.(interface{ Because(why string) }); ok {
		reporter.Because(why)
	}
	s.Close()
}

// sessionTokens tracks the open media sessions, each with the token that opened it.
type sessionTokens struct {
	refused func(token.Claims) error

	mu   sync.Mutex // guards open
	open map[closer]token.Claims
}

func (h *sessionTokens) add(s closer, c token.Claims) {
	h.mu.Lock()
	h.open[s] = c
	h.mu.Unlock()
	if h.refused(c) != nil { // the token may have been revoked since the request was checked
		closeWithReason(s, whip.Expired)
	}
}

func (h *sessionTokens) remove(s closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.open, s)
}

// endRefused closes the sessions whose tokens are refused.
func (h *sessionTokens) endRefused() {
	h.mu.Lock()
	var expired []closer
	for s, c := range h.open {
		if h.refused(c) != nil {
			expired = append(expired, s)
		}
	}
	h.mu.Unlock()
	for _, s := range expired {
		closeWithReason(s, whip.Expired)
	}
}
