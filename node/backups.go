package node

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"rotunda/control/audit"
	"rotunda/node/backup"
	"rotunda/node/internal/httpserver"
)

// describeBackup returns the description of a backup of this node.
func (n *Node) describeBackup() backup.About {
	return backup.Describe(n.withControl(n.settings.Load().cfg), n.opts.ConfigFile, n.opts.Build.Version, time.Now())
}

// writeData adds the log and the features' data to a backup. The log is first, so the backup has the audio of everything that it lists.
func (n *Node) writeData(ctx context.Context, w *backup.Writer) error {
	s := n.services.Load()
	if s == nil || s.logAdmin == nil || s.logClosed.Load() {
		return errors.New("the control log is not open")
	}
	log := w.Stream(backup.LogEntry)
	avatars, err := s.logAdmin.WriteBackup(ctx, log)
	if err = errors.Join(err, log.Flush()); err != nil {
		return err
	}
	if avatars != "" {
		w.Omit("avatars that could not be read: " + avatars)
	}
	return s.features.BackUp(ctx, w)
}

// serveBackup serves "rotunda backup". The response has no keys, because the admin port does not authenticate. The command reads them itself.
func (n *Node) serveBackup(w http.ResponseWriter, r *http.Request) {
	if s := n.services.Load(); s == nil || s.logAdmin == nil {
		httpserver.Error(w, http.StatusServiceUnavailable, errors.New("the control log is not open yet"))
		return
	}
	w.Header().Set("Content-Type", "application/x-tar")
	archive, err := backup.NewWriter(w, n.describeBackup(), nil)
	if err == nil {
		err = n.writeData(r.Context(), archive)
	}
	if err == nil {
		err = archive.Close()
	} else if archive != nil {
		archive.Abort(err)
	}
	if err == nil {
		n.auditAdmin(r, audit.Entry{Action: "backUp", Target: string(n.cfg.ID)})
	}
}

// runBackups imports the avatars of a restore, and then writes the scheduled backups until ctx ends.
func (n *Node) runBackups(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.ready:
	}
	if admin := n.services.Load().logAdmin; admin != nil {
		if err := backup.ImportAvatars(n.cfg.Data, func(picture []byte) error { return admin.ImportAvatar(ctx, picture) }); err != nil {
			n.logger.Warn("cannot import the restored avatars; the next start tries again", "error", err)
		}
	}
	if n.cfg.Backup.To == "" {
		return nil
	}
	schedule := backup.Schedule{
		Config: n.cfg, Network: n.env.Network, Describe: n.describeBackup, Data: n.writeData, Metrics: n.metrics, Logger: n.logger,
		Report: func(warnings []string) { n.backupWarnings.Store(&warnings) },
	}
	return schedule.Run(ctx)
}

// backupProblems returns why the last scheduled backup failed or is incomplete.
func (n *Node) backupProblems() []string {
	if warnings := n.backupWarnings.Load(); warnings != nil {
		return slices.Clone(*warnings)
	}
	return nil
}
