package node

import (
	"errors"
	"net/http"

	"rotunda/control/eventlog"
	"rotunda/node/backup"
	"rotunda/node/internal/httpserver"
	"rotunda/node/join"
)

// serveHoldings reports what "rotunda remove" must know besides the list of recordings.
func (n *Node) serveHoldings(w http.ResponseWriter, r *http.Request) {
	s, cfg := n.services.Load(), n.settings.Load().cfg
	restricted, err := s.control.RestrictedElsewhere(r.Context())
	holders, failure := backup.Holders(r.Context(), s.log.Table(backup.Stream), cfg)
	if err = errors.Join(err, failure); err != nil {
		httpserver.Error(w, http.StatusServiceUnavailable, err)
		return
	}
	httpserver.JSON(w, http.StatusOK, map[string]any{"restricted": restricted, "backupDir": cfg.Backup.To, "backupHolders": holders})
}

// lockTable returns the table with the lock of the operators' commands, or nil while the log is not open.
func (n *Node) lockTable() eventlog.Table {
	if s := n.services.Load(); s != nil && !n.isEdge && !s.logClosed.Load() {
		return s.log.Table(join.Stream)
	}
	return nil
}
