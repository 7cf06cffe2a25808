package webhook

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
	"rotunda/control/webhook/queue"
)

// Stream is the name of the webhook stream in the control log. It cannot collide with a room ID, which has only letters
// and digits.
const Stream rotunda.RoomID = "_webhooks"

const (
	writeTimeout = 2 * time.Second
	retryWait    = 100 * time.Millisecond
	// attemptsMax is the maximum number of attempts for a write that conflicts with other nodes.
	attemptsMax = 16
	// compactEvery is the number of entries between compactions of the stream.
	compactEvery = 500
	stateMax     = 32 << 20 // maximum size of the decompressed state, in bytes
)

// ErrUnavailable means that the control log cannot be reached.
var ErrUnavailable = errors.New("the control log is not available")

// ErrUnknownOutcome means that the control log did not respond, so the write may or may not have been applied.
var ErrUnknownOutcome = errors.New("the change may or may not have been saved")

// errNoChange means that a write is unnecessary in the current state.
var errNoChange = errors.New("the write is no longer needed")

// store is this node's replica of the webhook stream.
type store struct {
	now           func() time.Time
	allCompatible func() bool
	report        func(error)      // logs errors that the next write or read recovers from
	ready         chan struct{}    // closed after the initial read of the stream
	writing       chan struct{}    // semaphore that allows one write at a time; never closed
	replica       eventlog.Replica // builds state from the stream; uses mu as its lock

	mu      sync.Mutex // guards the rest
	state   *queue.State
	loaded  bool
	changed chan struct{} // closed and replaced on every change
}

func newStore(log eventlog.Log, now func() time.Time, allCompatible func() bool, report func(error)) *store {
	s := &store{
		now: now, allCompatible: allCompatible, report: report, ready: make(chan struct{}), writing: make(chan struct{}, 1), state: queue.NewState(), changed: make(chan struct{}),
	}
	s.replica = eventlog.Replica{
		Log: log, Stream: Stream, Summary: []byte("{}"), Every: compactEvery, Keep: func(eventlog.Entry) bool { return false }, Lock: &s.mu, RLock: &s.mu, Tail: eventlog.Tail{Stream: Stream},
		Report: func(what string, err error) { report(fmt.Errorf("%s: %w", what, err)) },
		Apply: func(e eventlog.Entry) {
			var f queue.Entry
			if json.Unmarshal(e.Data, &f) == nil { // skip entries from a newer version
				s.state.Apply(f)
			}
			s.notify()
		},
		Encode: func() ([]byte, error) { return encodeState(s.state) },
		Load: func(data []byte) error {
			state, err := decodeState(data)
			if err == nil {
				s.state = state
				s.notify()
			}
			return err
		},
	}
	return s
}

// run follows the stream until ctx ends.
func (s *store) run(ctx context.Context) error {
	s.replica.Run(ctx, sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.loaded = true
		close(s.ready)
	}), func(err error) bool { // the log was restored from a backup or needs an operator's attention
		s.report(err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.state, s.replica.Tail, s.replica.SnapshotSeq = queue.NewState(), eventlog.Tail{Stream: Stream}, 0
		return false
	})
	return nil
}

// notify wakes the goroutines waiting for a change. The caller holds s.mu.
func (s *store) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// view calls fn with the state while holding s.mu; fn must not retain it. The returned channel is closed on the next
// change.
func (s *store) view(fn func(*queue.State)) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(s.state)
	return s.changed
}

// write calls decide with this node's latest state and appends the entry that it returns. On a conflict with another
// node, write catches up and calls decide again. It returns decide's error, ErrUnavailable or ErrUnknownOutcome.
func (s *store) write(ctx context.Context, decide func(*queue.State, time.Time) (queue.Entry, error)) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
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
		f, err := decide(s.state, s.now())
		s.mu.Unlock()
		if !loaded {
			return ErrUnavailable
		}
		if err != nil {
			return err
		}
		f.At = s.now().UTC().Truncate(time.Millisecond)
		data, err := json.Marshal(f)
		if err != nil {
			return fmt.Errorf("encode log entry: %v", err)
		}
		batch := eventlog.Batch{After: at, Records: []eventlog.Record{{ID: rand.Text(), Data: data}}, Summary: s.replica.Summary}
		err = eventlog.Commit(ctx, s.replica.Log, Stream, batch)
		if err == nil {
			entries, _ := batch.Entries(Stream)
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
func (s *store) compact(ctx context.Context, at eventlog.Position) error {
	if s.allCompatible() {
		return s.replica.Log.Finalize(ctx, Stream, at, s.replica.Keep)
	}
	return s.replica.Log.Prune(ctx, Stream, s.replica.Keep)
}

// encodeState encodes a state as gzipped JSON.
func encodeState(s *queue.State) ([]byte, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	err := errors.Join(json.NewEncoder(z).Encode(s), z.Close())
	return b.Bytes(), err
}

// decodeState is the inverse of encodeState.
func decodeState(data []byte) (*queue.State, error) {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	s := queue.NewState()
	if err := json.NewDecoder(io.LimitReader(z, stateMax)).Decode(s); err != nil {
		return nil, err
	}
	if s.Endpoints == nil || s.Shards == nil {
		return nil, errors.New("the snapshot has no endpoints or lanes field")
	}
	return s, nil
}
