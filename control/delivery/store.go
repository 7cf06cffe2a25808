// Package delivery holds what the senders of webhooks and push notifications share: the replicated stream in which
// nodes claim work and save their cursors, the test for a dead sender, and an HTTP client for untrusted URLs.
//
// Invariant: a write is decided on the state that directly precedes it in the stream, so at most one node wins a claim.
//
// Everything is safe for concurrent use.
package delivery

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/internal/jobstatus"
)

const (
	// CheckpointEvery is the interval between a sender's checkpoints while it makes progress.
	CheckpointEvery = time.Second
	// Heartbeat is the interval between checkpoints while there is no progress.
	Heartbeat = time.Minute
	// WriteTimeout is the timeout of Store.Write.
	WriteTimeout = 2 * time.Second
	// CompactEvery is the number of entries between compactions of the stream.
	CompactEvery = 500
)

// The errors of writes to the control log.
var (
	ErrUnavailable    = logstate.ErrUnavailable
	ErrUnknownOutcome = logstate.ErrUnknownOutcome
)

// StoreConfig describes a stream with JSON entries of type E that build a state of type S.
type StoreConfig[S, E any] struct {
	Log    eventlog.Log
	Stream rotunda.RoomID
	New    func() *S           // returns the state before the first entry
	Apply  func(*S, E)         // applies the next entry
	Valid  func(*S) bool       // reports whether a decoded snapshot is usable
	Stamp  func(*E, time.Time) // sets the time of a new entry

	Now    func() time.Time
	Report func(error)      // logs errors that the next write or read recovers from
	Jobs   *jobstatus.Board // receives the results of compactions; may be nil
}

// Store is a logstate.Store with the entry format and the recovery that all senders use.
type Store[S, E any] struct {
	*logstate.Store[S]
	cfg StoreConfig[S, E]
}

// NewStore returns a Store. It is usable once Run has read the stream.
func NewStore[S, E any](cfg StoreConfig[S, E]) *Store[S, E] {
	return &Store[S, E]{cfg: cfg, Store: logstate.New(logstate.Config[S]{
		Log: cfg.Log, Stream: cfg.Stream, Summary: []byte("{}"), New: cfg.New,
		Apply: func(state *S, entry eventlog.Entry) {
			var e E
			if json.Unmarshal(entry.Data, &e) == nil { // skip entries from a newer version
				cfg.Apply(state, e)
			}
		},
		Compaction: &logstate.Compaction[S]{
			Every: CompactEvery, Encode: logstate.EncodeJSON[*S], Decode: cfg.decode, Report: cfg.Report, Jobs: cfg.Jobs,
			Finalize: true,
		},
	})}
}

func (cfg StoreConfig[S, E]) decode(data []byte) (*S, error) {
	state := cfg.New()
	if err := logstate.DecodeJSON(data, state); err != nil {
		return nil, err
	}
	if !cfg.Valid(state) {
		return nil, errors.New("the snapshot lacks a required field")
	}
	return state, nil
}

// Empty reports whether the replica has no entries.
func (s *Store[S, E]) Empty() bool { return s.Tail().At.Seq == 0 }

// Run follows the stream until ctx ends. If the stream diverges, as after a restore, Run reads it again from the start.
func (s *Store[S, E]) Run(ctx context.Context) {
	s.Store.Run(ctx, nil, func(err error) bool {
		s.cfg.Report(err)
		s.Update(func(r *logstate.Replica[S]) { *r = s.Initial() })
		return false
	})
}

// Write appends the entry that decide returns. See [logstate.Store.Write].
func (s *Store[S, E]) Write(ctx context.Context, decide func(*S, time.Time) (E, error)) error {
	if !s.Loaded() {
		return ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, eventlog.Timeout(s.cfg.Log, WriteTimeout))
	defer cancel()
	return s.Store.Write(ctx, func(r logstate.Replica[S]) ([]eventlog.Record, error) {
		e, err := decide(r.State, s.cfg.Now())
		if err != nil {
			return nil, err
		}
		s.cfg.Stamp(&e, s.cfg.Now().UTC().Truncate(time.Millisecond))
		data, err := json.Marshal(e)
		if err != nil {
			return nil, fmt.Errorf("encode log entry: %v", err)
		}
		return []eventlog.Record{{ID: rand.Text(), Data: data}}, nil
	})
}
