package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// restoreOpsMax and restoreBytes limit one transaction of a restore.
	restoreOpsMax = 64
	restoreBytes  = 1 << 20
	// restoredKey exists once a restore has completed. Like idKey, it is not part of backups.
	restoredKey = "/rotunda/restored"
)

var (
	// ErrNotEmpty means that the target log has a conflicting history for a room.
	ErrNotEmpty = errors.New("the log is not empty")
	// ErrNothingMissing means that the log lacks nothing that the backup could restore.
	ErrNothingMissing = errors.New("nothing was restored: the log already contains everything in the backup")
)

// Skipped lists the parts of a backup that Restore did not load.
type Skipped struct {
	// Replaced lists the automatic streams that nodes have started again. Neither they nor their tables were restored.
	Replaced []rotunda.RoomID
	// Newer counts, for each stream, the rows for which the log already had another value.
	Newer map[rotunda.RoomID]int
	// InUse counts the rows of existing streams that were ignored because the log may have deleted them on purpose.
	InUse int
}

// Restore loads a backup into an empty log and then verifies its streams. It validates the whole backup before writing
// anything.
//
// A node that still has a room in memory writes it back to the log on its own. Restore therefore keeps existing streams
// that contain the backup's entries or were created after the backup. Nodes do not write tables back, so Restore adds the
// missing rows of these streams too, unless the log is the backup's source or has completed a restore before.
//
// It returns ErrNothingMissing if it wrote nothing, and ErrNotEmpty if the log has a different history for a stream. An
// interrupted restore can be repeated.
//
// automatic lists the streams that nodes write at startup. The log's version of such a stream may have another history.
func (l *Log) Restore(ctx context.Context, r io.ReadSeeker, automatic ...rotunda.RoomID) (Skipped, error) {
	start, err := r.Seek(0, io.SeekCurrent)
	if err != nil {
		return Skipped{}, err
	}
	job := restore{log: l, automatic: automatic, heads: map[rotunda.RoomID]eventlog.Position{}, skipped: Skipped{Newer: map[rotunda.RoomID]int{}}}
	if err := readBackup(r, job.survey); err != nil {
		return Skipped{}, err
	}
	if err := job.plan(ctx); err != nil {
		return Skipped{}, err
	}
	// The heads are written last, because readers see a stream only once it has a head.
	for _, pass := range []func(context.Context, string, []byte) error{job.putContent, job.putHead} {
		if _, err := r.Seek(start, io.SeekStart); err != nil {
			return Skipped{}, err
		}
		if err := readBackup(r, func(key string, value []byte) error { return pass(ctx, key, value) }); err != nil {
			return Skipped{}, err
		}
		if err := job.flush(ctx); err != nil {
			return Skipped{}, err
		}
	}
	return job.skipped, job.finish(ctx)
}

// Restored reports whether the backup of another log has been restored into this one.
func (l *Log) Restored(ctx context.Context) (bool, error) {
	found, _, err := l.look(ctx, span{from: restoredKey})
	return err == nil && len(found[0]) > 0, err
}

// restore is one call of Restore.
type restore struct {
	log       *Log
	automatic []rotunda.RoomID

	source []byte // the value of sourceKey; nil in backups of older versions
	heads  map[rotunda.RoomID]eventlog.Position

	missing  map[rotunda.RoomID]bool // the streams that the log lacks
	existing int                     // the number of other streams, without the automatic ones
	addRows  bool                    // existing streams get their missing rows

	pending []pendingPut
	bytes   int // of pending
	written int
	skipped Skipped
}

// pendingPut is a write that is skipped if the key unless exists.
type pendingPut struct {
	key, unless string
	value       []byte
}

func (j *restore) survey(key string, value []byte) (err error) {
	switch {
	case key == sourceKey:
		j.source = value
	case strings.HasPrefix(key, headPrefix):
		j.heads[streamOf(key)], _, err = cutPosition(value)
	}
	return err
}

