package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"rotunda/internal/instant"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/internal/disk"
)

const (
	// settingsCheckEvery is how often RunScheduled looks for new settings.
	settingsCheckEvery = time.Second
	// futureMax is how far in the future a backup may be dated. A later one comes from a wrong clock, and is ignored.
	futureMax = 5 * time.Minute
	// updateEvery is how often the writer stores an update if the log has changed. It leaves time for a retry within the hour.
	updateEvery = 30 * time.Minute
)

// RunScheduled writes backups to backup.to while this node is on duty, until ctx ends.
func (s *Service) RunScheduled(ctx context.Context, report func(problems []string)) {
	for ctx.Err() == nil {
		cfg, keys, stop := s.Config(), s.KeysChanged(), func() {}
		if cfg.Backup.To != "" {
			stop = start(ctx, (&duty{Service: s, cfg: cfg, report: report}).follow)
		} else {
			s.Metrics.BackupInterval.Set(0)
			s.Metrics.BackupSucceeded.Set(0)
			report(nil)
		}
		for wait.Sleep(ctx, settingsCheckEvery) {
			if next := s.Config(); !reflect.DeepEqual(next.Backup, cfg.Backup) || leaseKey(next) != leaseKey(cfg) || !s.KeysChanged().Equal(keys) {
				break
			}
		}
		stop()
	}
}

// start calls run in a goroutine. stop cancels it and waits for it.
func start(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// destination describes backup.to: whole backups, and the newest update between them. It passes each change of the status s to send.
func (d *duty) destination(s status, send func(status)) *destination {
	every, keep, keysChanged := d.cfg.Backup.Interval(), d.cfg.Backup.Kept(), d.KeysChanged()
	wholeDue := func(h history, _ bool) (time.Time, bool) {
		h = h.of(regular)
		due := h.due(every, keep)
		if soon := keysChanged.Add(afterRotation); len(h) > 0 && h[0].at.Before(keysChanged) && soon.Before(due) {
			return soon, true
		}
		return due, true
	}
	updateDue := func(h history, changed bool) (time.Time, bool) {
		return h.newest().at.Add(updateEvery), changed && len(h) > 0
	}
	open := func() (store, error) {
		if s.Failed { // no other node may take over during the next attempt
			s.Failed = false
			send(s)
		}
		if d.cfg.Backup.To != config.BackupToBucket {
			return directory{d.cfg.Backup.To, d.checkSpace}, nil
		}
		b, err := d.cfg.Recording.OpenBucket(d.Network)
		return inBucket{b}, err
	}
	kept := func(h history) history { return append(h.of(regular).kept(keep), h[:min(1, len(h))].of(update)...) }
	lacks := "the last backup is incomplete: `rotunda restore --check` lists what it lacks"
	done := func(r round) time.Duration {
		defer func() { send(s) }()
		h := r.kept.of(regular)
		s.Last, s.Cutoff, s.Failed = instant.Later(s.Last, h.lastComplete().at), instant.Later(s.Cutoff, h.cutoff(keep)), r.err != nil
		if len(r.missing) > 0 {
			lacks = fmt.Sprintf("the last backup lacks %s (%d in all)", r.missing[0], len(r.missing))
		}
		switch s.Problem = ""; {
		case r.err != nil:
			s.Problem = fmt.Sprintf("the backup to %s failed on %s: %v", d.cfg.Backup.To, d.cfg.ID, r.err)
			return retryAfter
		case len(r.missing) > 0 || h.newest().incomplete:
			s.Problem = lacks
		case r.pruneErr != nil:
			s.Problem = fmt.Sprintf("%s cannot delete old backups from %s: %v", d.cfg.ID, d.cfg.Backup.To, r.pruneErr)
		}
		return updateEvery
	}
	return &destination{open: open, covers: d.covers, series: []series{{regular, true, wholeDue}, {update, false, updateDue}}, kept: kept, done: done}
}

// checkSpace returns an error if size more bytes in the backup directory would take space that the log or the recordings need.
func (d *duty) checkSpace(size int64) error {
	if free, total := d.Disks.Space(d.cfg.Backup.To); disk.NearlyFull(free-size, total) && !Elsewhere(d.cfg, d.Disks) {
		return errors.New("the disk is nearly full, and the log and the recordings need the rest: free space, or set backup.to to another disk")
	}
	return nil
}

// Elsewhere reports whether the scheduled backups go to the bucket, or to a file system that has none of the node's data.
func Elsewhere(cfg config.Config, disks disk.Disks) bool {
	if cmp.Or(cfg.Backup.To, config.BackupToBucket) == config.BackupToBucket {
		return cfg.Backup.To != ""
	}
	return !slices.ContainsFunc([]string{"", "log", "recordings"}, func(name string) bool {
		return disk.Shared(disks, cfg.Backup.To, filepath.Join(cfg.Data, name))
	})
}
