package audit

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
)

const (
	// recordTimeout is how long Record waits for the control log before it saves the entry on disk instead.
	recordTimeout = time.Second
	// writeTimeout limits a background write or repair.
	writeTimeout = 5 * time.Second
	// attemptsMax limits the retries of a write that conflicts with other nodes.
	attemptsMax = 16
	// compactEvery is the number of entries between compactions of the stream.
	compactEvery = 500
	// pendingMax limits the entries that wait for the control log. It leaves room for a full history, which becomes
	// pending again after a restore.
	pendingMax = 2 * EntriesMax
)

// ErrFull means that too many entries are waiting for the control log.
var ErrFull = errors.New("too many audit entries are waiting for the control log")

// Config configures a Log. Log and Node are required.
type Config struct {
	Log  eventlog.Log
	Node rotunda.NodeID
	// Available reports whether the control log accepts writes. If it is nil, every write is attempted.
	Available func() bool
	// PeersCompatible reports whether all nodes can read finalized streams. If it is nil, they can.
	PeersCompatible func() bool
	Outage          *outbox.Config   // nil: pending entries are kept only in memory
	Disk            *atomicfile.Disk // holds Outage.Dir; nil: the real file system
	Now             func() time.Time // nil: time.Now
	Logger          *slog.Logger     // nil: discards
}

// Log is this node's copy of the audit stream. Create one with New and start it with Run.
type Log struct {
	cfg     Config
	outbox  *outbox.Outbox
	writing chan struct{}    // semaphore for writes and for resetting the replica; never closed
	replica eventlog.Replica // builds history; uses mu as its lock

	mu      sync.Mutex // guards the rest
	history history
	pending map[string]pendingEntry // by ID
}

// pendingEntry is an entry that is not in the control log yet.
type pendingEntry struct {
	Entry
	own bool // this node saved it and appends it first
}

// New returns a Log with the entries that this node saved and did not append before it stopped.
func New(cfg Config) *Log {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l := &Log{cfg: cfg, writing: make(chan struct{}, 1), pending: map[string]pendingEntry{}}
	l.replica = eventlog.Replica{
		Log: cfg.Log, Stream: Stream, Summary: []byte("{}"), Every: compactEvery, Keep: func(eventlog.Entry) bool { return false },
		Lock: &l.mu, RLock: &l.mu, Tail: eventlog.Tail{Stream: Stream},
		Report: func(what string, err error) { cfg.Logger.Warn("audit log: "+what, "error", err) },
		Apply: func(record eventlog.Entry) {
			if e, err := decodeEntry(record.Data); err == nil { // skip records of a newer version
				l.history.add(e)
				delete(l.pending, e.ID)
			}
		},
		Encode: l.history.encode,
		Load: func(data []byte) error {
			h, err := decodeHistory(data)
			if err == nil {
				l.history = h
			}
			return err
		},
	}
	l.outbox = outbox.New(cfg.Outage, cmp.Or(cfg.Disk, new(atomicfile.Disk)), cfg.Logger)
	l.outbox.Restore(func(name string, data []byte) (outbox.Seal, error) {
		e, err := decodeEntry(data)
		if err != nil {
			return nil, err
		}
		if e.ID != name {
			return nil, fmt.Errorf("the file contains entry %s", e.ID)
		}
		return l.sealer(data), l.hold(e, true)
	})
	return l
}

// Run follows the stream and appends pending entries until ctx ends. It may be called once.
func (l *Log) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		l.replica.Run(gctx, func() {}, func(error) bool { return l.recoverStream(gctx) })
		return nil
	})
	g.Go(func() error { return l.outbox.Run(gctx, outbox.Log{Pending: l.isPending, Compare: l.flush}) })
	return g.Wait()
}

// Record adds an entry and sets its ID, time and node. It continues even if ctx is canceled, because the action has
// already happened. An error means that the entry may be lost.
func (l *Log) Record(ctx context.Context, e Entry) error {
	e.ID, e.At, e.Node = rand.Text()[:16], l.cfg.Now().UTC().Truncate(time.Microsecond), l.cfg.Node
	e = e.bounded()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	if l.available() && l.append(ctx, []Entry{e}) == nil {
		return nil
	}
	if err := l.hold(e, true); err != nil || l.cfg.Outage == nil {
		return err
	}
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return l.outbox.Put(e.ID, data, l.sealer(data))
}

// Receive accepts a pending entry that another node has broadcast. It does not block.
func (l *Log) Receive(sealed []byte) error {
	node, data, err := l.cfg.Outage.Open(sealed)
	if err != nil {
		return err
	}
	e, err := decodeEntry(data)
	if err != nil {
		return err
	}
	if e.Node != node {
		return fmt.Errorf("audit entry of %s was signed by %s", e.Node, node)
	}
	return l.hold(e, false)
}

