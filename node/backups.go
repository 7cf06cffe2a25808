package node

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/disk"
	"rotunda/node/ops/backup"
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
	log, write := w.Stream(backup.LogEntry), s.logAdmin.SpoolBackup
	if free, total := n.env.Disks.Space(n.cfg.Data); disk.NearlyFull(free-s.log.Space().Used, total) {
		write = s.logAdmin.StreamBackup
	}
	var avatars string
	if err := cmp.Or(write(ctx, log, func(count string) { avatars = count }), log.Flush()); err != nil {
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

// backups returns the writer of this node's backups. Its Log is nil if the node keeps no local ones: the disk of an autoscaled node does not last.
func (n *Node) backups(log env.Log) *backup.Service {
	s := &backup.Service{
		Config: func() config.Config { return n.settings.Load().cfg }, Describe: n.describeBackup, Build: n.opts.Build.ID(), Data: n.writeData,
		Cores: n.permanentCores, KeysChanged: n.shared.KeysChanged, Network: n.env.Network, Disks: n.env.Disks, Metrics: n.metrics, Logger: n.logger,
		HasRooms: func() bool { count := n.logState().Rooms; return count == nil || count() > 0 },
		Removed:  func(id rotunda.NodeID) bool { return n.shared.Removed(id) && n.shared.Settled() },
		CatchUp: func(ctx context.Context) {
			notes, err := n.services.Load().logAdmin.Restore(ctx, http.NoBody, false, func(audit.Entry) {})
			n.logger.Warn("the restored control log lacked data of this node's local backups, which the node has merged", "detail", notes, "error", err)
		},
	}
	if stored, ok := log.(*etcd.Log); ok && !n.certs.Identity().Autoscaled() {
		s.Log = stored
	}
	if backup.Generated(n.cfg.Data) {
		s.Duty, s.Members = log.Table(backup.Stream), n.members.List
	}
	return s
}

// permanentCores counts the nodes that keep local backups, including those that are missing.
func (n *Node) permanentCores() (count int) {
	for _, m := range n.members.List() {
		if !m.Edge && !m.Ephemeral && !n.Removed(m.ID) {
			count++
		}
	}
	return count
}

// backUpBeforeStart backs up a log from a release without local backups, before this release changes it.
func (n *Node) backUpBeforeStart(ctx context.Context, log env.Log) {
	if s, empty := n.backups(log), n.logStart.empty.Load(); s.Log != nil && empty != nil && !*empty {
		s.BeforeStart(ctx)
	}
}

// recoverSharedLog restores a log that all of its control nodes have lost. A sole control node has done that in openLog.
func (n *Node) recoverSharedLog(ctx context.Context, s *services) error {
	if s.logAdmin == nil || s.logAdmin.External || len(s.logAdmin.Config.Peers) < 2 {
		return nil
	}
	empty := n.logStart.empty.Load()
	return backup.RecoverShared(ctx, n.describeBackup(), n.logger, s.logAdmin.Log, empty != nil && *empty, s.logAdmin.AutoStreams)
}

// oneMachineProblem says if the loss of this machine would destroy the log and all of its backups.
func (n *Node) oneMachineProblem() string {
	if !n.Started() || n.localBackupWarnings.Load() == nil || len(n.cfg.Log.Endpoints) > 0 || n.permanentCores() > 1 || n.backsUpElsewhere.Load() {
		return ""
	}
	return "all copies of the mesh's keys and rooms are on this machine: add a core node, or send backups elsewhere (backup.to)"
}

// runBackups imports the avatars of a restore, and then writes the local and the scheduled backups until ctx ends.
func (n *Node) runBackups(ctx context.Context) error {
	if !wait.Receive(ctx, n.ready) {
		return nil
	}
	if admin := n.services.Load().logAdmin; admin != nil {
		if err := backup.ImportAvatars(n.cfg.Data, func(picture []byte) error { return admin.ImportAvatar(ctx, picture) }); err != nil {
			n.logger.Warn("cannot import the restored avatars; the next start tries again", "error", err)
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	s := n.backups(n.services.Load().log)
	if s.Log != nil {
		running.Go(func() { s.RunLocal(ctx, func(problems []string) { n.localBackupWarnings.Store(&problems) }) })
	}
	s.RunScheduled(ctx, func(problems []string) {
		n.backupWarnings.Store(&problems)
		n.backsUpElsewhere.Store(backup.Elsewhere(n.settings.Load().cfg, n.env.Disks))
	})
	return nil
}

// checkRestored keeps a node that has just been restored from starting its services while the original is running.
func (n *Node) checkRestored(ctx context.Context) error {
	return backup.CheckFirstStart(ctx, n.env.Network, n.cfg.Data, func() error { return n.unique.Await(ctx, true) })
}

// backupProblems returns the problems of the local backups, and says if the last scheduled one failed, is incomplete or is overdue,
// whichever node is on duty.
func (n *Node) backupProblems() (all []string) {
	for _, warnings := range []*[]string{n.localBackupWarnings.Load(), n.backupWarnings.Load()} {
		if warnings != nil {
			all = append(all, *warnings...)
		}
	}
	return all
}

// Removed implements feature.Node.
func (n *Node) Removed(id rotunda.NodeID) bool { return n.shared.Removed(id) || n.mesh.Revoked(id) }
