// Package rooms runs this node's part of each room. It follows the room's log, holds the local sessions, and
// publishes, subscribes to and mixes the streams that package desired asks for. Package audience keeps presence and counts.
//
// All work that a Rooms starts ends before Config.Tasks stops. The methods of Rooms are safe for concurrent use.
//
// # Lock order
//
// A frame travels by synchronous calls, and each stage holds its lock while it calls the next. Code that holds one of
// these locks may only take those below it:
//
//	access.Lease.mu                        held while a session that has lost access is closed
//	server.mu                              decisions; never taken for a frame
//	home.mu                                the mixer's subscriptions; never taken for a frame
//	media.Session.mu, or link.Link.frame   entry from a local microphone, or from another node
//	mic.mu                                 local microphones only
//	cascade.Subscription.mu                of a microphone, or of the other home's program
//	speakerStream.mu
//	home.mixMu, or player.mu               to the mixer, or directly to another speaker
//	cascade.Subscription.mu                of the program, for local listeners
//	delivery.mu
//	media.Room.mu
//	media.shard.mu                         the send queue
//
// cascade.Mesh.mu may be taken under any lock down to home.mixMu, and is released before subscribers are called.
// The locks of observers (see Rooms.Observe) and of package audience may be taken under server.mu and never for a frame.
// clock.mu, timeline.mu, rewindBuffer.mu, tapWorker.mu and the locks of a SpeechFunc, the recorder and the HTTP broadcast are innermost.
//
// A frame callback must therefore not block, take server.mu or home.mu, or close its own subscription. It starts a
// task for such work. docs/internals/voice-path.md follows a frame step by step.
package rooms

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/internal/watchdog"
	"rotunda/metrics"
	"rotunda/node/internal/outcome"
	"rotunda/node/internal/tasks"
	"rotunda/node/internal/timer"
	"rotunda/node/media"
	"rotunda/node/rooms/audience"
	"rotunda/node/rooms/failover"
	"rotunda/node/rooms/presence"
)

// Config holds what rooms need from their node. Every field is required unless its comment gives a default.
type Config struct {
	Node             rotunda.NodeID
	Region           rotunda.Region
	Control          *control.Control
	Access           *access.Registry
	Mesh             *cascade.Mesh
	Monitor          *cascade.Monitor            // nil: partitions are not detected
	AwaitCore        func(context.Context) error // fails if this edge has no core node; nil on a core node
	Media            *media.Server
	SubscribeOptions func(room.Hitless) []cascade.Option // subscription options for a room's program and its sources
	Tasks            *tasks.Tasks
	Profile          func(rotunda.UserID) (people.Profile, bool)
	Players          func() int // returns the limit on open HTTP streams and audio sockets

	Quality      room.QualityLimits
	SocketLimits func() SocketLimits

	Members func() []rotunda.Member // returns the nodes, including missing ones; nil: traces name no failed nodes

	ListenerCountsKind uint8         // the message kind used to flood listener counts
	IgnoreOverload     bool          // keep mixing all speakers, and hand over no room, even when overloaded
	HandsEvery         time.Duration // how often to check that queued users are still present; 0: presence.HandsEvery

	NewTimer func() *timer.Alarm // returns the timers that pace frames; nil: timer.New

	Outcomes *outcome.Recorder // may be nil
	Metrics  *metrics.Set
	Watchdog *watchdog.Watchdog // nil: stalls are not detected
	Logger   *slog.Logger

	observers []func(*Room, *room.State) // see Rooms.Observe
	recorder  Recorder                   // see Rooms.SetRecorder; nil: no room is recorded here
	lastWords *lastWords                 // see Rooms.BufferLastWords; nil: nothing is buffered
}

// Rooms holds the rooms that this node serves: those in which it has a session, and those whose home or standby it is.
type Rooms struct {
	cfg         *Config
	audienceCfg audience.Config
	clocks      clocks // for mixing
	chores      clocks // for housekeeping, which takes milliseconds in a large room

	mu      sync.Mutex // guards what follows, and refs of every server
	served  map[rotunda.RoomID]*server
	homes   map[rotunda.RoomID]bool      // rooms served because this node is their home (true) or standby (false)
	lookups map[rotunda.RoomID]time.Time // rooms served because of a call of lookup, with the time of the last call

	rings    atomic.Int32 // how many more rewind buffers may be allocated
	rewinds  rewinds
	counts   audience.ListenerCounts
	waiting  waitingRooms
	sessions struct{ listeners, speakers, players, callers atomic.Int32 }
	sockets  socketSet
	degraded atomic.Bool // at the last call of Evacuate, a member or the log was unreachable
}

