package control

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// followers is the table of the rooms in use on this node. It loads them on demand, keeps them up to date, audits them
// against the log and evicts idle ones. It also tracks whether the log is available.
//
// Lock order: followers.mu, then follower.mu.
type followers struct {
	c   *Control
	cfg *Config

	wake     chan struct{} // capacity 1; signals that pending may be non-empty; never closed
	followed chan struct{} // capacity 1; notifies maintenance that a room was added; never closed

	mu          sync.Mutex // guards the fields below
	rooms       map[rotunda.RoomID]*follower
	pending     []*follower // followers that are waiting for supervise to start reading their log
	logReplaced bell        // rung and replaced when the log has been replaced, which restarts the subscriptions
	available   bool        // the last probe succeeded
	probeErr    error       // the error of the last probe
	auditing    bool        // an audit is running
	clock       clockAnchor // of the mesh's time since its last step
	stepped     time.Time   // local time at which that step was noticed; zero if there was none
}

func newFollowers(c *Control) *followers {
	return &followers{
		c: c, cfg: &c.cfg, wake: make(chan struct{}, 1), followed: make(chan struct{}, 1),
		rooms: map[rotunda.RoomID]*follower{}, logReplaced: newBell(),
	}
}

// Run follows rooms until ctx ends. It also verifies the checkpoints in saved, which were written before the restart,
// against the log.
func (fs *followers) Run(ctx context.Context, saved []checkpointLine) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return fs.verifyCheckpoints(ctx, saved) })
	g.Go(func() error { return fs.probe(ctx) })
	if !fs.cfg.ListenByRoom {
		g.Go(func() error {
			fs.listen(ctx, "")
			return nil
		})
	}
	g.Go(func() error { return fs.supervise(ctx, g) })
	return g.Wait()
}

// acquire returns a room's follower once it is loaded. The caller must release it.
func (fs *followers) acquire(ctx context.Context, id rotunda.RoomID) (*follower, error) {
	if err := id.Valid(); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrUnknownRoom, err)
	}
	fs.mu.Lock()
	f := fs.rooms[id]
	if f == nil {
		f = &follower{id: id, control: fs.c, loaded: make(chan struct{}), gone: newBell(), changed: newBell()}
		f.batcher.priorityAdded = make(chan struct{}, 1)
		fs.rooms[id] = f
		wait.Notify(fs.followed)
		fs.scheduleRead(f)
	}
	f.users++
	fs.mu.Unlock()

	if !wait.Receive(ctx, f.loaded) {
		fs.release(f)
		return nil, fmt.Errorf("room %s: %w: %w", id, ErrUnavailable, ctx.Err())
	}
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		fs.release(f)
		return nil, err
	}
	return f, nil
}

// release drops a reference to a follower.
func (fs *followers) release(f *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f.users--; f.users > 0 {
		return
	}
	f.idleSince = time.Now()
	if !wait.Closed(f.loaded) {
		fs.drop(f) // the last caller gave up before the room was loaded, so cancel the load
	}
}

// scheduleRead asks supervise to read the room's log. The caller holds fs.mu.
func (fs *followers) scheduleRead(f *follower) {
	f.missed = true
	if !f.reads {
		f.reads = true
		fs.pending = append(fs.pending, f)
		wait.Notify(fs.wake)
	}
}

// drop stops a follower and removes it from the table. The caller holds fs.mu.
func (fs *followers) drop(f *follower) {
	f.gone.ring()
	if fs.rooms[f.id] == f {
		delete(fs.rooms, f.id)
	}
	if f.cancel != nil {
		f.cancel()
	}
	fs.pending = slices.DeleteFunc(fs.pending, func(p *follower) bool { return p == f })
}

// supervise starts scheduled reads and audits, and evicts idle followers.
func (fs *followers) supervise(ctx context.Context, g *errgroup.Group) error {
	tick := time.After(wait.UntilTick(time.Second))
	for {
		select {
		case <-ctx.Done():
			fs.mu.Lock()
			defer fs.mu.Unlock()
			for _, f := range fs.rooms {
				fs.drop(f)
			}
			return ctx.Err()
		case <-tick:
			tick = time.After(wait.UntilTick(time.Second))
			fs.evictIdle(time.Now())
			fs.scheduleStaleReads(time.Now())
			if fs.c.onEdge() { // it cannot repair the log
				continue
			}
			if f := fs.nextAudit(time.Now()); f != nil {
				g.Go(func() error {
					fs.audit(ctx, f)
					return nil
				})
			}
		case <-fs.wake:
			fs.startPending(ctx, g)
		}
	}
}

