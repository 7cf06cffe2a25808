package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
)

// If the disk fills up, etcd stops permanently in the middle of a write and cannot be restarted in the same process. To
// prevent this, space is preallocated past the end of the store. Before that space is needed, a standalone log starts
// rejecting appends, and a cluster member shuts down cleanly and acts as a client of the others until there is space
// again.
const (
	// tendEvery is how often the embedded etcd and its disk are checked.
	tendEvery = 500 * time.Millisecond
	// diskLow is the free space, in bytes, below which the disk counts as full. diskGood is the free space needed to recover.
	diskLow, diskGood = 16 << 20, 24 << 20
	// diskAhead is preallocated past the end of the store. etcd grows the file in steps of this size.
	diskAhead = 16 << 20
	// diskSpare is released when the disk is full. Restrictive decisions take effect without the log and are stored in small files until it
	// returns.
	diskSpare = 4 << 20
	// segment is the size of a write-ahead log file. Two exist at any time, and starting etcd creates one.
	segment = 16 << 20
)

func init() { wal.SegmentSizeBytes = segment }

// tend monitors the embedded etcd's health, membership and disk until the log is closed.
func (l *Log) tend(cfg Config) {
	if cfg.free == nil {
		cfg.free = freeSpace
	}
	several, settled, member := len(cfg.Peers) > 1, len(cfg.Peers) <= 1, false
	var store fs.FileInfo // the store file when space was last preallocated
	for wait := time.Duration(0); l.pause(context.Background(), wait) == nil; wait = tendEvery {
		if last := l.at.Load().last.Load(); last != nil {
			l.giveUp(cfg, *last)
			return
		}
		if s := l.at.Load(); s.server != nil && several {
			if s.expelled() && !s.served() {
				l.logger.Warn("this node was taken out of the control log before it started: it joins anew")
				l.leave(cfg)
				if settled, member = false, false; !l.comeBack(cfg) {
					return
				}
				continue
			}
			was := member
			if member = s.server.Server.Cluster().Member(s.server.Server.MemberID()) != nil; was && !member || s.expelled() {
				l.logger.Warn("this node keeps the control log no more: from now on it asks the others; take it out of log.control")
				l.leave(cfg)
				return
			}
			settled = settled || l.settle(s, cfg.Peers[cfg.Name])
		}
		free, err := cfg.free(cfg.DataDir)
		if err != nil {
			l.logger.Debug("control log: it is not known how full the disk is", "error", err)
			continue
		}
		if l.trouble.Load() == nil {
			store = l.lookAtDisk(cfg, free, store)
		} else if l.makeRoom(cfg, free) {
			settled = !several
		}
	}
}

// giveUp handles an etcd that has stopped permanently, usually after a disk failure. In a cluster, this node becomes a
// client of the other members.
func (l *Log) giveUp(cfg Config, last string) {
	trouble := fmt.Sprintf("%s cannot keep the control log (%s): see to its disk, and start the node again", cfg.Name, last)
	l.logger.Error("control log: " + trouble)
	l.trouble.Store(&trouble)
	if len(cfg.Peers) > 1 {
		l.leave(cfg)
	}
}

// lookAtDisk handles a disk that has become full. Otherwise it preallocates space if the store file has changed since
// before. It returns the file's current info, or nil if the disk is full.
func (l *Log) lookAtDisk(cfg Config, free int64, before fs.FileInfo) fs.FileInfo {
	spare := filepath.Join(cfg.DataDir, "spare")
	if free >= diskLow {
		file := filepath.Join(cfg.DataDir, "etcd", "member", "snap", "db")
		now, err := os.Stat(file)
		if err != nil || before != nil && os.SameFile(before, now) && before.Size() == now.Size() {
			return before
		}
		if err := errors.Join(reserve(file, now.Size()+diskAhead), hold(spare, diskSpare)); err != nil {
			l.logger.Debug("control log: no space reserved", "error", err)
		}
		return now
	}
	full := fmt.Sprintf("the disk of %s is full: %s has %d MiB left", cfg.Name, cfg.DataDir, free>>20)
	l.logger.Error("control log: " + full)
	l.trouble.Store(&full)
	if err := os.Remove(spare); err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.logger.Warn("control log", "error", err)
	}
	l.at.Load().calls.full.Store(true)
	if len(cfg.Peers) > 1 {
		l.leave(cfg)
	}
	return nil
}

// makeRoom resumes normal operation if a full disk has space again, and reports whether it did.
func (l *Log) makeRoom(cfg Config, free int64) bool {
	s := l.at.Load()
	switch {
	case s.server == nil && free >= diskGood+segment:
		if !l.comeBack(cfg) {
			return false
		}
	case s.server != nil && free >= diskGood:
		s.calls.full.Store(false)
	default:
		return false
	}
	l.trouble.Store(nil)
	l.logger.Info("control log: there is space on the disk again")
	return true
}

// leave makes this node a client of the other members and stops the embedded etcd.
func (l *Log) leave(cfg Config) {
	client, d, err := cfg.connect(cfg.Clients)
	if err != nil {
		l.logger.Error("control log: the other control nodes cannot be asked", "error", err)
		return
	}
	own := l.at.Swap(&session{client: client, dialer: d})
	if err := own.close(l.logger); err != nil {
		l.logger.Error("control log", "error", err)
	}
}

// comeBack restarts the embedded etcd and reports whether it succeeded.
func (l *Log) comeBack(cfg Config) bool {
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
	if err != nil {
		l.logger.Warn("control log: this node does not keep it again yet", "error", err)
		return false
	}
	if err := l.at.Swap(own).close(l.logger); err != nil {
		l.logger.Warn("control log", "error", err)
	}
	return true
}
