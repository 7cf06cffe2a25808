// Package control takes commands about rooms, decides them against the room's state, appends what was decided to the
// room's log and follows the logs of the rooms that this node has to do with.
//
// The invariant: a state that was handed out is never changed again, and the states of one room that a caller sees never go
// back, unless another log has taken the place of the one that they came from. A command that returned without an error is in the log. A refusal is based on a state that was the newest after
// the command came in, unless the log is away.
//
// Control may be used from any goroutine. Its own goroutines end with Run; without it nothing is followed and commands fail
// with ErrUnavailable.
package control

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/metrics"
)

var (
	// ErrUnknownRoom: no room of that id was ever created.
	ErrUnknownRoom = errors.New("unknown room")
	// ErrUnavailable: the log cannot be reached, or too many others write to the room at once; nothing has happened. Try
	// again later.
	ErrUnavailable = errors.New("the room's log is not available")
	// ErrUnknownOutcome: the log did not answer; the command may have been carried out. Look before trying again.
	ErrUnknownOutcome = errors.New("the outcome is not known")
)

// errContended is the ErrUnavailable of a room that too many write to at once.
var errContended = fmt.Errorf("others were faster each time: %w", ErrUnavailable)

// Times and bounds.
const (
	// commandMax is how long a command or a read waits for the log.
	commandMax = 2 * time.Second
	// attemptsMax is how often a command is decided again because others were faster. Each conflict means that somebody
	// else's command was kept.
	attemptsMax = 16
	// idleMax is how long a room that nobody uses is followed on, so that people who look at it one after the other do not
	// each read its log from the start.
	idleMax = 30 * time.Second
	// idleRoomsMax is how many such rooms a node keeps.
	idleRoomsMax = 256
	// recentMax is how many changes of a room a node keeps for followers that come back. Those of the last recentFor it keeps too, up to
	// recentMost: hundreds of hands go up at once, and a follower that falls behind has to read the log.
	recentMax, recentMost = 64, 2048
	recentFor             = 2 * time.Second
	// brokenWait is how long a follower waits before it looks at a broken log again.
	brokenWait = 5 * time.Second
	// probeEvery is how often Run asks the log whether it takes appends.
	probeEvery = time.Second
)

// Config is what a Control needs. Log and Node are required.
type Config struct {
	Log     eventlog.Log
	Node    rotunda.NodeID   // home of rooms created here
	Now     func() time.Time // nil: time.Now
	Rand    io.Reader        // source of room and event ids; nil: crypto/rand
	Witness string           // file that remembers across restarts what this node has seen of each room; empty: nothing does
	Outage  *outbox.Config   // nil: nothing is decided while the log is away
	// Neighbours lend rooms that this node does not know while the log is away; nil: nobody does.
	Neighbours *Neighbours
	Chains     map[rotunda.RoomID]Mender // the chains of the log that are no rooms', and that other parts of this node follow
	Region     rotunda.Region            // where this node stands; fenced rooms that are made here have to include it
	Fence      *residency.Ring           // nil: this node neither makes nor reads fenced rooms
	Metrics    *metrics.Set              // nil: counts nothing
	Logger     *slog.Logger              // nil: discards
	Retention  Retention
	Alike      func() bool // whether all nodes of the mesh can read what this version folds; nil: they can
	// Wanted reports whether somebody has still to be told of an event of a room, up to the number upTo: its log is not folded then, within
	// bounds. nil: nobody has.
	Wanted func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool
	Disk   *atomicfile.Disk // where Witness and Outage.Dir are; nil: the machine's
}

// Summary is a room in the directory.
type Summary = room.Summary

// Change is one step of a room: a snapshot (Event.Type is empty, Before nil) or an event with the states around it. A
// snapshot may come at any time: when the state has changed without the log (see package outage), Facts are the events that did it.
type Change struct {
	State  *room.State
	Event  room.Event
	Before *room.State
	Facts  []room.Event
}

