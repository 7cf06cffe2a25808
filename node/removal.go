package node

import (
	"context"
	"errors"

	"rotunda/control/eventlog"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/backup"
	"rotunda/node/ops/join"
)

// holdings implements admin.Services.Holdings.
func (n *Node) holdings(ctx context.Context) (admin.Holdings, error) {
	s, cfg := n.services.Load(), n.settings.Load().cfg
	restricted, err := s.control.Directory.RestrictedElsewhere(ctx)
	holders, failure := backup.Holders(ctx, s.log.Table(backup.Stream), cfg)
	return admin.Holdings{BackupDir: cfg.Backup.To, BackupHolders: holders, Restricted: restricted}, errors.Join(err, failure)
}

// lockTable returns the table with the lock of the operators' commands, or nil while the log is not open.
func (n *Node) lockTable() eventlog.Table {
	if s := n.services.Load(); s != nil && !n.isEdge && !s.logClosed.Load() {
		return s.log.Table(join.Stream)
	}
	return nil
}