// New returns a Rooms that serves no room yet.
func New(cfg Config) *Rooms {
	now := time.Now()
	rs := &Rooms{
		cfg: &cfg, clocks: newClocks(now), chores: clocks{{origin: now, yields: true}},
		served: map[rotunda.RoomID]*server{}, homes: map[rotunda.RoomID]bool{}, lookups: map[rotunda.RoomID]time.Time{},
	}
	rs.audienceCfg = audience.Config{
		Node: cfg.Node, Control: cfg.Control, Mesh: cfg.Mesh, Tasks: cfg.Tasks, Profile: cfg.Profile, Logger: cfg.Logger,
		HandsEvery: cmp.Or(cfg.HandsEvery, presence.HandsEvery),
	}
	rs.sockets.open, rs.sockets.byQuota = map[*Socket]struct{}{}, map[quotaKey]int{}
	rs.rings.Store(rewindRoomsMax)
	return rs
}

// hold returns a room's server and increments its reference count, starting the server if needed. The server runs until
// every hold has been matched by a release.
func (rs *Rooms) hold(id rotunda.RoomID) *server {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.served[id]
	if r == nil {
		r = rs.newServer(id)
		rs.served[id] = r
		rs.cfg.Tasks.Hold(r.run)
	}
	r.refs++
	return r
}

func (rs *Rooms) newServer(id rotunda.RoomID) *server {
	r := &server{
		id: id, rooms: rs, cfg: rs.cfg, clocks: rs.clocks, timeline: timeline{mesh: rs.cfg.Mesh, origin: time.Now()},
		loaded: make(chan struct{}), mics: map[rotunda.UserID]*mic{}, hadMic: map[rotunda.UserID]time.Time{}, leaving: map[*home]struct{}{},
		suspended: map[*mic]time.Time{}, enforced: enforcement{metrics: rs.cfg.Metrics, outcomes: rs.cfg.Outcomes},
	}
	r.receivers = newReceivers(rs.newDelivery(r, ""))
	r.life, r.end = context.WithCancel(context.Background())
	r.timer = rs.chores.newTimer(r.housekeep)
	r.audience = audience.New(id, &rs.audienceCfg, r)
	r.receivers.taps.tasks, r.receivers.taps.metrics, r.receivers.taps.watchdog = rs.cfg.Tasks, rs.cfg.Metrics, rs.cfg.Watchdog
	r.stage = pulls{mesh: rs.cfg.Mesh, logger: rs.cfg.Logger, sink: stageSink{r.receivers}}
	return r
}

func (rs *Rooms) release(r *server) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r.refs--
	if r.refs == 0 {
		r.end()
		if rs.served[r.id] == r {
			delete(rs.served, r.id)
		}
	}
}

const (
	// lookupHold is how long a node serves a room after a call of lookup. The lobby polls every 15 s.
	lookupHold = 20 * time.Second
	// lookupsMax is how many rooms a node may serve only because of lookups.
	lookupsMax = 256
)

// lookup returns a room's server for a caller that has not joined the room, such as the lobby. If the node does not
// serve the room, lookup returns nil and starts serving it for lookupHold, so that the next call succeeds.
func (rs *Rooms) lookup(id rotunda.RoomID) *server {
	rs.mu.Lock()
	r := rs.served[id]
	_, held := rs.lookups[id]
	begins := r == nil && len(rs.lookups) < lookupsMax
	if held || begins {
		rs.lookups[id] = time.Now()
	}
	rs.mu.Unlock()
	if begins && !held {
		rs.cfg.Tasks.Start(func(context.Context) { rs.releaseWhenIdle(rs.hold(id), lookupHold) })
	}
	return r
}

