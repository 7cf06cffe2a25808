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

// Chain is the name of the webhook stream in the control log. It cannot collide with a room ID, which has only letters
// and digits.
const Chain rotunda.RoomID = "_webhooks"

const (
	writeMax   = 2 * time.Second
	retryWait  = 100 * time.Millisecond
	brokenWait = 5 * time.Second
	// attemptsMax is the maximum number of attempts for a write that conflicts with other nodes.
	attemptsMax = 16
	// foldEvery is the number of entries between compactions of the stream.
	foldEvery = 500
	stateMax  = 32 << 20 // maximum size of the decompressed state, in bytes
)

// ErrUnavailable means that the control log cannot be reached.
var ErrUnavailable = errors.New("the control log is not available")

// ErrUnknownOutcome means that the control log did not respond, so the write may or may not have been applied.
var ErrUnknownOutcome = errors.New("the outcome is not known")

// errMoot means that a write is unnecessary in the current state.
var errMoot = errors.New("another node was faster")

// store is this node's replica of the webhook stream.
type store struct {
	now     func() time.Time
	alike   func() bool
	report  func(error)      // reports errors that the next write or read recovers from
	ready   chan struct{}    // closed after the initial read of the stream
	writing chan struct{}    // capacity 1: one write at a time; never closed
	copy    eventlog.Replica // builds state from the stream; uses mu as its lock

	mu      sync.Mutex // guards the rest
	state   *queue.State
	loaded  bool
	changed chan struct{} // closed and replaced on every change
}

func newStore(log eventlog.Log, now func() time.Time, alike func() bool, report func(error)) *store {
	s := &store{
		now: now, alike: alike, report: report, ready: make(chan struct{}), writing: make(chan struct{}, 1), state: queue.NewState(), changed: make(chan struct{}),
	}
	s.copy = eventlog.Replica{
		Log: log, Chain: Chain, Summary: []byte("{}"), Every: foldEvery, Keep: func(eventlog.Entry) bool { return false }, Lock: &s.mu, Look: &s.mu, Tail: eventlog.Tail{Chain: Chain},
		Report: func(what string, err error) { report(fmt.Errorf("%s: %w", what, err)) },
		Apply: func(e eventlog.Entry) {
			var f queue.Fact
			if json.Unmarshal(e.Data, &f) == nil { // skip entries from a newer version
				s.state.Apply(f)
			}
			s.tell()
		},
		Pack: func() ([]byte, error) { return encodeState(s.state) },
		Load: func(data []byte) error {
			state, err := decodeState(data)
			if err == nil {
				s.state = state
				s.tell()
			}
			return err
		},
	}
	return s
}

// run follows the stream until ctx ends.
func (s *store) run(ctx context.Context) error {
	for ctx.Err() == nil {
		err := s.copy.CatchUp(ctx)
		if err == nil {
			s.mu.Lock()
			if !s.loaded {
				s.loaded = true
				close(s.ready)
			}
			s.mu.Unlock()
			err = eventlog.Follow(ctx, s.copy.Log, Chain, s.copy.At(), s.copy.Take)
		}
		wait := retryWait
		if errors.Is(err, eventlog.ErrBroken) { // the log was restored from a backup or needs an operator's attention
			s.report(err)
			wait = brokenWait
			s.mu.Lock()
			s.state, s.copy.Tail, s.copy.Folded = queue.NewState(), eventlog.Tail{Chain: Chain}, 0
			s.mu.Unlock()
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return nil
}

// tell wakes the goroutines waiting for a change. The caller holds s.mu.
func (s *store) tell() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// look calls fn with the state while holding s.mu; fn must not retain it. The returned channel is closed on the next
// change.
func (s *store) look(fn func(*queue.State)) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(s.state)
	return s.changed
}

// write calls decide with this node's latest state and appends the entry that it returns. On a conflict with another
// node, write catches up and calls decide again. It returns decide's error, ErrUnavailable or ErrUnknownOutcome.
func (s *store) write(ctx context.Context, decide func(*queue.State, time.Time) (queue.Fact, error)) error {
	ctx, cancel := context.WithTimeout(ctx, writeMax)
	defer cancel()
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return ErrUnavailable
	}
	for range attemptsMax {
		s.mu.Lock()
		at, loaded := s.copy.Tail.At, s.loaded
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
			return fmt.Errorf("encode a fact: %v", err)
		}
		batch := eventlog.Batch{After: at, Records: []eventlog.Record{{ID: rand.Text(), Data: data}}, Summary: s.copy.Summary}
		err = eventlog.Commit(ctx, s.copy.Log, Chain, batch)
		if err == nil {
			entries, _ := batch.Entries(Chain)
			err := s.copy.Take(entries[0])
			s.copy.Fold(ctx, s.shrink)
			return err
		}
		if errors.Is(err, eventlog.ErrUnknown) {
			return ErrUnknownOutcome
		}
		if !errors.Is(err, eventlog.ErrConflict) {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if err := s.copy.CatchUp(ctx); err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return fmt.Errorf("others were faster: %w", ErrUnavailable)
}

// shrink compacts the stream to its snapshot, because the delivery history is not needed later. If some nodes cannot
// read that format, it reduces the entries to their hashes instead.
func (s *store) shrink(ctx context.Context, at eventlog.Position) error {
	if s.alike() {
		return s.copy.Log.Conclude(ctx, Chain, at, s.copy.Keep)
	}
	return s.copy.Log.Prune(ctx, Chain, s.copy.Keep)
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
	if s.Endpoints == nil || s.Lanes == nil {
		return nil, errors.New("a part is missing")
	}
	return s, nil
}
