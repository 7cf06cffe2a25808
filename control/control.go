// Package control decides commands against a room's state, appends the resulting events to the room's log, and follows
// the logs of the rooms that this node uses.
//
// A returned state is immutable. The states of a room that a caller sees never go backwards, unless the log itself was
// replaced. A command that returns no error is in the log, or is an offline decision that will be appended. A refusal
// is based on a state that was current after the command arrived, unless the log is unavailable.
//
// Control is safe for concurrent use. Its goroutines end with Run. Without Run no room is followed, and commands fail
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
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/outbox"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
	"rotunda/metrics"
)

var (
	// ErrUnknownRoom: no room of that id was ever created.
	ErrUnknownRoom = errors.New("unknown room")
	// ErrUnavailable means that the log is unreachable or the room has too many concurrent writers. The command had no
	// effect and can be retried.
	ErrUnavailable = errors.New("the room's log is not available")
	// ErrUnknownOutcome means that the log did not answer. The command may have been applied; check before retrying.
	ErrUnknownOutcome = errors.New("the outcome is unknown")
)

// errContended is the ErrUnavailable of a room that too many write to at once.
var errContended = fmt.Errorf("too many conflicting writes: %w", ErrUnavailable)

// Times and bounds.
const (
	// commandMax is how long a command or a read waits for a nearby log; see Control.Timeout.
	commandMax = 2 * time.Second
	// attemptsMax limits the retries after a conflict. Each conflict means that another command was committed.
	attemptsMax = 16
	// idleMax is how long an unused room stays loaded, so that successive requests do not each reload it.
	idleMax = 30 * time.Second
	// idleRoomsMax is how many such rooms a node keeps.
	idleRoomsMax = 256
	// A node keeps a room's last recentMax changes for readers that resume. It also keeps those younger than recentFor,
	// up to recentMost, so that a burst of raised hands does not force readers to read the log.
	recentMax, recentMost = 64, 2048
	recentFor             = 2 * time.Second
	// brokenWait is how long a follower waits before it looks at a broken log again.
	brokenWait = 5 * time.Second
	// probeEvery is how often Run asks the log whether it takes appends.
	probeEvery = time.Second
)

// Config is what a Control needs. Log and Node are required.
type Config struct {
	Log  eventlog.Log
	Node rotunda.NodeID   // home of rooms created here
	Now  func() time.Time // nil: time.Now
	// ClockKnown, if not nil, reports whether Now has been compared with the other nodes. Until then, this node acts on no deadline.
	ClockKnown     func() bool
	Rand           io.Reader      // source of room and event ids; nil: crypto/rand
	CheckpointFile string         // checkpoint file with the last position seen of each room; empty: memory only
	Outage         *outbox.Config // nil disables offline decisions
	// Neighbours loads rooms from peers while the log is unavailable, and forwards commands. nil disables both.
	Neighbours *Neighbours
	Streams    map[rotunda.RoomID]RepairFunc // repair functions for the log's streams that are not rooms
	Region     rotunda.Region                // this node's region; residency-restricted rooms created here must include it
	Fence      *residency.Ring               // nil: this node cannot create or read residency-restricted rooms
	Metrics    *metrics.Set                  // nil: counts nothing
	Logger     *slog.Logger                  // nil: discards
	Jobs       *jobstatus.Board              // receives the results of maintenance; may be nil
	Retention  Retention
	Expiry     *expiry.Clock // delays the deletion of expired rooms; nil: there is no grace
	// Erased reports whether a room was erased recently, even if a backup has brought it back since. It may be nil.
	Erased func(rotunda.RoomID) bool
	// DeliveryPending reports whether any event of a room up to upTo still awaits delivery. That delays compaction, within
	// limits. nil never delays it.
	DeliveryPending func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool
	// Deletions says which users have been deleted. nil means that none has.
	Deletions Deletions
	// UserGone reports whether a user is banned from the mesh, or has deleted their profile after the given time. Their
	// recurring rooms then stop. nil means that no user is.
	UserGone func(u rotunda.UserID, since time.Time) bool
	// Teams is nil if there are no shows.
	Teams Teams
	// CurrentName returns the name of a user who had the name known at the given time. If it is nil, names do not change.
	CurrentName func(ctx context.Context, u rotunda.UserID, known string, at time.Time) (string, error)
	// RecordingAllowed reports whether the next occurrence of a recurring room may start with recording on.
	RecordingAllowed bool
	// PruneRows deletes obsolete rows from the table of an ended room. It is called before each final compaction, which
	// follows every change to the room, and in every pass that looks for expired rooms. It may be nil.
	PruneRows func(ctx context.Context, s *room.State) error
	// ListenByRoom makes the node subscribe to each room that it uses, instead of to the entries of all rooms. It saves traffic
	// if the log is on another machine.
	ListenByRoom bool
	// PeerEntries receives committed entries of any stream that came from a peer instead of the log. It must not block, and may be nil.
	PeerEntries func(stream rotunda.RoomID, entries []eventlog.Entry)
	// Upstream is set only on an edge. It executes a command at a core node, and returns the room's resulting sequence number.
	Upstream func(context.Context, UpstreamCommand) (seq uint64, err error)
	Disk     *atomicfile.Disk // holds Config.CheckpointFile and Outage.Dir; nil: the real file system
}

// Summary is a room in the directory.
type Summary = room.Summary

