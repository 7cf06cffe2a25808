package admin

import (
	"errors"
	"net/http"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/expiry"
	"rotunda/node/config"
	"rotunda/node/ops/settings"
)

func settingsSpec(pattern string) Spec {
	return Spec{Pattern: pattern, BodyMax: 2 * settings.SizeMax, BodyOptional: true, Status: func(err error) int {
		switch {
		case errors.As(err, new(config.Problems)):
			return http.StatusBadRequest
		case settings.Refused(err):
			return http.StatusConflict
		}
		return http.StatusServiceUnavailable // the client may retry
	}}
}

func (c *Core) settings(*http.Request, None) (settings.Overview, error) {
	return c.Settings.Overview(), nil
}

func (c *Core) changeSettings(r *http.Request, in settings.Command) (settings.Overview, error) {
	err := c.Settings.Execute(r.Context(), in, c.Audit.of(r))
	return c.Settings.Overview(), err
}

func (c *Core) orderNode(r *http.Request, in settings.Order) (settings.Status, error) {
	if !in.Restart.IsZero() {
		c.Audit(r, audit.Entry{Action: "restartNode", Target: string(nodeOf(r))})
	}
	return c.Settings.Order(r.Context(), nodeOf(r), in)
}

func (c *Core) releaseVote(r *http.Request, _ None) (None, error) {
	return None{}, c.Settings.ReleaseVote(r.Context(), nodeOf(r))
}

func (c *Core) lock(r *http.Request, in settings.Lock) (None, error) {
	return None{}, c.Settings.Lock(r.Context(), in, r.Method == http.MethodDelete)
}

// previewExpiry returns what the retention periods would expire. It changes nothing.
func (s *Services) previewExpiry(r *http.Request, next expiry.Retention) (expiry.Loss, error) {
	return s.Control.WouldExpire(r.Context(), next), nil
}

// Holdings is what the removal of a node must know besides the list of recordings.
type Holdings struct {
	BackupDir     string                           `json:"backupDir"`
	BackupHolders []rotunda.NodeID                 `json:"backupHolders"`
	Restricted    map[rotunda.RoomID]rotunda.Fence `json:"restricted"` // the rooms that the responding node cannot read
}

func (s *Services) holdings(r *http.Request, _ None) (Holdings, error) {
	return s.Holdings(r.Context())
}

// Recording says where a recording is stored.
type Recording struct {
	Room rotunda.RoomID `json:"room"`
	// State is one of ok, live, single (one copy), incomplete (a holder with audio of its own is unreachable),
	// damaged (some audio is unreadable on all holders),
	// unavailable (no copy is reachable), unknown (the log does not know the recording), deleting, and unchecked (the
	// log cannot be read on this node).
	State       string           `json:"state"`
	Nodes       []rotunda.NodeID `json:"nodes"`                 // reachable nodes with audio on their disks
	Unreachable []rotunda.NodeID `json:"unreachable,omitempty"` // holders that did not respond, and have not been removed
	Bucket      bool             `json:"bucket"`
	Bytes       int64            `json:"bytes"`             // size of the largest copy
	Regions     rotunda.Fence    `json:"regions,omitempty"` // set if the room is restricted to them
}
