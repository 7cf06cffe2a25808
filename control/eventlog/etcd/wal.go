package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
)

// etcd starts a new file of its write-ahead log (WAL) only when the current one is full, and releases the old one only at its next snapshot.
// On a quiet server, that takes years. It has no call that starts a file, so replaceWAL proposes entries that change nothing.
const (
	// fillerKey never exists. fillerSize is the size of an entry that fills the WAL; etcd keeps the last 5,000 entries in memory.
	fillerKey, fillerSize = "/rotunda/filler", 4 << 10
	// fillersAtOnce limits the delay of an append that follows the fillers.
	fillersAtOnce = 128
	// snapshotEvery is the number of entries between etcd's snapshots.
	snapshotEvery = 5000
	// fillersMax is twice the number of entries that fill a WAL file and then cause a snapshot.
	fillersMax = 2 * (walSegmentSize/fillerSize + snapshotEvery)
	// purgeEvery is how often the monitor deletes the WAL files that etcd has released.
	purgeEvery = 30 * time.Second
)

// replaceWAL returns when all of this member's current WAL files have been deleted.
func (s *session) replaceWAL(ctx context.Context) error {
	files, err := s.purgeWAL()
	if err != nil || len(files) == 0 {
		return err
	}
	last := files[len(files)-1]
	for sent := 0; sent < fillersMax; sent += fillersAtOnce {
		key := fillerKey
		if files[len(files)-1] == last {
			key += strings.Repeat("-", fillerSize)
		}
		var g errgroup.Group
		for range fillersAtOnce {
			g.Go(func() error {
				_, err := s.client.Delete(ctx, key)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
		if files, err = s.purgeWAL(); err != nil || !slices.Contains(files, last) {
			return err
		}
	}
	return errors.New("etcd has not released it")
}

// purgeWAL deletes the WAL files that etcd has released, and the copies from its repairs. It returns the other files, the oldest first.
// It replaces etcd's own purge, which keeps five files and stops the server if one disappears.
func (s *session) purgeWAL() (inUse []string, err error) {
	s.purging.Lock()
	defer s.purging.Unlock()
	dir := s.server.Server.Cfg.WALDir()
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); filepath.Ext(path) {
		case ".broken":
			err = errors.Join(err, os.Remove(path))
		case ".wal":
			inUse = append(inUse, path)
		}
	}
	for err == nil && len(inUse) > 1 && released(inUse[0], inUse[1]) {
		err, inUse = os.Remove(inUse[0]), inUse[1:]
	}
	return inUse, err
}

// released reports whether etcd can start without a WAL file, given the next one. etcd unlocks a file after it has synced a later snapshot,
// but also when it stops, so the snapshot is checked too.
func released(path, next string) bool {
	lock, err := fileutil.TryLockFile(path, os.O_WRONLY, fileutil.PrivateFileMode)
	if err != nil {
		return false
	}
	defer lock.Close()
	var sequence, first uint64
	if _, err := fmt.Sscanf(filepath.Base(next), "%016x-%016x.wal", &sequence, &first); err != nil {
		return false
	}
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), filepath.Dir(path))
	return err == nil && len(snapshots) > 0 && snapshots[len(snapshots)-1].GetIndex() >= first
}
