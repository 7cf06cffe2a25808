// Package memlog is an in-memory control log for tests that run whole nodes in a testing/synctest bubble. Each node
// reaches it with its own delay. All methods are safe for concurrent use.
package memlog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/wait"
	"rotunda/node/env"
)

// Log is the control log of a mesh. The zero value is an empty log.
type Log struct {
	memory atomic.Pointer[eventlog.Memory] // nil before its first use
	space  atomic.Pointer[eventlog.Space]

	mu      sync.Mutex // guards written
	written []byte
}

func (s *Log) current() *eventlog.Memory {
	s.memory.CompareAndSwap(nil, new(eventlog.Memory))
	return s.memory.Load()
}

// Backup returns a copy of the log.
func (s *Log) Backup() *eventlog.Image { return s.current().Image() }

// Lose replaces the log by an empty one with another ID. Stop the nodes first, because their connections keep the old log.
func (s *Log) Lose() { s.memory.Store(&eventlog.Memory{ID: s.current().ID + "+"}) }

// Restore merges copies into the log, as every restore does.
func (s *Log) Restore(ctx context.Context, first *eventlog.Image, more ...*eventlog.Image) error {
	for _, next := range more {
		first = eventlog.Merge(ctx, first, next)
	}
	_, err := s.current().Restore(ctx, first)
	return err
}

// SetSpace sets the figures that the log reports to all nodes.
func (s *Log) SetSpace(space eventlog.Space) { s.space.Store(&space) }

// Contains reports whether text occurs in any record, snapshot or row that was sent to the log, even if it has been deleted.
func (s *Log) Contains(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Contains(s.written, []byte(text))
}

// remember keeps the content of a write for Contains. The verb %s prints strings and byte slices at any depth unchanged.
func (s *Log) remember(content ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written = fmt.Appendf(s.written, "%s", content)
}

// Open returns the log as seen from a node with the given one-way delay. It becomes unreachable when killed is closed.
func (s *Log) Open(delay time.Duration, killed <-chan struct{}) env.Log {
	return s.OpenGated(delay, killed, func(context.Context) error { return nil }, new(Connection))
}

// OpenGated is like Open, but every message first calls gate, which may block to simulate an outage.
func (s *Log) OpenGated(delay time.Duration, killed <-chan struct{}, gate func(context.Context) error, c *Connection) env.Log {
	return &remoteLog{shared: s, memory: s.current(), delay: delay, killed: killed, gate: gate, Connection: c}
}

// Connection lets a test observe and slow down one node's connection to the log.
type Connection struct {
	Reads atomic.Int64 // counts the requests that change nothing
	Lag   atomic.Int64 // an additional delay of notifications, in nanoseconds
}

// remoteLog is one node's connection to the shared log. It implements env.Log. Requests, responses and notifications
// each take the one-way delay, so the log lags differently at each node.
type remoteLog struct {
	shared *Log
	memory *eventlog.Memory
	delay  time.Duration
	killed <-chan struct{}
	gate   func(context.Context) error
	*Connection
	id atomic.Value // the string that Ping last returned
}

// travel waits for one message to arrive. For a killed node, it waits until ctx ends.
func (l *remoteLog) travel(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(l.delay):
	}
	if err := l.gate(ctx); err != nil {
		return err
	}
	select {
	case <-l.killed:
		<-ctx.Done()
		return ctx.Err()
	default:
		return nil
	}
}

// call runs do at the log, between the request's and the response's delay. If ctx ends first, the error wraps timeout.
func (l *remoteLog) call(ctx context.Context, timeout error, do func() error) error {
	if errors.Is(timeout, eventlog.ErrUnavailable) {
		l.Reads.Add(1)
	}
	if err := l.travel(ctx); err != nil {
		return fmt.Errorf("%w: %w", timeout, err)
	}
	result := do()
	if err := l.travel(ctx); err != nil {
		return fmt.Errorf("%w: %w", timeout, err)
	}
	return result
}

func (l *remoteLog) write(ctx context.Context, do func() error) error {
	return l.call(ctx, eventlog.ErrUnknown, do)
}

// read is like call for a request that has a result and changes nothing.
func read[T any](ctx context.Context, l *remoteLog, do func() (T, error)) (result T, err error) {
	err = l.call(ctx, eventlog.ErrUnavailable, func() (err error) {
		result, err = do()
		return err
	})
	return result, err
}

// delayed returns a callback that calls fn after a notification's delay.
func delayed[A, B any](ctx context.Context, l *remoteLog, fn func(A, B) error) func(A, B) error {
	return func(a A, b B) error {
		if lag := time.Duration(l.Lag.Load()); lag > 0 && !wait.Sleep(ctx, lag) {
			return ctx.Err()
		}
		if err := l.travel(ctx); err != nil {
			return err
		}
		return fn(a, b)
	}
}

func (l *remoteLog) Rooms(ctx context.Context, after rotunda.RoomID) ([]rotunda.RoomID, error) {
	return read(ctx, l, func() ([]rotunda.RoomID, error) { return l.memory.Rooms(ctx, after) })
}

func (l *remoteLog) Head(ctx context.Context, room rotunda.RoomID) (eventlog.Position, error) {
	return read(ctx, l, func() (eventlog.Position, error) { return l.memory.Head(ctx, room) })
}

func (l *remoteLog) Read(ctx context.Context, room rotunda.RoomID, after eventlog.Position, limit int) (entries []eventlog.Entry, end eventlog.Position, err error) {
	err = l.call(ctx, eventlog.ErrUnavailable, func() (err error) {
		entries, end, err = l.memory.Read(ctx, room, after, limit)
		return err
	})
	return entries, end, err
}

