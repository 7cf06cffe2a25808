package eventlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rotunda"
)

const (
	// retryWait is how long a replica waits after the log has failed to respond.
	retryWait = 100 * time.Millisecond
	// divergedWait is how long a replica waits before it reads a diverged stream again.
	divergedWait = 5 * time.Second
)

// Replica maintains a node's copy of a stream that does not belong to a room, such as the webhook stream. The caller
// owns the state built from the entries. One lock guards both that state and the replica's position.
type Replica struct {
	Log     Log
	Stream  rotunda.RoomID
	Summary []byte
	Every   uint64              // number of entries between compactions
	Keep    func(Entry) bool    // selects the entries that survive compaction
	Report  func(string, error) // reports non-fatal errors

	Lock   sync.Locker            // held during Apply and Load; also guards Tail and the snapshot position
	RLock  sync.Locker            // the read side of Lock, held during Replica.Encode
	Apply  func(Entry)            // applies the next entry to the state
	Load   func([]byte) error     // replaces the state with a snapshot; changes nothing on error
	Encode func() ([]byte, error) // encodes the state as snapshot data

	Tail        Tail
	SnapshotSeq uint64 // sequence number of the latest known snapshot
}

// At returns the replica's position.
func (r *Replica) At() Position {
	r.RLock.Lock()
	defer r.RLock.Unlock()
	return r.Tail.At
}

// Take applies the next entry. It skips entries that were already applied.
func (r *Replica) Take(e Entry) error {
	r.Lock.Lock()
	defer r.Lock.Unlock()
	if e.Seq <= r.Tail.At.Seq {
		return nil
	}
	if err := r.Tail.Take(e); err != nil {
		return err
	}
	r.Apply(e)
	return nil
}

// Run follows the stream until ctx ends. It calls caughtUp each time the replica has read to the end of the stream after
// a start or an error. It calls diverged if the stream does not continue the replica, for example after a restore. If
// diverged reports that it has recovered, Run continues at once; otherwise it waits first.
func (r *Replica) Run(ctx context.Context, caughtUp func(), diverged func(error) (recovered bool)) {
	for ctx.Err() == nil {
		err := r.CatchUp(ctx)
		if err == nil {
			caughtUp()
			err = Follow(ctx, r.Log, r.Stream, r.At(), r.Take)
		}
		wait := retryWait
		if errors.Is(err, ErrBroken) {
			if diverged(err) {
				continue
			}
			wait = divergedWait
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// CatchUp reads and applies the entries that the replica is missing.
func (r *Replica) CatchUp(ctx context.Context) error {
	for loaded := 0; ; loaded++ {
		err := ReadToEnd(ctx, r.Log, r.Stream, r.At, r.Take)
		if !errors.Is(err, ErrPruned) || loaded == SnapshotsMax {
			return err
		}
		if err := r.load(ctx); err != nil {
			return err
		}
	}
}

// ReadToEnd passes a stream's entries to take, in order, until it reaches the end. at returns the reader's position, which
// take must advance.
func ReadToEnd(ctx context.Context, log Log, stream rotunda.RoomID, at func() Position, take func(Entry) error) error {
	for {
		entries, end, err := log.Read(ctx, stream, at(), ReadMax)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := take(e); err != nil {
				return err
			}
		}
		if len(entries) == 0 || entries[len(entries)-1].Seq >= end.Seq {
			return nil
		}
	}
}

// load restores the latest valid snapshot.
func (r *Replica) load(ctx context.Context) error {
	snapshots, err := r.Log.Snapshots(ctx, r.Stream)
	if err != nil {
		return err
	}
	r.Lock.Lock()
	defer r.Lock.Unlock()
	for _, s := range snapshots {
		if s.At.Seq <= r.Tail.At.Seq {
			return nil // another goroutine has already caught up
		}
		err := fmt.Errorf("checksum mismatch: %w", ErrBroken)
		if s.Valid(r.Stream) {
			err = r.Load(s.Data)
		}
		if err == nil {
			r.Tail, r.SnapshotSeq = Tail{Stream: r.Stream, At: s.At}, s.At.Seq
			return nil
		}
		r.Report("a snapshot cannot be used", err)
	}
	return fmt.Errorf("stream %s is compacted after %v and has no usable snapshot: %w", r.Stream, r.Tail.At, ErrBroken)
}

// Snapshot returns a snapshot of the current state.
func (r *Replica) Snapshot() (Snapshot, error) {
	r.RLock.Lock()
	defer r.RLock.Unlock()
	data, err := r.Encode()
	return NewSnapshot(r.Stream, r.Tail.At, data), err
}

// Compact saves a snapshot if the last one is at least r.Every entries old, and then calls shrink to compact the entries
// before it. Failures are passed to Report, and the next call retries.
func (r *Replica) Compact(ctx context.Context, shrink func(ctx context.Context, at Position) error) {
	r.RLock.Lock()
	due := r.Tail.At.Seq >= r.SnapshotSeq+r.Every
	r.RLock.Unlock()
	if !due {
		return
	}
	made, err := r.Snapshot()
	if err == nil {
		err = r.Log.PutSnapshot(ctx, r.Stream, made)
	}
	if err == nil {
		err = shrink(ctx, made.At)
	}
	if errors.Is(err, ErrConflict) { // another node has written meanwhile
		return
	}
	if err != nil {
		r.Report("failed to compact the stream", err)
		return
	}
	r.Lock.Lock()
	defer r.Lock.Unlock()
	r.SnapshotSeq = max(r.SnapshotSeq, made.At.Seq)
}

// Repair compares the stream in the log with this replica and repairs what it can. See Tail.Repair.
func (r *Replica) Repair(ctx context.Context) ([]string, error) {
	r.RLock.Lock()
	tail := r.Tail
	r.RLock.Unlock()
	return tail.Repair(ctx, r.Log, Upkeep{Keep: r.Keep, Summary: r.Summary, Snapshot: r.Snapshot})
}
