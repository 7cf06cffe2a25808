package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// restoreOpsMax and restoreBytes limit one transaction of a restore.
	restoreOpsMax = 64
	restoreBytes  = 1 << 20
	// lineageKey holds the log's eventlog.Lineage as JSON once a restore has completed. Like idKey, it is outside the prefix.
	lineageKey = "/rotunda/restored"
	// restoreLock is the prefix of the mutex of restores, which a node that has died holds for another restoreLockTTL seconds.
	restoreLock, restoreLockTTL = "/rotunda/restoring", 10
)

// ErrNotEmpty means that the target log has a conflicting history for a stream.
var ErrNotEmpty = errors.New("the log is not empty")

// Restored is the outcome of a restore.
type Restored struct {
	Written int              // the number of keys that were written or deleted
	Forked  []rotunda.RoomID // the streams for which the log has another history; neither they nor their tables were restored
}

// Restore merges an image from this package into the log, which may be in use, and verifies the streams that it has written. A node's
// concurrent write wins. An interrupted restore can be repeated. Restores run one at a time, because an older copy could otherwise
// win against a newer one.
//
// It writes nothing and returns ErrNotEmpty if an unrelated log has a different history for a stream, unless that is among the automatic
// streams, which nodes write at startup. The error wraps eventlog.ErrBroken if everything was restored but the image has a damaged stream.
func (l *Log) Restore(ctx context.Context, from *eventlog.Image, automatic ...rotunda.RoomID) (done Restored, err error) {
	lock, err := concurrency.NewSession(l.client(), concurrency.WithContext(ctx), concurrency.WithTTL(restoreLockTTL))
	if err == nil {
		defer lock.Close()
		err = concurrency.NewMutex(lock, restoreLock).Lock(ctx)
	}
	if err != nil {
		return done, fmt.Errorf("restore: %w", appendError(err))
	}
	live, err := l.liveImage(ctx)
	if err != nil {
		return done, fmt.Errorf("restore: %w", err)
	}
	source := *from
	source.Forked = nil
	merged := eventlog.Merge(ctx, &source, live)
	if ctx.Err() != nil {
		return done, ctx.Err()
	}
	for _, id := range merged.Forked {
		if !slices.Contains(automatic, id) && !from.Seen.Related(live.Seen) {
			return done, fmt.Errorf("%w: it has a different history for %s; use `rotunda restore` on a stopped node", ErrNotEmpty, id)
		}
	}
	job, changes := restore{log: l}, live.ChangesTo(merged)
	// Readers see a stream only once it has a head, and the keys of its old history are needed until then.
	for _, pass := range []func(context.Context, eventlog.Change){job.putRows, job.putContent, job.putHead, job.deleteReplaced} {
		for _, c := range changes {
			pass(ctx, c)
		}
		job.flush(ctx)
	}
	next := live.After(merged, job.revisions)
	if job.err == nil && (job.written > 0 || !live.Seen.Covers(next.Seen)) {
		text, _ := json.Marshal(next) // numbers and strings always encode
		_, job.err = l.client().Put(ctx, lineageKey, string(text))
	}
	if done = (Restored{job.written, merged.Forked}); job.err != nil {
		return done, fmt.Errorf("restore: %w", appendError(job.err))
	}
	for _, c := range changes {
		if c.Moves() && err == nil {
			report, failure := eventlog.Verify(ctx, l, c.ID)
			err = errors.Join(failure, report.Err)
		}
	}
	return done, errors.Join(err, ctx.Err())
}

func (l *Log) liveImage(ctx context.Context) (*eventlog.Image, error) {
	if err := l.ensureID(ctx); err != nil {
		return nil, appendError(err)
	}
	o, err := l.origin(ctx)
	if err != nil {
		return nil, err
	}
	var keys folder
	o.Revision, err = l.scan(ctx, prefix, func(page []*mvccpb.KeyValue) error {
		for _, kv := range page {
			keys = append(keys, row{string(kv.Key), kv.Value, kv.ModRevision})
		}
		return nil
	})
	live := o.image(keys)
	live.Live = true
	return live, err
}