func (l *remoteLog) Segments(ctx context.Context, room rotunda.RoomID, from uint64) ([]eventlog.Segment, error) {
	return read(ctx, l, func() ([]eventlog.Segment, error) { return l.memory.Segments(ctx, room, from) })
}

func (l *remoteLog) Snapshots(ctx context.Context, room rotunda.RoomID) ([]eventlog.Snapshot, error) {
	return read(ctx, l, func() ([]eventlog.Snapshot, error) { return l.memory.Snapshots(ctx, room) })
}

func (l *remoteLog) At(ctx context.Context, room rotunda.RoomID, revision uint64) (seq uint64, sure bool, err error) {
	err = l.call(ctx, eventlog.ErrUnavailable, func() (err error) {
		seq, sure, err = l.memory.At(ctx, room, revision)
		return err
	})
	return seq, sure, err
}

func (l *remoteLog) Ping(ctx context.Context) (string, error) {
	id, err := read(ctx, l, func() (string, error) { return l.memory.Ping(ctx) })
	if err == nil {
		l.id.Store(id)
	}
	return id, err
}

func (l *remoteLog) Append(ctx context.Context, room rotunda.RoomID, b eventlog.Batch) (end eventlog.Position, err error) {
	l.shared.remember(room, b)
	err = l.write(ctx, func() (err error) {
		end, err = l.memory.Append(ctx, room, b)
		return err
	})
	return end, err
}

func (l *remoteLog) PutSnapshot(ctx context.Context, room rotunda.RoomID, s eventlog.Snapshot) error {
	l.shared.remember(room, s.Data)
	return l.write(ctx, func() error { return l.memory.PutSnapshot(ctx, room, s) })
}

func (l *remoteLog) Prune(ctx context.Context, room rotunda.RoomID, keep func(eventlog.Entry) bool) error {
	return l.write(ctx, func() error { return l.memory.Prune(ctx, room, keep) })
}

func (l *remoteLog) Finalize(ctx context.Context, room rotunda.RoomID, end eventlog.Position, keep func(eventlog.Entry) bool) error {
	return l.write(ctx, func() error { return l.memory.Finalize(ctx, room, end, keep) })
}

func (l *remoteLog) Repair(ctx context.Context, room rotunda.RoomID, from eventlog.Copy, keep func(eventlog.Entry) bool) (r eventlog.Repair, err error) {
	err = l.write(ctx, func() (err error) {
		r, err = l.memory.Repair(ctx, room, from, keep)
		return err
	})
	return r, err
}

func (l *remoteLog) Retire(ctx context.Context, room rotunda.RoomID, end eventlog.Position) error {
	return l.write(ctx, func() error { return l.memory.Retire(ctx, room, end) })
}

func (l *remoteLog) Listen(ctx context.Context, room rotunda.RoomID, fn func(rotunda.RoomID, []eventlog.Entry) error) error {
	if err := l.travel(ctx); err != nil {
		return err
	}
	return l.memory.Listen(ctx, room, delayed(ctx, l, fn))
}

func (l *remoteLog) Watch(ctx context.Context, fn func(bool, []eventlog.Head) error) error {
	if err := l.travel(ctx); err != nil {
		return err
	}
	return l.memory.Watch(ctx, delayed(ctx, l, fn))
}

func (l *remoteLog) Order(ctx context.Context, after uint64, fn func(uint64, []eventlog.Head) error) error {
	if err := l.travel(ctx); err != nil {
		return err
	}
	return l.memory.Order(ctx, after, delayed(ctx, l, fn))
}

func (l *remoteLog) ID() string {
	id, _ := l.id.Load().(string)
	return id
}

func (l *remoteLog) Space() eventlog.Space {
	return *cmp.Or(l.shared.space.Load(), new(eventlog.Space))
}

func (l *remoteLog) StorageProblem() string { return "" }
func (l *remoteLog) Close() error           { return nil }

func (l *remoteLog) Table(stream rotunda.RoomID) eventlog.Table {
	return remoteTable{l, l.memory.Table(stream)}
}

// remoteTable is a table of the shared log as seen from one node.
type remoteTable struct {
	log    *remoteLog
	memory eventlog.Table
}

func (t remoteTable) Get(ctx context.Context, keys ...string) ([]eventlog.Row, error) {
	return read(ctx, t.log, func() ([]eventlog.Row, error) { return t.memory.Get(ctx, keys...) })
}

func (t remoteTable) Scan(ctx context.Context, prefix, after string, limit int) ([]eventlog.Row, error) {
	return read(ctx, t.log, func() ([]eventlog.Row, error) { return t.memory.Scan(ctx, prefix, after, limit) })
}

func (t remoteTable) Update(ctx context.Context, u eventlog.Update) error {
	t.log.shared.remember(u.Put)
	return t.log.write(ctx, func() error { return t.memory.Update(ctx, u) })
}

func (t remoteTable) Watch(ctx context.Context, prefix string, fn func([]eventlog.RowChange)) error {
	if err := t.log.travel(ctx); err != nil {
		return err
	}
	notify := delayed(ctx, t.log, func(changes []eventlog.RowChange, _ struct{}) error { fn(changes); return nil })
	return t.memory.Watch(ctx, prefix, func(changes []eventlog.RowChange) { _ = notify(changes, struct{}{}) }) // it fails only when ctx ends
}