// startPending starts the scheduled reads, and the subscriptions of new followers.
func (fs *followers) startPending(ctx context.Context, g *errgroup.Group) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.pending {
		if f.ctx == nil {
			if f.ctx, f.cancel = context.WithCancel(ctx); fs.cfg.ListenByRoom {
				g.Go(func() error {
					fs.listen(f.ctx, f.id)
					return nil
				})
			}
		}
		g.Go(func() error {
			if restored := fs.follow(f.ctx, f); restored {
				fs.eraseAgain(ctx, f)
			}
			return nil
		})
	}
	fs.pending = nil
}

// scheduleStaleReads schedules a read of the rooms that have not been read for eventlog.CheckEvery. It runs once a
// second and spreads the reads over that interval.
func (fs *followers) scheduleStaleReads(now time.Time) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if !fs.available {
		return
	}
	budget := len(fs.rooms)/int(eventlog.CheckEvery/time.Second) + 1
	for _, f := range fs.rooms {
		if budget > 0 && !f.reads && now.Sub(f.read) >= eventlog.CheckEvery {
			fs.scheduleRead(f)
			budget--
		}
	}
}

// evictIdle evicts idle followers. While the log is unavailable it keeps them, because they could not be reloaded.
func (fs *followers) evictIdle(now time.Time) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if !fs.available {
		return
	}
	idle := 0
	for _, f := range fs.rooms {
		if f.users > 0 {
			continue
		}
		if idle++; idle > idleRoomsMax || now.Sub(f.idleSince) > idleMax {
			fs.drop(f)
		}
	}
}

// forget is like drop but takes fs.mu.
func (fs *followers) forget(f *follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.drop(f)
}

// probe repeatedly checks whether the log accepts appends and records the result, until ctx ends. It pauses for
// probeEvery after each check.
func (fs *followers) probe(ctx context.Context) error {
	for first := true; ; first = false {
		pctx, cancel := context.WithTimeout(ctx, eventlog.Timeout(fs.cfg.Log, commandMax))
		id, err := fs.cfg.Log.Ping(pctx)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			fs.observeLogID(id)
		}
		fs.setAvailable(err, first)
		if !wait.Sleep(ctx, probeEvery) {
			return ctx.Err()
		}
	}
}

func (fs *followers) setAvailable(err error, first bool) {
	fs.mu.Lock()
	changed := first || fs.available != (err == nil)
	fs.available, fs.probeErr = err == nil, err
	fs.c.outage.Store(err != nil)
	fs.mu.Unlock()
	if !changed {
		return
	}
	if err != nil {
		fs.cfg.Metrics.LogAvailable.Set(0)
		fs.cfg.Logger.Warn("control log unavailable", "error", err)
		return
	}
	fs.cfg.Metrics.LogAvailable.Set(1)
	fs.cfg.Logger.Info("control log available")
}

// loaded returns the follower of a room that is already loaded, or nil.
func (fs *followers) loaded(id rotunda.RoomID) *follower {
	fs.mu.Lock()
	f := fs.rooms[id]
	fs.mu.Unlock()
	if f == nil {
		return nil
	}
	if s, _ := f.current(); s == nil {
		return nil
	}
	return f
}

// ids returns the rooms in the table, sorted.
func (fs *followers) ids() []rotunda.RoomID {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return slices.Sorted(maps.Keys(fs.rooms))
}

// Loaded iterates over the states of the rooms that this node has in memory. It neither loads a room nor keeps one loaded.
func (c *Control) Loaded(yield func(*room.State) bool) {
	for _, id := range c.followers.ids() {
		if s := c.followers.peek(id); s != nil && !yield(s) {
			return
		}
	}
}

// peek returns the state of a room that is already loaded, or nil.
func (fs *followers) peek(id rotunda.RoomID) (s *room.State) {
	if f := fs.loaded(id); f != nil {
		s, _ = f.current()
	}
	return s
}
