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

// An etcd whose disk is full stops for good in the middle of a write, and not even its process can start it again. So it never comes to that.
// Its store has space reserved ahead of its end, and before that is needed a log that is kept alone refuses appends, while one member of
// several stops in order and leaves the log to the others, whose client it is until there is space again.
const (
	// tendEvery is how often an embedded etcd and its disk are looked after.
	tendEvery = 500 * time.Millisecond
	// diskLow is how much space makes a disk full, in bytes, and diskGood how much there has to be before it counts as free again.
	diskLow, diskGood = 16 << 20, 24 << 20
	// diskAhead is reserved behind the store's end: etcd makes it longer by as much at a time.
	diskAhead = 16 << 20
	// diskSpare is given back when the disk is full: decisions that restrict take effect without the log, and are kept in small files until then.
	diskSpare = 4 << 20
	// segment is how long a file of the write-ahead log is. Two are there at any time, and one has to be made for a start.
	segment = 16 << 20
)

func init() { wal.SegmentSizeBytes = segment }

// tend looks after the embedded etcd until the log is closed.
func (l *Log) tend(cfg Config) {
	if cfg.free == nil {
		cfg.free = freeSpace
	}
	several, settled, member := len(cfg.Peers) > 1, len(cfg.Peers) <= 1, false
	var store fs.FileInfo // with space reserved behind it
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

// giveUp is for an etcd that has stopped for good, most often because its disk fails it. Where others keep the log too, this node asks them from
// now on.
func (l *Log) giveUp(cfg Config, last string) {
	trouble := fmt.Sprintf("%s cannot keep the control log (%s): see to its disk, and start the node again", cfg.Name, last)
	l.logger.Error("control log: " + trouble)
	l.trouble.Store(&trouble)
	if len(cfg.Peers) > 1 {
		l.leave(cfg)
	}
}

// lookAtDisk acts on a disk that has become full, and else keeps space for that time: behind the store, where that is not as it was the last
// time. It returns how the store is now.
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

// makeRoom goes on as before where a full disk has space again, and reports whether it has begun anew.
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

// leave has this node ask the others from now on, and ends its own etcd.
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

// comeBack has this node keep the log again, and reports whether it does.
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
