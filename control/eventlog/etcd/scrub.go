package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
)

// etcd keeps a deleted value in its history, in the free pages of its store, and in its write-ahead log. A scrub removes it from all three.
const (
	// scrubEvery is the longest time for which deleted values stay in a member's files, if Scrub is called regularly.
	scrubEvery = 5 * 24 * time.Hour
	// scrubbedFile is an empty file in the data directory. Its modification time is the start of the last scrub.
	scrubbedFile = "scrubbed"
)

// Scrub removes deleted values from this node's files, unless that has been done in the five days before now. A member is compacted.
// A former member deletes its outdated copy of the log.
func (l *Log) Scrub(ctx context.Context, now time.Time) error {
	cfg := l.config.Load()
	recent := func(name ...string) bool {
		info, err := os.Stat(filepath.Join(cfg.DataDir, filepath.Join(name...)))
		return err == nil && now.Sub(info.ModTime()).Abs() < scrubEvery
	}
	if l.server() != nil {
		if recent(scrubbedFile) {
			return nil
		}
		if free, err := freeSpace(cfg.DataDir); err == nil && free < l.Space().Used+diskGood+2*walSegmentSize {
			return fmt.Errorf("the disk has only %d MiB free, which is not enough for a copy of the log", free>>20)
		}
		_, _, err := l.Compact(ctx)
		return err
	}
	if !cfg.grows() || recent("etcd", "member", "snap", "db") || recent("etcd.old", "member", "snap", "db") {
		return nil
	}
	if _, err := l.Ping(ctx); err != nil { // the copy may be the last one
		return err
	}
	err := os.RemoveAll(filepath.Join(cfg.DataDir, "etcd.old"))
	if len(l.config.Load().Endpoints) > 0 && l.server() == nil {
		err = errors.Join(err, os.RemoveAll(filepath.Join(cfg.DataDir, "etcd")))
	}
	return err
}

// scrubFiles completes a compaction that began at the given time: it deletes the other files that can have deleted values.
func (l *Log) scrubFiles(ctx context.Context, s *session, began time.Time) error {
	if err := s.replaceWAL(ctx); err != nil {
		return fmt.Errorf("%w: replace the write-ahead log: %w", eventlog.ErrUnavailable, err)
	}
	dir := l.config.Load().DataDir
	stamp := filepath.Join(dir, scrubbedFile)
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, "etcd.old")), new(atomicfile.Disk).Replace(stamp, nil)); err != nil {
		return err
	}
	return os.Chtimes(stamp, began, began)
}
