package backup

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/english"
	"rotunda/node/config"
	"rotunda/node/join"
)

// undone is the warning that follows the restore of a log.
const undone = "Restoring the log undoes what happened after the backup. Repeat any later revocations of nodes, invitations and links, and " +
	"key rotations. Unless another core node kept running, also repeat bans and sign-outs. In rooms that neither such a node nor this disk has " +
	"updated, cut passages, withdrawn voices and replays that were made private are public again, so repeat erasures, deletions and those changes."

// carryOver adds to the staged log the newer events that this machine's log has for its rooms, as a core node that kept running would. A
// restore then does not publish again what a user has cut, withdrawn, made private or erased. The node must have stopped.
func (s *Staged) carryOver(ctx context.Context) error {
	staged, next := s.path(DataPrefix, "log"), s.path("merged-log")
	if _, err := os.Stat(staged); err != nil {
		return nil // the node gets its log from elsewhere
	}
	merged, err := s.mergeLog(ctx)
	if err == nil && merged.Newer > 0 {
		err = s.loadLog(ctx, bytes.NewReader(merged.Backup), next)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist): // the machine has no log
		return nil
	case err != nil:
		s.note("Nothing was carried over from the log on this disk: %v.", err)
		return ctx.Err()
	case merged.Skipped > 0:
		s.note("The newer events of %s on this disk were not carried over, because they are damaged or need other keys.", english.Count(merged.Skipped, "room"))
	}
	if merged.Newer == 0 {
		return nil
	}
	s.note("The newer events of %s were carried over from this disk, including cuts, withdrawals and changes of access.", english.Count(merged.Newer, "room"))
	if err := os.RemoveAll(staged); err != nil {
		return err
	}
	return os.Rename(next, staged)
}

func (s *Staged) mergeLog(ctx context.Context) (etcd.Merged, error) {
	file, err := os.Open(s.path(LogEntry))
	if err != nil {
		return etcd.Merged{}, err
	}
	defer file.Close()
	// The events of a restricted room are sealed with keys that change with the CA.
	ca := filepath.Join(join.Dir, config.AutoscaledCA)
	sameKeys := !Generated(s.path(DataPrefix)) || sameContent(s.path(DataPrefix, ca), filepath.Join(s.About.Data, ca))
	return etcd.Merge{
		Wanted:  func(id rotunda.RoomID) bool { return !strings.HasPrefix(string(id), "_") }, // only rooms
		Allowed: func(id rotunda.RoomID) bool { return sameKeys || !id.Fenced() }, Index: control.ArchiveStream,
	}.Dir(ctx, file, filepath.Join(s.About.Data, "log"))
}