// Entries returns all entries, including pending ones, newest first.
func (l *Log) Entries() []Entry {
	l.mu.Lock()
	all := slices.Clone(l.history.entries)
	for _, p := range l.pending {
		if !l.history.covers(p.Entry) {
			p.Pending = true
			all = append(all, p.Entry)
		}
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b Entry) int { return compare(b, a) })
	return all
}

// Repair repairs the stream in the control log from this node's copy. See [eventlog.Tail.Repair].
func (l *Log) Repair(ctx context.Context) ([]string, error) { return l.replica.Repair(ctx) }

func (l *Log) available() bool { return l.cfg.Available == nil || l.cfg.Available() }

func (l *Log) sealer(data []byte) outbox.Seal {
	return func() ([]byte, error) { return l.cfg.Outage.Seal(data) }
}

// hold keeps e until it is in the control log.
func (l *Log) hold(e Entry, own bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, held := l.pending[e.ID]; held || l.history.covers(e) {
		return nil
	}
	if len(l.pending) >= pendingMax {
		return ErrFull
	}
	l.pending[e.ID] = pendingEntry{e, own}
	l.outbox.Wake()
	return nil
}

func (l *Log) isPending(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, held := l.pending[id]
	return held
}

// flush appends this node's pending entries and, if late is true, those of other nodes, which may have died.
func (l *Log) flush(ctx context.Context, late bool) (available, more bool) {
	var due []Entry
	l.mu.Lock()
	maps.DeleteFunc(l.pending, func(_ string, p pendingEntry) bool { return l.history.covers(p.Entry) }) // it arrived in a snapshot
	for _, p := range l.pending {
		if p.own || late {
			due = append(due, p.Entry)
		}
	}
	more = len(l.pending) > 0
	l.mu.Unlock()
	if !l.available() {
		return false, more
	}
	slices.SortFunc(due, compare)
	for batch := range slices.Chunk(due, eventlog.BatchMax) {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		err := l.append(ctx, batch)
		cancel()
		if err != nil {
			return false, more
		}
	}
	return true, more
}

// lock acquires the write semaphore. If it succeeds, the caller must call unlock.
func (l *Log) lock(ctx context.Context) (unlock func(), err error) {
	select {
	case l.writing <- struct{}{}:
		return func() { <-l.writing }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// append writes those of the entries that the stream does not have yet.
func (l *Log) append(ctx context.Context, entries []Entry) error {
	unlock, err := l.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	for range attemptsMax {
		batch, err := l.batch(entries)
		if err != nil || len(batch.Records) == 0 {
			return err
		}
		switch err := eventlog.Commit(ctx, l.cfg.Log, Stream, batch); {
		case err == nil:
			written, _ := batch.Entries(Stream)
			for _, e := range written {
				if err := l.replica.Take(e); err != nil {
					return err
				}
			}
			l.replica.Compact(ctx, l.compact)
			return nil
		case !errors.Is(err, eventlog.ErrConflict):
			return err
		}
		if err := l.replica.CatchUp(ctx); err != nil {
			return err
		}
	}
	return eventlog.ErrConflict
}

func (l *Log) batch(entries []Entry) (eventlog.Batch, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch := eventlog.Batch{After: l.replica.Tail.At, Summary: l.replica.Summary}
	for _, e := range entries {
		if l.history.covers(e) {
			continue
		}
		data, err := json.Marshal(e)
		if err != nil {
			return batch, err
		}
		batch.Records = append(batch.Records, eventlog.Record{ID: e.ID, Data: data})
	}
	return batch, nil
}

// compact drops the records before a snapshot. While a node is too old to read that format, their hashes remain.
func (l *Log) compact(ctx context.Context, at eventlog.Position) error {
	if l.cfg.PeersCompatible == nil || l.cfg.PeersCompatible() {
		return l.cfg.Log.Finalize(ctx, Stream, at, l.replica.Keep)
	}
	return l.cfg.Log.Prune(ctx, Stream, l.replica.Keep)
}

// recoverStream handles a stream that does not continue this node's copy, as after a restore. If the copy cannot be put
// back as it is, the stream is read again and the entries that it lacks are appended to it.
func (l *Log) recoverStream(ctx context.Context) (recovered bool) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	unlock, err := l.lock(ctx)
	if err != nil {
		return false
	}
	defer unlock()
	if _, err := l.Repair(ctx); !errors.Is(err, eventlog.ErrBroken) && !errors.Is(l.replica.CatchUp(ctx), eventlog.ErrBroken) {
		return err == nil
	}
	l.cfg.Logger.Warn("the audit log has diverged from this node's copy; merging the two")
	l.mu.Lock()
	defer l.mu.Unlock()
	recovered = l.replica.Tail.At.Seq > 0 // otherwise the stream itself is damaged, and reading it again at once would spin
	for _, e := range l.history.entries {
		if len(l.pending) < pendingMax {
			l.pending[e.ID] = pendingEntry{Entry: e}
		}
	}
	l.history, l.replica.Tail, l.replica.SnapshotSeq = history{}, eventlog.Tail{Stream: Stream}, 0
	l.outbox.Wake()
	return recovered
}
