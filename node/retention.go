package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"time"

	"rotunda/control/expiry"
	"rotunda/node/internal/httpserver"
)

// openExpiry returns the clock by which this node deletes expired data.
func (n *Node) openExpiry() *expiry.Clock {
	wall := func() time.Time {
		now := time.Now()
		return n.env.Wall().Add(n.mesh.Correct(now).Sub(now))
	}
	return expiry.Open(expiry.Config{
		Wall: wall, Retention: n.cfg.Retention(), File: filepath.Join(n.cfg.Data, "clock.json"), Disk: n.env.Files, Logger: n.logger,
	})
}

// leapProblem describes a leap of this node's clock, or returns "".
func (n *Node) leapProblem() string {
	if s := n.services.Load(); s != nil {
		return s.expiry.Problem()
	}
	return ""
}

// previewExpiry responds with what the expiry.Retention in the request would expire. It changes nothing.
func (s *services) previewExpiry(w http.ResponseWriter, r *http.Request) {
	var next expiry.Retention
	if err := json.NewDecoder(io.LimitReader(r.Body, 1<<10)).Decode(&next); err != nil {
		httpserver.Error(w, http.StatusBadRequest, fmt.Errorf("the body is not a set of retention periods: %w", err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.control.WouldExpire(r.Context(), next)) // fails only if the client has disconnected
}
