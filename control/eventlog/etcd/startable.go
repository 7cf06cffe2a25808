package etcd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.uber.org/zap"
)

// errDiffers is etcd's error text when InitialCorruptCheck finds that this member's data differs from its peers' at the
// same revision. etcd has no typed error for it.
const errDiffers = "found data inconsistency with peers"

// refusals are the errors with which etcd refuses a data folder.
var refusals = []error{
	ErrDamaged, walpb.ErrCRCMismatch, wal.ErrMetadataConflict, wal.ErrFileNotFound, wal.ErrSnapshotMismatch,
	wal.ErrSnapshotNotFound, wal.ErrSliceOutOfRange, wal.ErrDecoderNotFound, io.ErrUnexpectedEOF,
}

// advise adds recovery instructions to err if it means that this member's data is corrupt.
func (c Config) advise(err error) error {
	damaged := strings.Contains(err.Error(), errDiffers) || slices.ContainsFunc(refusals, func(d error) bool { return errors.Is(err, d) })
	switch {
	case !damaged:
		return err
	case len(c.Peers) > 1:
		return fmt.Errorf("%w: this node's copy of the log in %s is damaged; the other control nodes are unaffected: empty the directory, and this node will replicate the log from them (docs/runbooks/RotundaLogDamaged.md)",
			err, c.DataDir)
	}
	if !errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return fmt.Errorf("the only copy of the log, in %s, is damaged (%w): check the disk, and restore a backup with `rotunda restore` "+
		"(docs/operate/upgrade-and-backup.md#restore)", c.DataDir, err)
}

// checkWAL returns an error if the store of a sole member has applied entries that its write-ahead log lacks, as in a copy of a running node's
// files. etcd would skip that many new entries, and so never become ready.
func checkWAL(dataDir string) error {
	defer func() { _ = recover() }()                                  // etcd reports a record that cannot be decoded
	applied, _ := storeNumber(storePath(dataDir), "consistent_index") // checkStore has reported any damage
	if applied == 0 {
		return nil
	}
	dir := filepath.Join(dataDir, "etcd", "member", "wal")
	if !wal.Exist(dir) {
		return fmt.Errorf("%w: the write-ahead log is missing", ErrDamaged)
	}
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	if err != nil {
		return nil // etcd repairs or reports it
	} else if len(snapshots) == 0 {
		return fmt.Errorf("%w: the write-ahead log is empty", ErrDamaged)
	}
	from := snapshots[len(snapshots)-1]
	w, err := wal.OpenForRead(zap.NewNop(), dir, from)
	if err != nil {
		return nil
	}
	defer w.Close()
	_, _, entries, err := w.ReadAll()
	if last := from.GetIndex() + uint64(len(entries)); err == nil && last < applied {
		return fmt.Errorf("%w: the store is at entry %d, but the write-ahead log ends at %d, as in a copy of a running node's files", ErrDamaged, applied, last)
	}
	return nil
}

// describePanic describes a panic of etcd or bbolt for an operator. The text of a runtime error would suggest a bug in the node.
func describePanic(p any) any {
	if _, ok := p.(runtime.Error); ok {
		return "its files are truncated or inconsistent"
	}
	return p
}

// openMax is how long to wait for another process to unlock the store file.
const openMax = time.Second

// checkStore walks the whole store file before etcd opens it. On a corrupt file etcd would hang, or panic in one of its
// own goroutines and crash the process. Values are not validated here; the hashes cover them.
func checkStore(file string) (err error) {
	if info, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err == nil && info.Size() == 0 {
		return fmt.Errorf("%w: %s is empty", ErrDamaged, file)
	}
	done := make(chan struct{})
	go func() { // a separate goroutine contains faults in the memory-mapped file
		defer close(done)
		debug.SetPanicOnFault(true)
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("%w: %s: %v", ErrDamaged, file, describePanic(p))
			}
		}()
		if err = openStore(file, false, walkStore); err == nil {
			// Key order and the freelist remain to be checked. bbolt does that in its own goroutine.
			err = openStore(file, true, func(*bolt.Tx) error { return nil })
		}
	}()
	<-done
	return err
}

func openStore(file string, freelist bool, look func(*bolt.Tx) error) error {
	db, err := bolt.Open(file, 0o600, &bolt.Options{ReadOnly: true, PreLoadFreelist: freelist, Timeout: openMax})
	if errors.Is(err, fs.ErrPermission) { // a backup would not help
		return err
	} else if err != nil {
		return fmt.Errorf("%w: %s: %v", ErrDamaged, file, err)
	}
	defer db.Close()
	if err := db.View(look); err != nil {
		return fmt.Errorf("%w: %s: %v", ErrDamaged, file, err)
	}
	return nil
}

// walkStore reads the first and last byte of every key and value.
func walkStore(tx *bolt.Tx) error {
	var sum byte // keeps the compiler from removing the reads
	err := tx.ForEach(func(_ []byte, b *bolt.Bucket) error {
		return b.ForEach(func(k, v []byte) error {
			for _, part := range [][]byte{k, v} {
				if len(part) > 0 {
					sum ^= part[0] ^ part[len(part)-1]
				}
			}
			return nil
		})
	})
	touched.Store(uint32(sum))
	return err
}

var touched atomic.Uint32
