package whip

import (
	"context"
	"net/http"

	"rotunda/control/auth/token"
)

// Held is a session that was opened with Request.Hold. It is connected, but its user is not in the room and receives no audio.
type Held interface {
	Session
	// Start joins the room as the holder of c. It does nothing if the session has already started. After an error, the session is closed.
	Start(ctx context.Context, c token.Claims) error
}

// Start serves the address at which a held session joins its room. A session that was opened without a token then belongs to the
// caller, so a client can connect while it is still obtaining its token.
func (h *Server) Start(w http.ResponseWriter, r *http.Request) {
	cors(w.Header())
	const allowed = "POST, OPTIONS"
	switch r.Method {
	case http.MethodPost:
		counted := &statusWriter{ResponseWriter: w}
		if err := h.startHeld(counted, r); err != nil {
			h.fail(counted, r, err)
		} else {
			counted.WriteHeader(http.StatusNoContent)
		}
		h.refused(counted, r, Play)
	case http.MethodOptions:
		options(w, allowed)
	default:
		notAllowed(w, allowed)
	}
}

func (h *Server) startHeld(w http.ResponseWriter, r *http.Request) error {
	e, err := h.ownSession(w, r, Play)
	if err != nil {
		return err
	}
	if e.ended() {
		return ErrUnknown
	}
	held, ok := e.session.(Held)
	if !ok {
		return nil
	}
	claims := h.Claims(r)
	if err := claims.For(e.room); err != nil {
		return err
	}
	if !h.sessions.adopt(e, claims.User) {
		return errForeign
	}
	return held.Start(r.Context(), claims)
}
