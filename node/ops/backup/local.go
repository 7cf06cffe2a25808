package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/internal/disk"
)

const (
	// localDir, in the data directory, holds the local backups, and sourceFile with the source of the newest.
	localDir, sourceFile = "local-backups", "source.json"
	// recoveredFile, in localDir, describes the last recovery of the log. It is reported for dailyFor.
	recoveredFile = "recovered.txt"
	// dailyFor is how long the first backup of a day is kept, and upgradeFor the last one before an upgrade. Both are below the week within
	// which deleted data must have left the disk.
	dailyFor, upgradeFor = 3 * 24 * time.Hour, 6 * 24 * time.Hour
	// diskShare is the inverse of the share of the disk that the local backups may use.
	diskShare = 10
	// localRate limits the bytes per second that three core nodes each spend on backups of a changing log. More nodes share it.
	localRate = 20_000
	// The pause between two backups stays within these bounds.
	pauseMin, pauseMax = 10 * time.Second, 30 * time.Minute
	// firstTimeout limits the backup that delays the first start after an upgrade.
	firstTimeout = 2 * time.Minute
)

// source is the content of sourceFile.
type source struct {
	Build string         `json:"build"`
	Log   string         `json:"log"`
	Seen  eventlog.Clock `json:"seen,omitempty"` // the newest backup has at least these writes
	Lost  eventlog.Clock `json:"lost,omitempty"` // like Seen, for the backups of kind lostLog
	// Unused is set if the log has never had a room, like that of a node which is about to join another log.
	Unused bool `json:"unused,omitempty"`
}

func localOf(data string) directory { return directory{path: filepath.Join(data, localDir)} }

// readSource returns the zero value if the source is unknown.
func readSource(data string) (s source) {
	text, _ := os.ReadFile(filepath.Join(data, localDir, sourceFile))
	if json.Unmarshal(text, &s) == nil && s.Seen == nil && s.Log != "" { // an earlier release wrote it
		s.Seen = eventlog.Clock{etcd.LogName(s.Log): 0}
	}
	return s
}

// BeforeStart backs up a log that has no local backup yet. Call it before this build has changed the log.
func (s *Service) BeforeStart(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstTimeout)
	defer cancel()
	if all, err := s.localStore().list(ctx); err != nil || len(all) > 0 {
		return
	}
	if _, _, err := s.write(ctx, s.localStore(), series{}); err != nil {
		s.Logger.Warn("cannot back up the log before the start", "error", err)
	}
}

// RunLocal keeps partial backups in the node's data directory until ctx ends. It writes one whenever the log or the keys have changed, and at
// least once a day. It requires Log.
func (s *Service) RunLocal(ctx context.Context, report func(problems []string)) {
	var next source // of the backup that the round may write
	dir := s.localStore()
	review := func(ctx context.Context, h history) (err error) {
		next, err = s.mark(ctx, h)
		return err
	}
	due := func(h history, changed bool) (time.Time, bool) {
		own := h.of(regular)
		return time.Time{}, changed || len(own) == 0 || !sameDay(own[0].at, time.Now()) ||
			own[0].at.Before(s.KeysChanged().Add(afterRotation).Truncate(time.Second))
	}
	done := func(r round) (pause time.Duration) {
		if text, _ := json.Marshal(next); r.wrote { // strings and numbers always encode
			r.err = files.Replace(filepath.Join(dir.path, sourceFile), text)
		}
		var problems []string
		for _, b := range r.kept.of(lostLog) {
			problems = []string{fmt.Sprintf("the control log lacks the earlier data in %s: run `rotunda log restore` here, or delete that file", dir.pathOf(b))}
		}
		notice := filepath.Join(dir.path, recoveredFile)
		if info, err := os.Stat(notice); err == nil && time.Since(info.ModTime()) < dailyFor {
			problems = append(problems, "the node has recovered its control log, which may lack the last changes: read and delete "+notice)
		}
		if len(r.kept) > 0 {
			size, _ := dir.stat(r.kept[0])
			pause = time.Duration(size/localRate) * time.Second
		}
		pause = min(pauseMax, max(pauseMin, pause)*time.Duration(max(1, s.Cores()/3)))
		if err := cmp.Or(r.err, r.pruneErr); err != nil {
			problems, pause = append(problems, fmt.Sprintf("the backup to %s failed: %v", dir.path, err)), min(max(pause, time.Minute), retryAfter)
		}
		report(problems)
		return pause
	}
	s.run(ctx, &destination{
		open: func() (store, error) { return s.localStore(), nil }, covers: everything, review: review, series: []series{{due: due}}, kept: s.keptLocal, done: done,
	})
}

