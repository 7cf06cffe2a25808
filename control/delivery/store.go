// Package delivery holds what the senders of webhooks and push notifications share: the replicated stream in which
// nodes claim work and save their cursors, the test for a dead sender, and an HTTP client for untrusted URLs.
//
// Invariant: a write is decided on the state that directly precedes it in the stream, so at most one node wins a claim.
//
// Everything is safe for concurrent use.
package delivery

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

const (
	// CheckpointEvery is the interval between a sender's checkpoints while it makes progress.
	CheckpointEvery = time.Second
	// Heartbeat is the interval between checkpoints while there is no progress.
	Heartbeat = time.Minute
	// WriteTimeout is the timeout of Store.Write.
	WriteTimeout = 2 * time.Second
	// attemptsMax is the maximum number of attempts for a write that conflicts with other nodes.
	attemptsMax = 16
	// CompactEvery is the number of entries between compactions of the stream.
	CompactEvery = 500
	stateMax     = 32 << 20 // maximum size of the decompressed state, in bytes
)

// ErrUnavailable means that the control log cannot be reached.
var ErrUnavailable = errors.New("the control log is not available")

// ErrUnknownOutcome means that the control log did not respond, so the write may or may not have been applied.
var ErrUnknownOutcome = errors.New("the change may or may not have been saved")

// StoreConfig describes a stream with JSON entries of type E that build a state of type S.
type StoreConfig[S, E any] struct {
	Log    eventlog.Log
	Stream rotunda.RoomID
	New    func() *S           // returns the state before the first entry
	Apply  func(*S, E)         // applies the next entry
	Valid  func(*S) bool       // reports whether a decoded snapshot is usable
	Stamp  func(*E, time.Time) // sets the time of a new entry

	Now             func() time.Time
	PeersCompatible func() bool // reports whether all nodes can read this version's compacted logs; nil means true
	Report          func(error) // logs errors that the next write or read recovers from
}

// Store is this node's replica of a stream.
type Store[S, E any] struct {
	cfg     StoreConfig[S, E]
	ready   chan struct{}    // closed after the initial read of the stream
	writing chan struct{}    // semaphore that allows one write at a time; never closed
	replica eventlog.Replica // builds state from the stream; uses mu as its lock

	mu      sync.Mutex // guards the rest
	state   *S
	loaded  bool
	changed chan struct{} // closed and replaced on every change
}

// NewStore returns a Store. It is usable once Run has read the stream.
func NewStore[S, E any](cfg StoreConfig[S, E]) *Store[S, E] {
	s := &Store[S, E]{cfg: cfg, ready: make(chan struct{}), writing: make(chan struct{}, 1), state: cfg.New(), changed: make(chan struct{})}
	s.replica = eventlog.Replica{
		Log: cfg.Log, Stream: cfg.Stream, Summary: []byte("{}"), Every: CompactEvery, Keep: func(eventlog.Entry) bool { return false },
		Lock: &s.mu, RLock: &s.mu, Tail: eventlog.Tail{Stream: cfg.Stream},
		Report: func(what string, err error) { cfg.Report(fmt.Errorf("%s: %w", what, err)) },
		Apply: func(e eventlog.Entry) {
			var f E
			if json.Unmarshal(e.Data, &f) == nil { // skip entries from a newer version
				cfg.Apply(s.state, f)
			}
			s.notify()
		},
		Encode: s.encode,
		Load:   s.load,
	}
	return s
}

// Ready returns a channel that is closed after the initial read of the stream.
func (s *Store[S, E]) Ready() <-chan struct{} { return s.ready }

// Empty reports whether the replica has no entries.
func (s *Store[S, E]) Empty() bool { return s.replica.At().Seq == 0 }

// Repair compares the stream in the log with the replica and repairs what it can.
func (s *Store[S, E]) Repair(ctx context.Context) ([]string, error) { return s.replica.Repair(ctx) }

// Run follows the stream until ctx ends.
func (s *Store[S, E]) Run(ctx context.Context) {
	s.replica.Run(ctx, sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.loaded = true
		close(s.ready)
	}), func(err error) bool { // the log was restored from a backup or needs an operator's attention
		s.cfg.Report(err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.state, s.replica.Tail, s.replica.SnapshotSeq = s.cfg.New(), eventlog.Tail{Stream: s.cfg.Stream}, 0
		return false
	})
}

// notify wakes the goroutines waiting for a change. The caller holds s.mu.
func (s *Store[S, E]) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// View calls fn with the state while holding a lock; fn must not retain it. The returned channel is closed on the next
// change.
func (s *Store[S, E]) View(fn func(*S)) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(s.state)
	return s.changed
}

// Write calls decide with this node's latest state and appends the entry that it returns. On a conflict with another
// node, Write catches up and calls decide again. It returns decide's error, ErrUnavailable or ErrUnknownOutcome.
func (s *Store[S, E]) Write(ctx context.Context, decide func(*S, time.Time) (E, error)) error {
	ctx, cancel := context.WithTimeout(ctx, WriteTimeout)
	defer cancel()
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return ErrUnavailable
	}
	for range attemptsMax {
		s.mu.Lock()
		at, loaded := s.replica.Tail.At, s.loaded
		f, err := decide(s.state, s.cfg.Now())
		s.mu.Unlock()
		if !loaded {
			return ErrUnavailable
		}
		if err != nil {
			return err
		}
		s.cfg.Stamp(&f, s.cfg.Now().UTC().Truncate(time.Millisecond))
		data, err := json.Marshal(f)
		if err != nil {
			return fmt.Errorf("encode log entry: %v", err)
		}
		batch := eventlog.Batch{After: at, Records: []eventlog.Record{{ID: rand.Text(), Data: data}}, Summary: s.replica.Summary}
		err = eventlog.Commit(ctx, s.replica.Log, s.cfg.Stream, batch)
		if err == nil {
			entries, _ := batch.Entries(s.cfg.Stream)
			err := s.replica.Take(entries[0])
			s.replica.Compact(ctx, s.compact)
			return err
		}
		if errors.Is(err, eventlog.ErrUnknown) {
			return ErrUnknownOutcome
		}
		if !errors.Is(err, eventlog.ErrConflict) {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if err := s.replica.CatchUp(ctx); err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return fmt.Errorf("too many conflicting writes: %w", ErrUnavailable)
}

// compact replaces the stream's entries with its snapshot, because the delivery history is not needed later. If some
// nodes are too old to read that format, it reduces the entries to their hashes instead.
func (s *Store[S, E]) compact(ctx context.Context, at eventlog.Position) error {
	if s.cfg.PeersCompatible == nil || s.cfg.PeersCompatible() {
		return s.replica.Log.Finalize(ctx, s.cfg.Stream, at, s.replica.Keep)
	}
	return s.replica.Log.Prune(ctx, s.cfg.Stream, s.replica.Keep)
}

// encode encodes the state as gzipped JSON. The caller holds s.mu.
func (s *Store[S, E]) encode() ([]byte, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	err := errors.Join(json.NewEncoder(z).Encode(s.state), z.Close())
	return b.Bytes(), err
}

// load replaces the state with the output of encode. The caller holds s.mu.
func (s *Store[S, E]) load(data []byte) error {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	state := s.cfg.New()
	if err := json.NewDecoder(io.LimitReader(z, stateMax)).Decode(state); err != nil {
		return err
	}
	if !s.cfg.Valid(state) {
		return errors.New("the snapshot lacks a required field")
	}
	s.state = state
	s.notify()
	return nil
}
