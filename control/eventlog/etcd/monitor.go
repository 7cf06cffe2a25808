package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
)

// If the disk fills up, etcd stops permanently in the middle of a write and cannot be restarted in the same process. To
// prevent this, space is preallocated past the end of the store. Before that space is needed, a standalone log starts
// rejecting appends, and a cluster member shuts down cleanly and acts as a client of the others until there is space
// again.
const (
	// monitorEvery is how often the embedded etcd and its disk are checked.
	monitorEvery = 500 * time.Millisecond
	// diskLow is the free space, in bytes, below which the disk counts as full. diskGood is the free space needed to recover.
	diskLow, diskGood = 16 << 20, 24 << 20
	// diskPrealloc is how many bytes are preallocated past the end of the store file. etcd grows the file in steps of
	// this size.
	diskPrealloc = 16 << 20
	// walSegmentSize is the size of a write-ahead log file. Two exist at any time, and starting etcd creates one.
	walSegmentSize = 16 << 20
)

func init() { wal.SegmentSizeBytes = walSegmentSize }

// monitor monitors the embedded etcd's health, membership and disk until the log is closed.
func (l *Log) monitor() {
	cfg, freeIn := *l.config.Load(), freeSpace
	if cfg.free != nil {
		freeIn = cfg.free
	}
	// Earlier releases kept the reserve for offline decisions here.
	if err := os.Remove(filepath.Join(cfg.DataDir, "spare")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.logger.Warn("control log", "error", err)
	}
	clustered, settled, member := cfg.listensForPeers(), !cfg.listensForPeers(), false
	var store fs.FileInfo // the store file when space was last preallocated
	for wait := time.Duration(0); l.pause(context.Background(), wait) == nil; wait = monitorEvery {
		if next := l.config.Load(); len(next.Endpoints) == 0 { // a member keeps its own entry until it notices its removal
			cfg = *next
		}
		if fatalErr := l.session.Load().fatal.Load(); fatalErr != nil {
			l.handleFatal(cfg, *fatalErr)
			return
		}
		if s := l.session.Load(); s.server != nil && clustered {
			if s.wasRemoved() && !s.wasReady() {
				l.logger.Warn("this node was removed from the control log cluster before it started; rejoining")
				l.becomeClient(cfg)
				if settled, member = false, false; !l.restartEmbedded(cfg) {
					return
				}
				continue
			}
			was := member
			if member = s.server.Server.Cluster().Member(s.server.Server.MemberID()) != nil; was && !member || s.wasRemoved() {
				l.logger.Warn("this node was removed from the control log cluster and is now a client; remove it from log.control")
				l.becomeClient(cfg)
				return
			}
			settled = settled || l.advanceMembership(s, cfg.Peers[cfg.Name])
		}
		free, err := freeIn(cfg.DataDir)
		if err != nil {
			l.logger.Debug("control log: cannot determine free disk space", "error", err)
			continue
		}
		if l.storageErr.Load() == nil {
			store = l.checkDisk(cfg, free, store)
		} else if l.resumeIfSpace(cfg, free) {
			settled = !clustered
		}
	}
}

// errBehind is part of raft's fatal message when a member lacks entries that it has acknowledged. A restart does not help, because
// the leader never sends them again.
const errBehind = "Was the raft log corrupted, truncated, or lost?"

// handleFatal handles an etcd that has stopped permanently, usually after a disk failure. In a cluster, this node becomes a
// client of the other members.
func (l *Log) handleFatal(cfg Config, fatalErr string) {
	trouble := fmt.Sprintf("%s cannot store the control log (%s): check its disk and restart the node", cfg.Name, fatalErr)
	if len(cfg.Peers) > 1 && strings.Contains(fatalErr, errBehind) {
		trouble = fmt.Sprintf("%s has lost entries of the control log, as after a revert to a disk snapshot: stop the node, empty %s, and start it again",
			cfg.Name, cfg.DataDir)
	}
	l.logger.Error("control log: " + trouble)
	l.storageErr.Store(&trouble)
	if len(cfg.Peers) > 1 {
		l.becomeClient(cfg)
	}
}

// checkDisk stops writes to the log and returns nil if the disk is full. Otherwise it returns the store file's current
// info, which the caller passes as before in the next call. If the file has been resized or replaced since the previous
// call, checkDisk preallocates more space for it.
func (l *Log) checkDisk(cfg Config, free int64, before fs.FileInfo) fs.FileInfo {
	if free >= diskLow {
		file := filepath.Join(cfg.DataDir, "etcd", "member", "snap", "db")
		now, err := os.Stat(file)
		if err != nil || before != nil && os.SameFile(before, now) && before.Size() == now.Size() {
			return before
		}
		if err := reserve(file, now.Size()+diskPrealloc); err != nil {
			l.logger.Debug("control log: failed to preallocate disk space", "error", err)
		}
		return now
	}
	full := fmt.Sprintf("the disk of %s is full: %s has %d MiB left", cfg.Name, cfg.DataDir, free>>20)
	l.logger.Error("control log: " + full)
	l.storageErr.Store(&full)
	l.session.Load().calls.full.Store(true)
	if len(cfg.Peers) > 1 {
		l.becomeClient(cfg)
	}
	return nil
}

// resumeIfSpace resumes normal operation if a full disk has space again, and reports whether it did.
func (l *Log) resumeIfSpace(cfg Config, free int64) bool {
	s := l.session.Load()
	switch {
	case s.server == nil && free >= diskGood+walSegmentSize:
		if !l.restartEmbedded(cfg) {
			return false
		}
	case s.server != nil && free >= diskGood:
		s.calls.full.Store(false)
	default:
		return false
	}
	l.storageErr.Store(nil)
	l.logger.Info("control log: disk space is available again")
	return true
}

// becomeClient makes this node a client of the other members and stops the embedded etcd.
func (l *Log) becomeClient(cfg Config) {
	client, d, err := cfg.connect(cfg.Clients)
	if err != nil {
		l.logger.Error("control log: cannot connect to the other control nodes", "error", err)
		return
	}
	own := l.session.Swap(&session{client: client, dialer: d})
	if err := own.close(l.logger); err != nil {
		l.logger.Error("control log", "error", err)
	}
}

// restartEmbedded restarts the embedded etcd and reports whether it succeeded.
func (l *Log) restartEmbedded(cfg Config) bool {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-l.closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	own, err := cfg.start(ctx)
	if errors.Is(err, errEnoughMembers) {
		return false
	}
	if err != nil {
		l.logger.Warn("control log: failed to restart the embedded etcd; will retry", "error", err)
		return false
	}
	if err := l.session.Swap(own).close(l.logger); err != nil {
		l.logger.Warn("control log", "error", err)
	}
	return true
}
