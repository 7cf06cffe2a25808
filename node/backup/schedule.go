package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
)

const (
	nameSuffix = ".backup"
	timeLayout = "20060102T150405Z"
	// retryAfter is the delay after a failed backup.
	retryAfter = 10 * time.Minute
)

// store holds scheduled backups.
type store interface {
	// put stores all that write writes, or nothing.
	put(ctx context.Context, name string, write func(io.Writer) error) error
	// list returns the names of the complete backups.
	list(ctx context.Context) ([]string, error)
	// prune deletes the backups, complete or not, for whose names doomed returns true.
	prune(ctx context.Context, doomed func(name string) bool) error
}

func nameOf(node rotunda.NodeID, at time.Time) string {
	return string(node) + "_" + at.UTC().Format(timeLayout) + nameSuffix
}

// parseName is the inverse of nameOf.
func parseName(name string) (node rotunda.NodeID, at time.Time, ok bool) {
	id, stamp, _ := strings.Cut(strings.TrimSuffix(name, nameSuffix), "_")
	at, err := time.Parse(timeLayout, stamp)
	return rotunda.NodeID(id), at, err == nil && strings.HasSuffix(name, nameSuffix)
}

// Schedule writes a node's backups to backup.to. Every field is required.
type Schedule struct {
	Config   config.Config
	Network  network.Network
	Describe func() About
	Data     func(context.Context, *Writer) error // adds the log and the recordings
	Report   func(warnings []string)              // receives the outcome of each attempt
	Metrics  *metrics.Set
	Logger   *slog.Logger
}

// Run writes a backup whenever the newest one is older than backup.every, until ctx ends.
func (s Schedule) Run(ctx context.Context) error {
	var to store = directory(s.Config.Backup.To)
	if s.Config.Backup.To == config.BackupToBucket {
		b, err := s.Config.Recording.OpenBucket(s.Network)
		if err != nil {
			return err
		}
		defer b.Close()
		to = inBucket{b}
	}
	s.Metrics.BackupInterval.Set(s.Config.Backup.Interval().Seconds())
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		var err error
		if pause, err = s.step(ctx, to); err != nil && ctx.Err() == nil {
			s.Logger.Error("the scheduled backup failed", "error", err)
			s.Report([]string{fmt.Sprintf("the backup to %s failed: %v", s.Config.Backup.To, err)})
			pause = retryAfter
		}
	}
	return nil
}

// step writes a backup if one is due, and returns the time until the next step.
func (s Schedule) step(ctx context.Context, to store) (time.Duration, error) {
	names, err := to.list(ctx)
	if err != nil {
		return 0, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !s.owns(name) })
	if slices.Sort(names); len(names) > 0 {
		_, last, _ := parseName(names[len(names)-1])
		s.Metrics.BackupSucceeded.Set(metrics.Unix(last))
		if age := time.Since(last); age >= 0 && age < s.Config.Backup.Interval() {
			return s.Config.Backup.Interval() - age, nil
		}
	}
	about := s.Describe()
	name := nameOf(about.Node, about.Taken)
	var missing []string
	err = to.put(ctx, name, func(out io.Writer) error {
		w, err := NewWriter(out, about, s.Config.Backup.Recipients)
		if err != nil {
			return err
		}
		if err := errors.Join(w.addFiles(about), s.Data(ctx, w)); err != nil {
			return err
		}
		missing = w.Summary.Missing
		return w.Close()
	})
	if err != nil {
		return 0, err
	}
	s.Metrics.BackupSucceeded.Set(metrics.Unix(about.Taken))
	s.Logger.Info("wrote a backup", "name", name, "missing", len(missing))
	if s.Report(nil); len(missing) > 0 {
		s.Report([]string{fmt.Sprintf("the last backup lacks %s (%d in all)", missing[0], len(missing))})
	}
	kept := append(names[max(len(names)+1-s.Config.Backup.Kept(), 0):], name)
	return time.Until(about.Taken.Add(s.Config.Backup.Interval())), to.prune(ctx, func(n string) bool { return s.owns(n) && !slices.Contains(kept, n) })
}

func (s Schedule) owns(name string) bool {
	node, _, ok := parseName(name)
	return ok && node == s.Config.ID
}
