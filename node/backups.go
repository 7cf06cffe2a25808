package node

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/node/backup"
	"rotunda/node/config"
	"rotunda/node/internal/disk"
)

// describeBackup returns the description of a backup of this node.
func (n *Node) describeBackup() backup.About {
	return backup.Describe(n.withControl(n.settings.Load().cfg), n.opts.ConfigFile, n.opts.Build.Version, time.Now())
}

// writeData adds the log and the features' data to a backup. The log is first, so the backup has the audio of everything that it lists.
func (n *Node) writeData(ctx context.Context, w *backup.Writer) error {
	s := n.services.Load()
	if s == nil || s.logClosed.Load() {
		return errors.New("the control log is not open")
	}
	if s.logAdmin == nil { // Env.OpenLog has replaced etcd
		w.Note("This node's kind of control log cannot be backed up.")
		return s.features.BackUp(ctx, w)
	}
	log, write := w.Stream(backup.LogEntry), s.logAdmin.WriteBackup
	if free, total := n.env.Disks.Space(n.cfg.Data); disk.NearlyFull(free-s.log.Space().Used, total) {
		write = s.logAdmin.StreamBackup
	}
	avatars, err := write(ctx, log)
	if err = cmp.Or(err, log.Flush()); err != nil {
		return err
	}
	if avatars != "" {
		w.Omit("avatars that could not be read: " + avatars)
	}
	return s.features.BackUp(ctx, w)
}

// BackUp implements admin.Node.
func (n adminNode) BackUp(w http.ResponseWriter, r *http.Request) bool {
	if n.services.Load().logAdmin == nil {
		return false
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
	return true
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
	schedule := backup.Schedule{
		Removed: func(id rotunda.NodeID) bool { return n.shared.Removed(id) && n.shared.Settled() },
		Config:  func() config.Config { return n.settings.Load().cfg }, Network: n.env.Network, Disks: n.env.Disks,
		Describe: n.describeBackup, Data: n.writeData, KeysChanged: n.shared.KeysChanged, Metrics: n.metrics, Logger: n.logger,
		Report: func(problems []string) { n.backupWarnings.Store(&problems) },
	}
	if backup.Generated(n.cfg.Data) {
		schedule.Duty, schedule.Members = n.services.Load().log.Table(backup.Stream), n.members.List
	}
	schedule.Run(ctx)
	return nil
}

// checkRestored keeps a node that has just been restored from starting its services while the original is running.
func (n *Node) checkRestored(ctx context.Context) error {
	return backup.CheckFirstStart(ctx, n.env.Network, n.cfg.Data, func() error { return n.unique.Await(ctx, true) })
}

// backupProblems says if the last scheduled backup failed, is incomplete or is overdue, whichever node is on duty.
func (n *Node) backupProblems() []string {
	if warnings := n.backupWarnings.Load(); warnings != nil {
		return slices.Clone(*warnings)
	}
	return nil
}

// Removed implements feature.Node.
func (n *Node) Removed(id rotunda.NodeID) bool { return n.shared.Removed(id) || n.mesh.Revoked(id) }
