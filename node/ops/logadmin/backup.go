package logadmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
	"rotunda/node/ops/backup"
)

const (
	// backupTries is how often a backup starts, if etcd compacts the log while it is being read.
	backupTries = 3
	// restoreTimeout is how long the log has to respond before a restore begins.
	restoreTimeout = 5 * time.Second
)

// StreamBackup is like SpoolBackup, but needs no disk space. It fails if w is so slow that etcd compacts the log meanwhile.
func (a *Admin) StreamBackup(ctx context.Context, w io.Writer, missingAvatars func(count string)) error {
	return a.Log.Backup(ctx, w, a.avatarFiles(ctx, missingAvatars))
}

// SpoolBackup writes the whole backup to disk before it sends any of it. Otherwise a slow client could still be reading when
// etcd compacts the revision of the backup. It passes the value of MissingAvatarsHeader to missingAvatars.
func (a *Admin) SpoolBackup(ctx context.Context, w io.Writer, missingAvatars func(count string)) error {
	file, remove, err := spool(a.Dir)
	if err != nil {
		return err
	}
	defer remove()
	avatars := a.avatarFiles(ctx, missingAvatars)
	for try := 1; ; try++ {
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if err := file.Truncate(0); err != nil {
			return err
		}
		err := a.Log.Backup(ctx, file, avatars)
		if err == nil {
			break
		}
		if errors.Is(err, syscall.ENOSPC) { // a backup matters most when the disk is full, so stream it
			return a.Log.Backup(ctx, w, avatars)
		}
		if !errors.Is(err, etcd.ErrCompacted) || try == backupTries {
			return err
		}
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = io.Copy(w, file)
	return err
}

// Restore merges a backup of the log and this node's local backups into the running log, and returns notes for the operator. The input may be
// empty. With rollback, it restores the backup as it is, which requires a log that does not descend from the backup's.
func (a *Admin) Restore(ctx context.Context, in io.Reader, rollback bool, record func(audit.Entry)) (string, error) {
	ping, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	if _, err := a.Log.Ping(ping); err != nil {
		return "", err
	}
	file, remove, err := spool(a.Dir) // the avatars are needed after the log
	if err != nil {
		return "", err
	}
	defer remove()
	size, err := io.Copy(file, in)
	if err != nil {
		return "", err
	}
	var named *eventlog.Image
	if size > 0 || rollback {
		if named, err = etcd.ReadImage(io.NewSectionReader(file, 0, size), nil); err != nil {
			return "", err
		}
	}
	notes, err := a.restoreLog(ctx, named, rollback, record)
	if err != nil {
		return "", err
	}
	a.loadBans(ctx)
	a.eraseAgain(ctx)
	if size > 0 {
		if err := a.restoreAvatars(ctx, file); err != nil {
			notes = append(notes, fmt.Sprintf("skipped some avatars; repeat the command to restore them: %v", err))
		}
	}
	return strings.Join(notes, "\n"), nil
}

// restoreLog writes the merged copies to the log. named may be nil.
func (a *Admin) restoreLog(ctx context.Context, named *eventlog.Image, rollback bool, record func(audit.Entry)) (notes []string, err error) {
	seen, err := a.Log.Seen(ctx)
	if err != nil {
		return nil, err
	}
	copies := backup.Copies{Log: named}
	copies.AddLocal(ctx, a.Dir, seen)
	if rollback && named.Seen.Related(seen) {
		return nil, fmt.Errorf("%w: a rollback needs an empty log; stop the node, and use `rotunda restore --rollback`", etcd.ErrNotEmpty)
	} else if rollback {
		notes = copies.RollBack(ctx, named)
	} else if copies.Log == nil && len(copies.Unread) > 0 {
		return nil, errors.New(strings.Join(copies.Notes(), "\n"))
	} else if copies.Log == nil {
		return []string{"nothing was restored: no local backup has data that the log lacks"}, nil
	}
	done, err := a.Log.Restore(ctx, copies.Log, a.AutoStreams...)
	if err != nil {
		return nil, err
	}
	outcome := "nothing was restored: the log already contains everything in the backup, or has replaced it"
	if done.Written > 0 {
		outcome = "restored"
		record(audit.Entry{Action: "restoreLog"})
	}
	notes = append(notes, copies.Notes()...)
	for _, id := range done.Forked {
		if id != residency.Chain { // nodes publish their regions' keys again, so nothing is lost
			notes = append(notes, fmt.Sprintf("skipped the stream %s (%s), because the log has another history for it", id, kindOf(id, "")))
		}
	}
	if done.Written > 0 && len(notes) == 0 {
		return nil, nil
	}
	return append([]string{outcome}, notes...), nil
}

// loadBans puts the restored bans and revocations into effect at this node before the restore is reported as complete.
func (a *Admin) loadBans(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	_ = a.People.Sync(ctx) // it fails if this node's copy differs from the backup, which the store resolves by itself
}

// spool creates a temporary file for a backup in dir. The system's temporary directory may be in memory, and too small.
func spool(dir string) (file *os.File, remove func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	if file, err = os.CreateTemp(dir, "backup-"); err != nil {
		return nil, nil, err
	}
	_ = os.Remove(file.Name()) // where this works, the file disappears even if the process is killed
	return file, func() {
		file.Close()
		_ = os.Remove(file.Name())
	}, nil
}
