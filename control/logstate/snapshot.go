package logstate

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
)

// Compaction describes how a snapshot replaces the older entries of a stream.
type Compaction[S any] struct {
	Every  uint64                   // number of entries between snapshots
	Encode func(*S) ([]byte, error) // called with the read lock held
	Decode func([]byte) (*S, error) // called with the write lock held

	// Keep selects the entries that survive compaction. If it is nil, none do.
	Keep func(eventlog.Entry) bool
	// Finalize drops the hashes of the other entries too.
	Finalize bool
	// Paged allows a state to exceed eventlog.SnapshotMax.
	Paged bool
	// Report logs errors that a later write or read recovers from.
	Report func(error)
	// Jobs receives the result of each compaction. It may be nil.
	Jobs *jobstatus.Board
}

func (c *Compaction[S]) keep(e eventlog.Entry) bool { return c.Keep != nil && c.Keep(e) }

// EncodeJSON returns v as gzipped JSON, the usual format of a snapshot.
func EncodeJSON[T any](v T) ([]byte, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	err := errors.Join(json.NewEncoder(z).Encode(v), z.Close())
	return b.Bytes(), err
}

// decodedMax is the maximum size of a decompressed snapshot, in bytes.
const decodedMax = 256 << 20

// compactTimeout limits a compaction that follows a write.
const compactTimeout = 10 * time.Second

// DecodeJSON decodes the output of EncodeJSON into v.
func DecodeJSON(data []byte, v any) error {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(z, decodedMax)).Decode(v)
}

// snapshot returns a snapshot of the current state. It stores the pages of a large one.
func (s *Store[S]) snapshot(ctx context.Context) (eventlog.Snapshot, error) {
	c := s.cfg.Compaction
	s.mu.RLock()
	at := s.replica.Tail.At
	data, err := c.Encode(s.replica.State)
	s.mu.RUnlock()
	if err == nil && len(data) > eventlog.SnapshotMax && c.Paged {
		data, err = writePages(ctx, s.cfg.Log.Table(s.cfg.Stream), at.Seq, data)
	}
	return eventlog.NewSnapshot(s.cfg.Stream, at, data), err
}

// loadSnapshot replaces the replica with the latest valid snapshot.
func (s *Store[S]) loadSnapshot(ctx context.Context) error {
	snapshots, err := s.cfg.Log.Snapshots(ctx, s.cfg.Stream)
	if err != nil {
		return err
	}
	for _, snapshot := range snapshots {
		if snapshot.At.Seq <= s.at().Seq {
			return nil // another goroutine has already caught up
		}
		if err = s.adopt(ctx, snapshot); err == nil || errors.Is(err, eventlog.ErrUnavailable) {
			return err
		}
		s.cfg.Compaction.Report(fmt.Errorf("a snapshot cannot be used: %w", err))
	}
	return fmt.Errorf("stream %s is compacted after %v and has no usable snapshot: %w", s.cfg.Stream, s.at(), eventlog.ErrBroken)
}

// adopt replaces the replica with a snapshot, unless the replica is newer.
func (s *Store[S]) adopt(ctx context.Context, snapshot eventlog.Snapshot) error {
	if !snapshot.Valid(s.cfg.Stream) {
		return fmt.Errorf("checksum mismatch: %w", eventlog.ErrBroken)
	}
	encoded, err := readEncoded(ctx, s.cfg.Log.Table(s.cfg.Stream), snapshot)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if snapshot.At.Seq <= s.replica.Tail.At.Seq {
		return nil
	}
	state, err := s.cfg.Compaction.Decode(encoded)
	if err != nil {
		return err
	}
	s.replica = Replica[S]{State: state, Tail: eventlog.Tail{Stream: s.cfg.Stream, At: snapshot.At}, snapshotSeq: snapshot.At.Seq}
	s.notify()
	return nil
}

// compactIfDue compacts the stream if enough entries were appended since the last snapshot. A failed attempt is repeated
// only after some more entries, so that it does not slow down every write.
func (s *Store[S]) compactIfDue(ctx context.Context) {
	c := s.cfg.Compaction
	s.mu.RLock()
	r := s.replica
	s.mu.RUnlock()
	if c == nil || r.Tail.At.Seq < max(r.snapshotSeq+c.Every, r.retrySeq) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), compactTimeout) // a large state takes longer than a write may
	defer cancel()
	err := s.compact(ctx, c.Finalize)
	if errors.Is(err, eventlog.ErrConflict) {
		return // another node has written meanwhile
	}
	if c.Jobs.Record(jobstatus.StreamCompaction, string(s.cfg.Stream), err); err != nil {
		s.Update(func(r *Replica[S]) { r.retrySeq = r.Tail.At.Seq + c.Every/4 })
		c.Report(fmt.Errorf("compact the stream: %w", err))
	}
}

// Finalize replaces all entries and snapshots with a snapshot of the current state, and the entries that Compaction.Keep
// selects. The error wraps eventlog.ErrConflict if the stream has newer entries than the replica.
func (s *Store[S]) Finalize(ctx context.Context) error {
	err := s.compact(ctx, true)
	if err == nil {
		s.cfg.Compaction.Jobs.Record(jobstatus.StreamCompaction, string(s.cfg.Stream), nil)
	}
	return err
}

// compact saves a snapshot and compacts the entries before it.
func (s *Store[S]) compact(ctx context.Context, finalize bool) error {
	c := s.cfg.Compaction
	made, err := s.snapshot(ctx)
	if err == nil {
		err = s.cfg.Log.PutSnapshot(ctx, s.cfg.Stream, made)
	}
	switch {
	case err != nil:
	case finalize:
		err = s.cfg.Log.Finalize(ctx, s.cfg.Stream, made.At, c.keep)
	default:
		err = s.cfg.Log.Prune(ctx, s.cfg.Stream, c.keep)
	}
	if err != nil {
		return err
	}
	s.Update(func(r *Replica[S]) { r.snapshotSeq = max(r.snapshotSeq, made.At.Seq) })
	if !c.Paged {
		return nil
	}
	return s.deletePages(ctx)
}
