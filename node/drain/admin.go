package drain

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/node/internal/httpserver"
	"rotunda/node/membership"
)

// AdminRoutes adds /v1/drain to the admin port. POST takes {"node": "…", "deadline": "60s", "force": false} and drains any
// node of the mesh. DELETE takes {"node": "…"} and cancels its drain. GET describes this node once it has started.
func (d *Drainer) AdminRoutes(mux *http.ServeMux, started func() bool, record func(*http.Request, audit.Entry)) {
	mux.HandleFunc("GET /v1/drain", httpserver.When(started, func(w http.ResponseWriter, _ *http.Request) {
		until, draining := d.Deadline()
		httpserver.JSON(w, http.StatusOK, map[string]any{"draining": draining, "until": until, "remaining": d.Remaining()})
	}))
	serve := func(w http.ResponseWriter, r *http.Request) { d.serveOrder(w, r, record) }
	mux.HandleFunc("POST /v1/drain", serve)
	mux.HandleFunc("DELETE /v1/drain", serve)
}

func (d *Drainer) serveOrder(w http.ResponseWriter, r *http.Request, record func(*http.Request, audit.Entry)) {
	var in struct {
		Node     rotunda.NodeID `json:"node"`
		Deadline string         `json:"deadline"`
		Force    bool           `json:"force"`
		Remove   bool           `json:"remove"`
	}
	if !httpserver.Decode(w, r, &in) {
		return
	}
	request := Request{Node: in.Node, Cancel: r.Method == http.MethodDelete, Deadline: DefaultDeadline, Force: in.Force, Remove: in.Remove}
	if !request.Cancel && in.Deadline != "" {
		var err error
		if request.Deadline, err = time.ParseDuration(in.Deadline); err != nil || request.Deadline < 0 || request.Deadline > deadlineMax {
			httpserver.Error(w, http.StatusBadRequest, fmt.Errorf("deadline %q: must be a duration from 0s to %v", in.Deadline, deadlineMax))
			return
		}
	}
	switch o, err := d.order(r.Context(), request, func() { record(r, request.Entry()) }); {
	case errors.Is(err, membership.ErrUnknownNode):
		httpserver.Error(w, http.StatusNotFound, err)
	case errors.Is(err, ErrRefused):
		httpserver.Error(w, http.StatusConflict, err)
	case err != nil:
		httpserver.Error(w, http.StatusInternalServerError, err)
	default:
		httpserver.JSON(w, http.StatusAccepted, o)
	}
}