// Control is a node's interface to the rooms. Create one with New and start it with Run.
type Control struct {
	cfg    Config
	random *randomness

	writer      *writer      // decides commands and appends their events
	followers   *followers   // keeps the rooms in use up to date
	maintenance *maintenance // runs deadlines, compaction and retention

	// Shared by the three parts. Each has its own lock.
	directory   directory
	locks       *locks
	checkpoints *checkpoints
	offline     *overlays
}

// New returns a Control. It panics where Log or Node is missing.
func New(cfg Config) *Control {
	if cfg.Log == nil || cfg.Node == "" {
		panic("control: Config without Log or Node")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.Reader
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Disk = cmp.Or(cfg.Disk, new(atomicfile.Disk))
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	c := &Control{cfg: cfg, random: &randomness{source: cfg.Rand}}
	c.followers = newFollowers(c)
	c.writer = newWriter(c)
	c.maintenance = newMaintenance(c)
	c.checkpoints = newCheckpoints(cfg.Disk, cfg.Witness, cfg.Logger)
	c.directory.changed = make(chan struct{}, 1)
	c.locks = newLocks()
	c.offline = newOverlays(c)
	return c
}

// Run follows the rooms that are asked for and keeps the directory until ctx ends; it returns after all of its goroutines
// have. It may be called once.
func (c *Control) Run(ctx context.Context) error {
	c.checkpoints.load() // before anything is served
	before := c.checkpoints.sorted()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.checkpoints.run(gctx) })
	g.Go(func() error { return c.keepDirectory(gctx) })
	g.Go(func() error { return c.followers.Run(gctx, before) })
	g.Go(func() error { return c.writer.Run(gctx) })
	g.Go(func() error { return c.maintenance.Run(gctx) })
	err := g.Wait()
	c.writer.drain()
	if ctx.Err() != nil {
		return nil // being asked to stop is not an error
	}
	return err
}

// every calls do after each pause until ctx ends.
func every(ctx context.Context, pause time.Duration, do func()) error {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			do()
		}
	}
}

// Create makes a room and returns its id and state. Errors: those of Decide, ErrUnavailable, ErrUnknownOutcome.
func (c *Control) Create(ctx context.Context, a room.Actor, cmd room.Create) (rotunda.RoomID, *room.State, error) {
	began := time.Now()
	s, err := c.writer.create(ctx, a, cmd)
	c.writer.count(cmd, began, err)
	if err != nil {
		return "", nil, err
	}
	return s.ID, s, nil
}

// Do carries out a command and returns the state after it, or one that is newer still. Errors: ErrUnknownRoom, those of
// Decide, ErrUnavailable, ErrUnknownOutcome.
func (c *Control) Do(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	began := time.Now()
	s, err := c.writer.do(ctx, id, a, cmd)
	c.writer.count(cmd, began, err)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Get returns the newest state of a room that this node knows, which may be some milliseconds behind the log. Errors:
// ErrUnknownRoom, ErrUnavailable where the room is not followed, the log is away and no other node lends it.
func (c *Control) Get(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	return c.get(ctx, id, func(context.Context, *follower) error { return nil })
}

// Newest is Get, of a state at least as new as the log is now: for a refusal that a decision made elsewhere a moment ago would
// turn around. It costs a read of the log. Errors: ErrUnknownRoom, ErrUnavailable.
func (c *Control) Newest(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	return c.get(ctx, id, c.followers.refresh)
}

func (c *Control) get(ctx context.Context, id rotunda.RoomID, first func(context.Context, *follower) error) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	f, err := c.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer c.followers.release(f)
	if err := first(ctx, f); err != nil {
		return nil, err
	}
	s, _ := f.current()
	return c.offline.over(id, s), nil
}

// Available reports whether the log took appends when Run asked it last.
func (c *Control) Available() bool {
	c.followers.mu.Lock()
	defer c.followers.mu.Unlock()
	return c.followers.available
}

// Away is why the log did not take appends when Run asked it last; nil: it did, or was not asked yet.
func (c *Control) Away() error {
	c.followers.mu.Lock()
	defer c.followers.mu.Unlock()
	return c.followers.away
}