// restore writes the changes of one call of Restore. After an error, it writes nothing more.
type restore struct {
	log       *Log
	pending   []clientv3.Op
	bytes     int // of pending
	written   int
	revisions eventlog.Restored
	err       error
}

func unchanged(key string, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(key), "=", revision)
}

func keysOf(s eventlog.Stream) folder {
	if s.History == nil {
		return nil
	}
	return s.History.Reader.(reader).source.(folder)
}

func (j *restore) putRows(ctx context.Context, c eventlog.Change) {
	for _, name := range c.Rows {
		key := tablePrefix(c.ID) + name
		op := clientv3.OpDelete(key)
		if row, ok := c.To.Rows[name]; ok {
			op = clientv3.OpPut(key, string(row.Data))
		}
		j.add(ctx, unchanged(key, c.From.Rows[name].Version.Revision), op)
	}
}

// headKeys returns the keys of a stream that must change together.
func headKeys(id rotunda.RoomID) []string { return []string{baseKey(id), headKey(id), summaryKey(id)} }

func (j *restore) putContent(ctx context.Context, c eventlog.Change) {
	if !c.Moves() {
		return
	}
	old, heads := keysOf(c.From), headKeys(c.ID)
	same := unchanged(headKey(c.ID), old.get(headKey(c.ID)).changed)
	for _, r := range keysOf(c.To) {
		if !slices.Contains(heads, r.key) && !bytes.Equal(old.get(r.key).value, r.value) {
			j.add(ctx, same, clientv3.OpPut(r.key, string(r.value)))
		}
	}
}

func (j *restore) putHead(ctx context.Context, c eventlog.Change) {
	if !c.Moves() {
		return
	}
	var ops []clientv3.Op
	for _, key := range headKeys(c.ID) {
		if r := keysOf(c.To).get(key); r.key != "" {
			ops = append(ops, clientv3.OpPut(key, string(r.value)))
		} else {
			ops = append(ops, clientv3.OpDelete(key))
		}
	}
	j.add(ctx, unchanged(headKey(c.ID), keysOf(c.From).get(headKey(c.ID)).changed), ops...)
}

// deleteReplaced deletes the entries, segments and snapshots that the newer history has compacted, which may hold erased data.
func (j *restore) deleteReplaced(ctx context.Context, c eventlog.Change) {
	if !c.Moves() {
		return
	}
	next := keysOf(c.To)
	moved := clientv3.Compare(clientv3.Value(headKey(c.ID)), "=", string(next.get(headKey(c.ID)).value))
	for _, r := range keysOf(c.From) {
		if next.get(r.key).key == "" && !slices.Contains(headKeys(c.ID), r.key) {
			j.add(ctx, moved, clientv3.OpDelete(r.key))
		}
	}
}

// add queues operations that apply together if a condition holds.
func (j *restore) add(ctx context.Context, condition clientv3.Cmp, ops ...clientv3.Op) {
	size := 0
	for _, op := range ops {
		size += len(op.KeyBytes()) + len(op.ValueBytes())
	}
	if len(j.pending) == restoreOpsMax || j.bytes+size > restoreBytes {
		j.flush(ctx)
	}
	j.pending, j.bytes = append(j.pending, clientv3.OpTxn([]clientv3.Cmp{condition}, ops, nil)), j.bytes+size
}

// flush writes the pending operations in one transaction.
func (j *restore) flush(ctx context.Context) {
	ops := j.pending
	if j.pending, j.bytes = nil, 0; len(ops) == 0 || j.err != nil {
		return
	}
	resp, err := j.log.client().Txn(ctx).Then(ops...).Commit()
	if j.err = err; err != nil {
		return
	}
	before := j.written
	for _, r := range resp.Responses {
		if r.GetResponseTxn().Succeeded {
			j.written++
		}
	}
	if j.written > before {
		j.revisions.Add(resp.Header.Revision)
	}
}
