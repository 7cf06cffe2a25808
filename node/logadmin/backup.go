package logadmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"rotunda/control/audit"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
)

const (
	// backupTries is how often a backup starts, if etcd compacts the log while it is being read.
	backupTries = 3
	// restoreMax limits a backup that is uploaded for a restore, in bytes. It allows for a full database and millions of avatars.
	restoreMax = 64 << 30
	// restoreTimeout is how long the log has to respond before a restore begins.
	restoreTimeout = 5 * time.Second
)

// backUp serves the backup of the log.
func (a *Admin) backUp(w http.ResponseWriter, r *http.Request) error {
	sent := &startedWriter{Writer: w}
	w.Header().Set("Content-Type", "application/octet-stream")
	err := a.writeBackup(r.Context(), sent, func(count string) { w.Header().Set(MissingAvatarsHeader, count) })
	if err != nil && sent.started {
		panic(http.ErrAbortHandler) // a partial backup must not look complete
	}
	return err
}

// startedWriter records whether anything has been written.
type startedWriter struct {
	io.Writer
	started bool
}

func (w *startedWriter) Write(b []byte) (int, error) {
	w.started = true
	return w.Writer.Write(b)
}

// WriteBackup writes a backup of the log to w. It returns the value of MissingAvatarsHeader.
func (a *Admin) WriteBackup(ctx context.Context, w io.Writer) (missingAvatars string, err error) {
	err = a.writeBackup(ctx, w, func(count string) { missingAvatars = count })
	return missingAvatars, err
}

// StreamBackup is like WriteBackup, but needs no disk space. It fails if w is so slow that etcd compacts the log meanwhile.
func (a *Admin) StreamBackup(ctx context.Context, w io.Writer) (missingAvatars string, err error) {
	err = a.Log.Backup(ctx, w, a.avatarFiles(ctx, func(count string) { missingAvatars = count }))
	return missingAvatars, err
}

// writeBackup writes the whole backup to disk before it sends any of it. Otherwise a slow client could still be reading when
// etcd compacts the revision of the backup.
func (a *Admin) writeBackup(ctx context.Context, w io.Writer, missingAvatars func(count string)) error {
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

// restore receives the whole backup first, so that it can be checked before anything is written.
func (a *Admin) restore(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), restoreTimeout)
	defer cancel()
	if _, err := a.Log.Ping(ctx); err != nil {
		return err
	}
	file, remove, err := spool(a.Dir)
	if err != nil {
		return err
	}
	defer remove()
	if _, err := io.Copy(file, http.MaxBytesReader(w, r.Body, restoreMax)); err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	skipped, err := a.Log.Restore(r.Context(), file, a.AutoStreams...)
	outcome := "restored"
	switch {
	case errors.Is(err, etcd.ErrNothingMissing): // the nodes have already restored the rooms from their own copies
		if outcome = err.Error(); skipped.InUse > 0 {
			outcome = "nothing was restored: the log already contains every room in the backup"
		}
	case err != nil:
		return err
	default:
		a.Audit(r, audit.Entry{Action: "restoreLog"})
	}
	a.loadBans(r.Context())
	a.eraseAgain(r.Context())
	notes := describeSkipped(skipped)
	if err := a.restoreAvatars(r.Context(), file); err != nil {
		notes = append(notes, fmt.Sprintf("skipped some avatars; repeat the command to restore them: %v", err))
	}
	if err == nil && len(notes) == 0 {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	_, err = io.WriteString(w, strings.Join(append([]string{outcome}, notes...), "\n"))
	return err
}

// loadBans puts the restored bans and revocations into effect at this node before the restore is reported as complete.
func (a *Admin) loadBans(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	_ = a.People.Sync(ctx) // it fails if this node's copy differs from the backup, which the store resolves by itself
}

// describeSkipped returns one line for each part of a backup that was not restored.
func describeSkipped(s etcd.Skipped) (lines []string) {
	for _, id := range s.Replaced {
		if id != residency.Chain { // nodes publish their regions' keys again, so nothing is lost
			lines = append(lines, fmt.Sprintf("skipped the stream %s (%s), because a node has already created a new one", id, kindOf(id, "")))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.Newer)) {
		lines = append(lines, fmt.Sprintf("skipped rows of %s, because the log has newer values: %d", id, s.Newer[id]))
	}
	if s.InUse > 0 {
		lines = append(lines, fmt.Sprintf("skipped %d rows (profiles, reports, followers, transcripts, attendance, lists of ended rooms): this log is in use, so any that it lacks may have been deleted on purpose", s.InUse))
	}
	return lines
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