// Change is a snapshot (Event.Type is empty, Before is nil) or an event with the states before and after it. A snapshot
// may come at any time. If offline decisions changed the state, Change.OfflineEvents holds their events.
type Change struct {
	State         *room.State
	Event         room.Event
	Before        *room.State
	OfflineEvents []room.Event
}

// Control is a node's interface to the rooms. Create one with New and start it with Run.
type Control struct {
	// Directory lists the rooms of the mesh.
	Directory *directory.Directory

	cfg    Config
	random *randomness
	outage atomic.Bool // the last probe of the log failed

	writer      *writer // decides commands and appends their events
	announcer   announcer
	followers   *followers   // keeps the rooms in use up to date
	maintenance *maintenance // runs deadlines, compaction and retention

	// Shared by the three parts. Each has its own lock.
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
	c.checkpoints = newCheckpoints(cfg.Disk, cfg.CheckpointFile, cfg.Logger)
	c.Directory = directory.New(directory.Config{
		Log: cfg.Log, Now: cfg.Now, Logger: cfg.Logger, Metrics: cfg.Metrics, Retention: cfg.Retention,
		Encode: c.sealSummary, Decode: c.readSummary,
		Timeout: func() time.Duration { return c.Timeout(commandMax) }, ProbeError: c.ProbeError, Unavailable: ErrUnavailable,
	})
	c.announcer.wake = make(chan struct{}, 1)
	c.locks = newLocks()
	c.offline = newOverlays(c)
	return c
}

// Run runs the writer, the followers, maintenance and the directory until ctx ends, and waits for their goroutines. It
// may be called once.
func (c *Control) Run(ctx context.Context) error {
	c.checkpoints.load() // before anything is served
	before := c.checkpoints.sorted()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.checkpoints.run(gctx) })
	g.Go(func() error { return c.Directory.Run(gctx) })
	g.Go(func() error { return c.followers.Run(gctx, before) })
	g.Go(func() error { return c.runAnnouncer(gctx) })
	g.Go(func() error { return c.writer.Run(gctx) })
	g.Go(func() error { return c.maintenance.Run(gctx) })
	err := g.Wait()
	c.writer.drain()
	if ctx.Err() != nil {
		return nil // being asked to stop is not an error
	}
	return err
}

// Create makes a room and returns its id and state. Errors: those of Decide, ErrUnavailable, ErrUnknownOutcome.
func (c *Control) Create(ctx context.Context, a room.Actor, cmd room.Create) (rotunda.RoomID, *room.State, error) {
	began := time.Now()
	s, err := c.writer.create(ctx, a, cmd)
	c.writer.observe(cmd, began, err)
	if err != nil {
		return "", nil, err
	}
	return s.ID, s, nil
}

// Do executes a command and returns the resulting state or a newer one. Errors: ErrUnknownRoom, those of Decide,
// ErrUnavailable, ErrUnknownOutcome.
func (c *Control) Do(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	began := time.Now()
	s, err := c.writer.do(ctx, id, a, cmd)
	c.writer.observe(cmd, began, err)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Get returns this node's latest state of a room, which may lag the log; see Sync. It returns ErrUnknownRoom, or
// ErrUnavailable if the room cannot be loaded from the log or from a peer.
func (c *Control) Get(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	return c.get(ctx, id, func(context.Context, *follower) error { return nil })
}

// Sync is like Get, but the state includes every decision that was in the log when Sync was called. Concurrent calls for a
// room share their reads of the log. Errors: ErrUnknownRoom, ErrUnavailable.
func (c *Control) Sync(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	return c.get(ctx, id, func(ctx context.Context, f *follower) error {
		if err := f.barrier.Wait(ctx, func(ctx context.Context) error { return c.followers.advance(ctx, f) }); err != nil {
			return translate(id, err)
		}
		return nil
	})
}

func (c *Control) get(ctx context.Context, id rotunda.RoomID, first func(context.Context, *follower) error) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	f, err := c.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer c.followers.release(f)
	if err := first(ctx, f); err != nil {
		return nil, err
	}
	return c.offline.over(id, c.currentForReader(ctx, f)), nil
}

// SyncBarred returns when Directory.Barred reflects a room's events up to seq. It reads the log only if the directory lags behind them.
// The error wraps ErrUnavailable.
func (c *Control) SyncBarred(ctx context.Context, id rotunda.RoomID, seq uint64) error {
	if listed, ok := c.Directory.Room(id); ok && listed.Seq >= seq {
		return nil
	}
	s, err := c.Sync(ctx, id)
	if err == nil {
		c.Directory.Note(s.Summary())
	}
	if errors.Is(err, ErrUnavailable) {
		return err
	}
	return nil // the bans of a room that is gone, or is restricted to other regions, do not apply here
}

// Timeout scales a timeout for a call to the log by the log's distance. During an outage it does not, so that requests fail promptly.
func (c *Control) Timeout(near time.Duration) time.Duration {
	if c.outage.Load() {
		return near
	}
	return eventlog.Timeout(c.cfg.Log, near)
}

// Available reports whether the log accepted appends at the last probe.
func (c *Control) Available() bool {
	c.followers.mu.Lock()
	defer c.followers.mu.Unlock()
	return c.followers.available
}

// ProbeError returns the error of the last probe, or nil if it succeeded or none has run.
func (c *Control) ProbeError() error {
	c.followers.mu.Lock()
	defer c.followers.mu.Unlock()
	return c.followers.probeErr
}

// Now returns the time by which events are stamped and deadlines pass.
func (c *Control) Now() time.Time { return c.cfg.Now() }