// releaseWhenIdle releases a room once it has had no lookup for lookupHold. It first checks after wait.
func (rs *Rooms) releaseWhenIdle(r *server, wait time.Duration) {
	time.AfterFunc(wait, func() {
		rs.mu.Lock()
		wait := time.Until(rs.lookups[r.id].Add(lookupHold))
		if wait <= 0 {
			delete(rs.lookups, r.id)
		}
		rs.mu.Unlock()
		if wait > 0 {
			rs.releaseWhenIdle(r, wait)
			return
		}
		rs.release(r)
	})
}

// recoverTimeout is how long a starting node may spend in Recover before it serves anyway.
const recoverTimeout = 10 * time.Second

// Recover records this node's restart in the log of each live room or open backstage in which it was the home, the standby, or a speaker's or bot's
// node. The other nodes learn from this that its microphone sessions are gone and that its programs start again. Call
// Recover before the first session opens.
func (rs *Rooms) Recover(ctx context.Context) {
	if !wait.Receive(ctx, rs.cfg.Control.Directory.RoomsChanged()) { // signals that the list of rooms has been loaded
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(8)
	for _, s := range rs.cfg.Control.Directory.Rooms() {
		if s.State == room.Live || s.Backstage {
			g.Go(func() error { return rs.recoverRoom(ctx, s) })
		}
	}
	if err := g.Wait(); err != nil {
		rs.cfg.Logger.Warn("failed to write this node's restart to the log of one or more rooms", "error", err)
	}
}

func (rs *Rooms) recoverRoom(ctx context.Context, s control.Summary) error {
	state, err := rs.cfg.Control.Get(ctx, s.ID)
	if err != nil {
		return fmt.Errorf("room %s: %w", s.ID, err)
	}
	if !state.Uses(rs.cfg.Node) {
		return nil
	}
	if _, err := rs.cfg.Control.Do(ctx, s.ID, room.Actor{System: true}, room.Restart{Node: rs.cfg.Node}); err != nil {
		return fmt.Errorf("room %s: %w", s.ID, err)
	}
	rs.cfg.Logger.Info("restart recorded in a room", "room", s.ID, "is_home", state.Home == rs.cfg.Node)
	return nil
}

// Run serves the rooms whose home or standby this node is, until ctx ends.
func (rs *Rooms) Run(ctx context.Context) error {
	for _, c := range rs.clocks {
		defer rs.cfg.Watchdog.Watch("room clock", &c.progress)()
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return slices.Concat(rs.clocks, rs.chores).run(ctx, rs.cfg.NewTimer) })
	var seen uint64
	for {
		if placed := rs.cfg.Control.Directory.Placements(); placed != seen {
			seen = placed
			rs.syncHomes()
		}
		if !wait.Receive(ctx, rs.cfg.Control.Directory.RoomsChanged()) {
			return g.Wait()
		}
	}
}

// syncHomes holds the rooms whose home or standby this node is, and releases the others.
func (rs *Rooms) syncHomes() {
	live := rs.cfg.Control.Directory.List(room.Live)
	mine := map[rotunda.RoomID]bool{}
	for _, s := range live.Entries() {
		if s.Home == rs.cfg.Node || s.Standby == rs.cfg.Node {
			mine[s.ID] = s.Home == rs.cfg.Node
		}
	}
	rs.mu.Lock()
	var begin []rotunda.RoomID
	for id, home := range mine {
		if _, held := rs.homes[id]; !held {
			begin = append(begin, id)
		}
		rs.homes[id] = home
	}
	var over []*server
	for id := range rs.homes {
		if _, still := mine[id]; !still {
			delete(rs.homes, id)
			over = append(over, rs.served[id])
		}
	}
	rs.mu.Unlock()
	for _, id := range begin {
		rs.hold(id)
	}
	// Release these rooms only after a delay, so that a replaced home can keep publishing until the new home's program
	// arrives.
	for _, r := range over {
		if !rs.cfg.Tasks.Start(func(ctx context.Context) {
			wait.Sleep(ctx, 2*failover.LingerMax)
			rs.release(r)
		}) {
			rs.release(r)
		}
	}
}

// peek returns the server of a room that this node already serves, or nil.
func (rs *Rooms) peek(id rotunda.RoomID) *server {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.served[id]
}

// State returns the local state of a room that this node serves, or nil.
func (rs *Rooms) State(id rotunda.RoomID) *room.State {
	r := rs.peek(id)
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}
