package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/wait"
)

// startTimeout is how long a starting node waits for each response of a shared log.
const startTimeout = 2 * time.Second

// OpenLog opens the log of a sole control node. If that is missing, damaged or older than the local backups, OpenLog first restores it from
// them and from what is left of it. It fails rather than open a log that lacks what the newest local backup has.
func OpenLog(ctx context.Context, a About, logger *slog.Logger, open func() (*etcd.Log, error)) (*etcd.Log, error) {
	want, cause := readSource(a.Data).Seen, fmt.Errorf("%s is empty", logDir(a.Data))
	if local, _ := localOf(a.Data).list(ctx); len(local) == 0 {
		want, cause = nil, nil
	}
	if cause == nil || etcd.HasStore(logDir(a.Data)) {
		log, err := open()
		if cause = err; err == nil {
			if seen, err := seenBy(ctx, log); err != nil || seen.Covers(want) {
				return log, nil
			}
			cause = cmp.Or(log.Close(), fmt.Errorf("%s is older than its local backup", logDir(a.Data)))
		} else if !errors.Is(err, etcd.ErrDamaged) {
			return nil, err
		}
	}
	s := &Staged{About: a, dir: filepath.Join(a.Data, stagingDir), sameMesh: true, sameNode: true}
	s.copies.AddLocal(ctx, a.Data, nil)
	s.gatherDisk(ctx)
	if s.copies.Log == nil || !s.copies.Log.Seen.Covers(want) {
		return nil, fmt.Errorf("%w; the node cannot recover by itself, so run `rotunda restore`: %s", cause, strings.Join(s.copies.Notes(), " "))
	}
	defer s.Discard()
	if s.loadsLog = true; os.RemoveAll(s.dir) != nil || etcd.InUse(logDir(a.Data)) {
		return nil, cause
	} else if err := s.Install(ctx); err != nil {
		return nil, fmt.Errorf("%w; the recovery failed: %w", cause, err)
	}
	if err := reportRecovery(a.Data, logger, cause, append(s.Notes, s.Missing...)); err != nil {
		return nil, err
	}
	log, err := open()
	if err != nil { // an etcd that has crashed keeps its ports
		err = fmt.Errorf("the log was damaged and has been restored, so start the node again: %w", err)
	}
	return log, err
}

// RecoverShared merges the local backups into a log of several control nodes that lacks their data. Call it before the node serves. It fails
// if the log has been replaced and the backups cannot be restored. If the log is unavailable, it waits only if this node's copy was empty.
// automatic is as for etcd.Log.Restore.
func RecoverShared(ctx context.Context, a About, logger *slog.Logger, log *etcd.Log, empty bool, automatic []rotunda.RoomID) error {
	want := readSource(a.Data).Seen
	if local, _ := localOf(a.Data).list(ctx); len(local) == 0 {
		return nil
	}
	read := func() (eventlog.Clock, error) {
		ctx, cancel := context.WithTimeout(ctx, startTimeout)
		defer cancel()
		return log.Seen(ctx)
	}
	seen, err := read()
	for err != nil && empty && wait.Sleep(ctx, startTimeout/10) {
		seen, err = read()
	}
	if err != nil || seen.Covers(want) {
		return ctx.Err()
	}
	// A node that has moved here from another mesh, or from a log of its own, must not import that log.
	replaced, copies := !seen.Related(want), Copies{}
	copies.addStored(ctx, localOf(a.Data), time.Time{}, func(found contents) bool {
		return !seen.Covers(found.log.Seen) && (seen.Related(found.log.Seen) || found.About.Mesh == a.Mesh && len(found.About.Control) > 1)
	})
	if copies.Log != nil {
		_, err = log.Restore(ctx, copies.Log, automatic...)
	} else if len(copies.Unread) > 0 {
		err = errors.New(strings.Join(copies.Notes(), " "))
	} else {
		return ctx.Err()
	}
	cause := errors.New("the control nodes have lost their log")
	switch {
	case !replaced: // RunLocal reports what the log still lacks
		logger.Warn("the restored control log lacked data of this node's local backups", "detail", strings.Join(copies.Notes(), " "), "error", err)
		return ctx.Err()
	case err != nil && !errors.Is(err, eventlog.ErrBroken):
		return fmt.Errorf("%w, and this node cannot restore it: %w; stop them and run `rotunda restore --new-log` on one, or delete %s to start again",
			cause, err, localOf(a.Data).path)
	}
	return reportRecovery(a.Data, logger, cause, copies.Notes())
}

// reportRecovery logs a recovery, and writes the notice that RunLocal reports.
func reportRecovery(data string, logger *slog.Logger, cause error, notes []string) error {
	detail := strings.Join(notes, " ")
	logger.Warn("restored the control log from the copies on this machine", "error", cause, "detail", detail)
	return files.Replace(filepath.Join(data, localDir, recoveredFile), fmt.Appendln(nil, cause, "\n"+detail))
}
