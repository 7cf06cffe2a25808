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

	"rotunda/control/eventlog/etcd"
)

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
	s := &Staged{contents: contents{About: a}, dir: filepath.Join(a.Data, stagingDir), sameMesh: true, sameNode: true}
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
	detail := strings.Join(append(s.Notes, s.Missing...), " ")
	logger.Warn("restored the control log from the copies on this machine", "error", cause, "detail", detail)
	if err := files.Replace(filepath.Join(a.Data, localDir, recoveredFile), fmt.Appendln(nil, cause, "\n"+detail)); err != nil {
		return nil, err
	}
	log, err := open()
	if err != nil { // an etcd that has crashed keeps its ports
		err = fmt.Errorf("the log was damaged and has been restored, so start the node again: %w", err)
	}
	return log, err
}