// localStore returns the local directory for one backup, which fails if it would exceed the share of the disk or leave the disk nearly full.
func (s *Service) localStore() directory {
	dir, written := localOf(s.Describe().Data), int64(0)
	dir.checkSpace = func(size int64) error {
		free, total := s.Disks.Space(dir.path)
		if written += size; disk.NearlyFull(free-size, total) || total > 0 && written > total/diskShare {
			return errors.New("the disk is nearly full, or the log needs more than a tenth of it: free space, or enlarge the disk")
		}
		return nil
	}
	return dir
}

// mark renames the newest backup if it is the last one of another build, or has writes that the log lacks, so that it is kept longer. If the
// log was restored from an older copy, mark first tries to restore the newer writes. It returns the source of the next backup.
func (s *Service) mark(ctx context.Context, h history) (source, error) {
	data := s.Describe().Data
	last, dir := readSource(data), localOf(data)
	seen, err := seenBy(ctx, s.Log)
	behind := func(c eventlog.Clock) bool { return seen.Related(c) && !seen.Covers(c) }
	if err == nil && (behind(last.Seen) || behind(last.Lost)) && s.caughtUp != s.Log.ID() {
		s.caughtUp = s.Log.ID()
		s.CatchUp(ctx)
		seen, err = seenBy(ctx, s.Log)
	}
	next, replaced := source{Build: s.Build, Log: s.Log.ID(), Seen: seen}, !seen.Covers(last.Seen)
	next.Unused = (len(h) == 0 || replaced || last.Unused) && len(seen) == 1 && !s.HasRooms()
	lost := replaced && !last.Unused
	if len(h.of(lostLog)) > 0 {
		next.Lost = last.Lost
	}
	if lost {
		next.Lost = next.Lost.Join(last.Seen)
	}
	for i, b := range h {
		switch newest := i == 0 && b.kind == regular; {
		case err != nil:
		case b.kind == lostLog && seen.Covers(next.Lost) && (next.Lost != nil || len(seen) > 1):
			h[i], err = dir.rename(b, regular)
		case newest && lost:
			h[i], err = dir.rename(b, lostLog)
		case newest && last.Build != next.Build:
			h[i], err = dir.rename(b, beforeUpgrade)
		}
	}
	return next, err
}

func seenBy(ctx context.Context, log Log) (eventlog.Clock, error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	return log.Seen(ctx)
}

// keptLocal returns the backups that are still needed and fit the share of the disk. The first of h always stays, and so do those of lost logs.
func (s *Service) keptLocal(h history) (kept history) {
	dir, space := s.localStore(), int64(math.MaxInt64)
	if free, total := s.Disks.Space(dir.path); disk.NearlyFull(free, total) {
		space = 0
	} else if total > 0 {
		space = total / diskShare
	}
	upgrades := h.of(beforeUpgrade)
	for i, b := range slices.Concat(h[:min(1, len(h))], h.of(lostLog), upgrades[:min(1, len(upgrades))], h.of(regular).daily(time.Now())) {
		size, marked := dir.stat(b)
		if kept.has(b) || i > 0 && b.kind == beforeUpgrade && time.Since(marked) >= upgradeFor {
			continue
		}
		if space -= size; space >= 0 || i == 0 || b.kind == lostLog {
			kept = append(kept, b)
		}
	}
	return kept
}
