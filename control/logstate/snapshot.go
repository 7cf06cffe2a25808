package logstate

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"rotunda/control/eventlog"
)

// Compaction describes how a snapshot replaces the older entries of a stream.
type Compaction[S any] struct {
	Every  uint64                   // number of entries between snapshots
	Encode func(*S) ([]byte, error) // called with the read lock held
	Decode func([]byte) (*S, error) // called with the write lock held

	// Keep selects the entries that survive compaction. If it is nil, none do.
	Keep func(eventlog.Entry) bool
	// Finalize reports whether the hashes of the other entries may be dropped too, which older nodes cannot read. If
	// it is nil, they are always kept.
	Finalize func() bool
	// Report logs errors that a later write or read recovers from.
	Report func(error)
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
const decodedMax = 32 << 20

// DecodeJSON decodes the output of EncodeJSON into v.
func DecodeJSON(data []byte, v any) error {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(z, decodedMax)).Decode(v)
}

// snapshot returns a snapshot of the current state.
func (s *Store[S]) snapshot() (eventlog.Snapshot, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	data, err := s.cfg.Compaction.Encode(s.replica.State)
	return eventlog.NewSnapshot(s.cfg.Stream, s.replica.Tail.At, data), err
}

// loadSnapshot replaces the replica with the latest valid snapshot.
func (s *Store[S]) loadSnapshot(ctx context.Context) error {
	snapshots, err := s.cfg.Log.Snapshots(ctx, s.cfg.Stream)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, snapshot := range snapshots {
		if snapshot.At.Seq <= s.replica.Tail.At.Seq {
			return nil // another goroutine has already caught up
		}
		var state *S
		err := fmt.Errorf("checksum mismatch: %w", eventlog.ErrBroken)
		if snapshot.Valid(s.cfg.Stream) {
			state, err = s.cfg.Compaction.Decode(snapshot.Data)
		}
		if err == nil {
			s.replica = Replica[S]{State: state, Tail: eventlog.Tail{Stream: s.cfg.Stream, At: snapshot.At}, snapshotSeq: snapshot.At.Seq}
			s.notify()
			return nil
		}
		s.cfg.Compaction.Report(fmt.Errorf("a snapshot cannot be used: %w", err))
	}
	return fmt.Errorf("stream %s is compacted after %v and has no usable snapshot: %w", s.cfg.Stream, s.replica.Tail.At, eventlog.ErrBroken)
}

// compact saves a snapshot if one is due, and compacts the entries before it. After a failure, the next write retries.
func (s *Store[S]) compact(ctx context.Context) {
	c := s.cfg.Compaction
	s.mu.RLock()
	due := c != nil && s.replica.Tail.At.Seq >= s.replica.snapshotSeq+c.Every
	s.mu.RUnlock()
	if !due {
		return
	}
	made, err := s.snapshot()
	if err == nil {
		err = s.cfg.Log.PutSnapshot(ctx, s.cfg.Stream, made)
	}
	switch {
	case err != nil:
	case c.Finalize != nil && c.Finalize():
		err = s.cfg.Log.Finalize(ctx, s.cfg.Stream, made.At, c.keep)
	default:
		err = s.cfg.Log.Prune(ctx, s.cfg.Stream, c.keep)
	}
	switch {
	case err == nil:
		s.Update(func(r *Replica[S]) { r.snapshotSeq = max(r.snapshotSeq, made.At.Seq) })
	case !errors.Is(err, eventlog.ErrConflict): // a conflict only means that another node has written meanwhile
		c.Report(fmt.Errorf("compact the stream: %w", err))
	}
}
