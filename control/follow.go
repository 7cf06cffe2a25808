package control

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// Follow calls fn with a room's changes until ctx ends, when it returns nil, or fn returns an error. If after is 0 or
// beyond the end of the log, the first Change is a snapshot. Otherwise changes continue after that sequence number
// without a gap, except that a snapshot replaces compacted events. Calls of fn are sequential. A slow fn blocks no
// other reader and misses nothing.
//
// Errors: ErrUnknownRoom; ErrUnavailable if the room cannot be loaded, if Run ends, or if missed changes are no longer
// cached and the log is unavailable. Otherwise Follow keeps waiting during an outage.
func (c *Control) Follow(ctx context.Context, id rotunda.RoomID, after uint64, fn func(Change) error) error {
	r, err := c.reader(ctx, id, after, fn)
	for err == nil {
		var more []context.Context
		if more, err = r.tell(ctx); err == nil {
			select {
			case <-more[0].Done():
			case <-more[1].Done():
			case <-more[2].Done():
			case <-ctx.Done():
			}
		}
	}
	return r.end(ctx, err)
}

// Attend is like Follow but returns at once, and uses a goroutine only while there are changes. It calls ended once,
// last, with Follow's result.
func (c *Control) Attend(ctx context.Context, id rotunda.RoomID, after uint64, fn func(Change) error, ended func(error)) {
	go func() {
		r, err := c.reader(ctx, id, after, fn)
		if err != nil {
			ended(r.end(ctx, err))
			return
		}
		r.attend(ctx, ended)
	}()
}

func (r *reader) attend(ctx context.Context, ended func(error)) {
	more, err := r.tell(ctx)
	if err != nil {
		ended(r.end(ctx, err))
		return
	}
	afterAny(func() { r.attend(ctx, ended) }, append(more, ctx)...)
}

// afterAny calls fn once, in a goroutine of its own, when one of several contexts is done.
func afterAny(fn func(), of ...context.Context) {
	var mu sync.Mutex // guards what follows
	var stops []func() bool
	called := false
	mu.Lock()
	defer mu.Unlock()
	for _, ctx := range of {
		stops = append(stops, context.AfterFunc(ctx, func() {
			mu.Lock()
			first := !called
			called = true
			mu.Unlock()
			if first {
				for _, stop := range stops {
					stop()
				}
				fn()
			}
		}))
	}
}

// reader is the state of one Follow or Attend call.
type reader struct {
	c    *Control
	f    *follower
	fn   func(Change) error
	at   uint64 // sequence number of the last delivered change
	over *lens
}

// callerError marks an error of the caller's own function.
type callerError struct{ error }

// reader starts a reader. The caller must call end, even after an error.
func (c *Control) reader(ctx context.Context, id rotunda.RoomID, after uint64, fn func(Change) error) (*reader, error) {
	r := &reader{c: c, fn: fn, at: after}
	f, err := c.followers.acquireSoon(ctx, id)
	if err != nil {
		return r, err
	}
	r.f = f
	s := c.currentForReader(ctx, f)
	if after > s.Seq { // from a node that was ahead of this one, or made up
		rctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
		err := c.followers.refresh(rctx, f)
		cancel()
		if err != nil {
			return r, err
		}
		s, _ = f.current()
	}
	r.over = c.offline.lens(id)
	if after == 0 || after > s.Seq {
		return r, r.say(Change{State: s})
	}
	return r, nil
}

// end releases the reader and returns Follow's result for err.
func (r *reader) end(ctx context.Context, err error) error {
	if r.over != nil {
		r.over.close()
	}
	if r.f != nil {
		r.c.followers.release(r.f)
	}
	if own, ok := errors.AsType[callerError](err); ok {
		return own.error
	}
	if ctx.Err() != nil {
		return nil // being asked to stop is not an error
	}
	return err
}

// say delivers one change from the log.
func (r *reader) say(c Change) error {
	at := c.State.Seq
	if err := r.fn(r.over.change(c)); err != nil {
		return callerError{err}
	}
	r.at = at
	return nil
}