// plan compares the backup's streams with those of the log.
func (j *restore) plan(ctx context.Context) error {
	j.missing = map[rotunda.RoomID]bool{}
	for id := range j.heads {
		j.missing[id] = true
	}
	_, err := j.log.scan(ctx, headPrefix, func(page []*mvccpb.KeyValue) error {
		for _, kv := range page {
			if err := j.compare(ctx, streamOf(string(kv.Key))); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	found, _, err := j.log.look(ctx, span{from: idKey}, span{from: restoredKey})
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	lost := len(j.missing) > 0 // the only evidence if the backup does not name its source
	if j.source != nil {
		lost = len(found[0]) == 0 || !bytes.Equal(j.source, sourceOf(string(found[0][0].value)))
	}
	j.addRows = lost && len(found[1]) == 0
	return nil
}

// compare checks a stream that the log has against the backup.
func (j *restore) compare(ctx context.Context, id rotunda.RoomID) error {
	if !j.missing[id] {
		return nil // it was created after the backup
	}
	delete(j.missing, id)
	automatic := slices.Contains(j.automatic, id)
	if !automatic {
		j.existing++
	}
	switch _, _, err := j.log.Read(ctx, id, j.heads[id], 1); {
	case errors.Is(err, eventlog.ErrBroken) && automatic:
		j.skipped.Replaced = append(j.skipped.Replaced, id)
	case errors.Is(err, eventlog.ErrBroken):
		return fmt.Errorf("%w: it has a different history for %s", ErrNotEmpty, id)
	case err != nil && !errors.Is(err, eventlog.ErrPruned):
		return fmt.Errorf("restore: %w", err)
	}
	return nil
}

func isHead(key string) bool {
	return strings.HasPrefix(key, headPrefix) || strings.HasPrefix(key, summaryPrefix)
}

// putContent restores a key other than a head or a summary. If a node restores or creates a stream meanwhile, the node's
// version takes precedence.
func (j *restore) putContent(ctx context.Context, key string, value []byte) error {
	id, isRow := streamOf(key), strings.HasPrefix(key, rowPrefix)
	switch {
	case isHead(key), slices.Contains(j.skipped.Replaced, id):
	case j.missing[id] && (!isRow || slices.Contains(j.automatic, id)):
		return j.put(ctx, pendingPut{key, headKey(id), value})
	case !isRow:
	case j.missing[id] || j.addRows:
		return j.put(ctx, pendingPut{key, key, value})
	default:
		j.skipped.InUse++
	}
	return nil
}

func (j *restore) putHead(ctx context.Context, key string, value []byte) error {
	if !isHead(key) || !j.missing[streamOf(key)] {
		return nil
	}
	return j.put(ctx, pendingPut{key, key, value})
}

func (j *restore) put(ctx context.Context, p pendingPut) error {
	if len(j.pending) == restoreOpsMax || j.bytes+len(p.value) > restoreBytes {
		if err := j.flush(ctx); err != nil {
			return err
		}
	}
	j.pending, j.bytes = append(j.pending, p), j.bytes+len(p.value)
	return nil
}

// flush writes the pending keys in one transaction.
func (j *restore) flush(ctx context.Context) error {
	if len(j.pending) == 0 {
		return nil
	}
	ops := make([]clientv3.Op, len(j.pending))
	for i, p := range j.pending {
		free := clientv3.Compare(clientv3.CreateRevision(p.unless), "=", 0)
		ops[i] = clientv3.OpTxn([]clientv3.Cmp{free}, []clientv3.Op{clientv3.OpPut(p.key, string(p.value))}, []clientv3.Op{clientv3.OpGet(p.key)})
	}
	resp, err := j.log.client().Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return fmt.Errorf("restore: %w", appendError(err))
	}
	for i, p := range j.pending {
		result := resp.Responses[i].GetResponseTxn()
		if result.Succeeded {
			j.written++
			continue
		}
		kept := result.Responses[0].GetResponseRange().Kvs
		if strings.HasPrefix(p.key, rowPrefix) && (len(kept) == 0 || !bytes.Equal(kept[0].Value, p.value)) {
			j.skipped.Newer[streamOf(p.key)]++
		}
	}
	j.pending, j.bytes = nil, 0
	return nil
}

// finish marks the log as restored and verifies the backup's streams in it.
func (j *restore) finish(ctx context.Context) error {
	if j.addRows {
		if _, err := j.log.client().Put(ctx, restoredKey, ""); err != nil {
			return fmt.Errorf("restore: %w", appendError(err))
		}
	}
	if j.existing > 0 && j.written == 0 {
		return ErrNothingMissing
	}
	for _, id := range slices.Sorted(maps.Keys(j.heads)) {
		report, err := eventlog.Verify(ctx, j.log, id)
		if err = errors.Join(err, report.Err); err != nil {
			return err
		}
	}
	return nil
}
