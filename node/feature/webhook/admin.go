package webhook

import (
	"errors"
	"net/http"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/delivery"
	"rotunda/node/internal/httpserver"
)

// admin serves the routes of the command "rotunda webhooks".
type admin struct {
	hooks *Hooks
	audit func(*http.Request, audit.Entry)
}

func (a admin) routes() map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"GET /v1/webhooks":              a.list,
		"POST /v1/webhooks/{id}/test":   a.test,
		"POST /v1/webhooks/{id}/replay": a.replay,
	}
}

func (a admin) list(w http.ResponseWriter, _ *http.Request) {
	httpserver.JSON(w, http.StatusOK, a.hooks.List())
}

func (a admin) test(w http.ResponseWriter, r *http.Request) {
	result, err := a.hooks.Test(r.Context(), r.PathValue("id"))
	if err != nil {
		httpserver.Error(w, adminStatus(err), err)
		return
	}
	a.audit(r, audit.Entry{Action: "testWebhook", Target: r.PathValue("id")})
	httpserver.JSON(w, http.StatusOK, result)
}

func (a admin) replay(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Room  rotunda.RoomID `json:"room"`
		After uint64         `json:"after"`
	}
	if !httpserver.Decode(w, r, &in) {
		return
	}
	if err := a.hooks.Replay(r.Context(), r.PathValue("id"), in.Room, in.After); err != nil {
		httpserver.Error(w, adminStatus(err), err)
		return
	}
	a.audit(r, audit.Entry{Action: "replayWebhook", Target: r.PathValue("id"), Room: in.Room})
	httpserver.JSON(w, http.StatusOK, map[string]bool{"ok": true})
}

func adminStatus(err error) int {
	switch {
	case errors.Is(err, ErrUnknownEndpoint):
		return http.StatusNotFound
	case errors.Is(err, delivery.ErrUnavailable), errors.Is(err, delivery.ErrUnknownOutcome):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