// tell delivers all available changes, and returns contexts that are done when there may be more.
func (r *reader) tell(ctx context.Context) (more []context.Context, err error) {
	for {
		changes, gap, later := r.f.since(r.at)
		if gap {
			if r.at, err = r.c.followers.replay(ctx, r.f, r.at, r.over, r.fn); err != nil {
				return nil, err
			}
			continue
		}
		for _, change := range changes {
			if err := r.say(change); err != nil {
				return nil, err
			}
		}
		if len(changes) > 0 {
			continue
		}
		s, _ := r.f.current()
		news, changed, decided := r.over.news(s)
		if changed {
			if err := r.fn(news); err != nil {
				return nil, callerError{err}
			}
			continue
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if r.f.gone.Err() != nil {
			return nil, fmt.Errorf("room %s: no longer followed: %w", r.f.id, ErrUnavailable)
		}
		return []context.Context{later, decided, r.f.gone}, nil
	}
}

func (fs *followers) acquireSoon(ctx context.Context, id rotunda.RoomID) (*follower, error) {
	ctx, cancel := context.WithTimeout(ctx, fs.c.Timeout(commandMax))
	defer cancel()
	return fs.acquire(ctx, id)
}

// replay reads the changes after seq from the log, starting at an earlier snapshot, and delivers them. It returns the
// last sequence number delivered. If they were compacted, fn gets the current state as a snapshot.
func (fs *followers) replay(ctx context.Context, f *follower, seq uint64, over *lens, fn func(Change) error) (uint64, error) {
	if s, _ := f.current(); !s.Erased.At.IsZero() { // do not deliver changes from before an erasure
		if err := fn(over.change(Change{State: s})); err != nil {
			return seq, callerError{err}
		}
		return s.Seq, nil
	}
	rctx, cancel := context.WithTimeout(ctx, fs.c.Timeout(commandMax))
	s, at, err := fs.before(rctx, f.id, seq)
	cancel()
	for err == nil {
		rctx, cancel := context.WithTimeout(ctx, fs.c.Timeout(commandMax))
		var entries []eventlog.Entry
		var end eventlog.Position
		entries, end, err = fs.cfg.Log.Read(rctx, f.id, at, eventlog.ReadMax)
		cancel()
		if err != nil {
			break
		}
		for _, e := range entries {
			if at, err = at.Next(f.id, e); err != nil {
				return seq, translate(f.id, err)
			}
			event, _, err := fs.c.decode(f.id, e)
			if err != nil {
				return seq, translate(f.id, err)
			}
			if e.Seq <= seq {
				s.Apply(event) // s is not shared yet
				continue
			}
			change := step(s, event)
			if err := fn(over.change(change)); err != nil {
				return seq, callerError{err}
			}
			s, seq = change.State, e.Seq
		}
		if at.Seq >= end.Seq {
			return seq, nil
		}
	}
	if !errors.Is(err, eventlog.ErrPruned) {
		return seq, translate(f.id, err)
	}
	s, _ = f.current()
	if err := fn(over.change(Change{State: s})); err != nil {
		return seq, callerError{err}
	}
	return s.Seq, nil
}

// before returns the latest state at hand that is not after seq: that of a snapshot, or the one before the first event.
func (fs *followers) before(ctx context.Context, id rotunda.RoomID, seq uint64) (*room.State, eventlog.Position, error) {
	snapshots, err := fs.cfg.Log.Snapshots(ctx, id)
	if err != nil {
		return nil, eventlog.Position{}, err
	}
	for _, snapshot := range snapshots {
		if snapshot.At.Seq > seq || !snapshot.Valid(id) {
			continue
		}
		if s, err := fs.c.unpack(id, snapshot); err == nil && s.ID == id && s.Seq == snapshot.At.Seq {
			return s, snapshot.At, nil
		}
	}
	return room.New(id), eventlog.Position{}, nil
}
