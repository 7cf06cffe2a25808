// Package drain moves a node's clients, rooms and recordings to other nodes before the node stops. It also moves clients
// away while the node is on the smaller side of a partition.
package drain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/api"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/internal/floods"
	"rotunda/node/media/audiosocket"
	"rotunda/node/membership"
	"rotunda/node/rooms"
)

const (
	// checkEvery is how often a draining node checks whether it is empty.
	checkEvery = 100 * time.Millisecond
	// moveAgain is how often it repeats its request to the remaining clients. Another node may have refused them.
	moveAgain = 5 * time.Second
	// moveEach is the interval between two clients' moves, so that no other node is overwhelmed.
	moveEach = 10 * time.Millisecond
	// handOverEvery is the pause between attempts to hand recordings over. firstHandOverTimeout limits the first attempt.
	handOverEvery        = 300 * time.Millisecond
	firstHandOverTimeout = 10 * time.Second
)

var (
	// ErrDrained is returned by Run when the node is empty or its deadline has passed.
	ErrDrained = errors.New("drained")
	// ErrRestart replaces ErrDrained after Restart.
	ErrRestart = errors.New("the node must start again")
	// ErrDraining is the reason for refusing a new session during a drain. It wraps api.ErrOverloaded.
	ErrDraining = fmt.Errorf("the node is draining: %w", api.ErrOverloaded)
)

// A Holder stores recordings on a node's disk. They must be copied elsewhere before the node stops.
type Holder interface {
	// CheckDrain returns an error if a node's recordings have nowhere to go.
	CheckDrain(ctx context.Context, node rotunda.NodeID, members []rotunda.Member) error
	// HandOver begins to copy this node's recordings.
	HandOver(now time.Time) Step
}

// A Step advances a handover. It counts the recordings that exist only on this node: pending ones are in transit, and no
// other node can take the stuck ones.
type Step func(ctx context.Context, now time.Time) (pending, stuck int)

// A Segmenter writes HLS segments. Players are several segments behind, so a drain waits until another node has those too.
type Segmenter interface {
	// HandOverSegments starts other writers. Each call of the result counts the rooms whose segments they still lack.
	HandOverSegments() func(context.Context) int
}

// Config configures a Drainer. Every field is required.
type Config struct {
	Node    rotunda.NodeID
	Mesh    *cascade.Mesh
	Members *membership.Members
	Floods  floods.Floods
	Metrics *metrics.Set
	Logger  *slog.Logger

	LogAvailable func() bool
}

// Services are the parts of a serving node that have something to move.
type Services struct {
	API    *api.API
	Rooms  *rooms.Rooms
	Holder Holder // nil if the node stores no recordings

	Segmenter Segmenter // nil if the node writes no HLS segments
}

// Drainer drains a node on an operator's order. Its methods may be called concurrently.
type Drainer struct {
	cfg      Config
	began    time.Time
	orders   chan Order               // capacity 1; holds the newest order. Never closed
	services atomic.Pointer[Services] // nil until Attach is called
	audible  atomic.Bool
	hlsRooms atomic.Int32 // see Segmenter

	mu             sync.Mutex // guards what follows
	current        Order      // zero unless the node is draining
	pending, stuck int        // see Step
}

// New returns a Drainer that accepts orders. It carries them out once Run is called.
func New(cfg Config) *Drainer {
	return &Drainer{cfg: cfg, began: time.Now(), orders: make(chan Order, 1)}
}

// Attach gives the Drainer access to the node's services. Call it before Run, and before the node is ready.
func (d *Drainer) Attach(s Services) { d.services.Store(&s) }

// Deadline returns when the drain ends at the latest. ok is false if the node is not draining.
func (d *Drainer) Deadline() (until time.Time, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current.Until, !d.current.Until.IsZero()
}

// Draining reports whether the node is draining.
func (d *Drainer) Draining() bool {
	_, ok := d.Deadline()
	return ok
}

// Removing reports whether "rotunda remove" has ordered the drain.
func (d *Drainer) Removing() bool { return d.active().Remove }

func (d *Drainer) active() Order {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current
}

func (d *Drainer) set(o Order) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = o
}

func (d *Drainer) setRecordings(pending, stuck int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending, d.stuck = pending, stuck
}

// recordings returns how many recordings exist only on this node, how many of them the drain waits for, and whether it was
// forced.
func (d *Drainer) recordings() (sole, awaited int, force bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current.Force {
		return d.pending + d.stuck, d.pending, true
	}
	return d.pending + d.stuck, d.pending + d.stuck, false
}

// Remaining counts what a drain waits for.
type Remaining struct {
	Listeners int `json:"listeners"` // media sessions that receive audio
	Speakers  int `json:"speakers"`  // media sessions that send audio
	Players   int `json:"players"`   // HTTP streams
	Sockets   int `json:"sockets"`   // audio sockets
	Homes     int `json:"homes"`     // rooms that are mixed here
	Streams   int `json:"streams"`   // streams that other nodes receive from here

	Recordings int `json:"recordings"`         // recordings that are not handed over yet
	HLSRooms   int `json:"hlsRooms,omitempty"` // rooms whose recent HLS segments no other node has
}

func (r Remaining) sessions() int { return r.Listeners + r.Speakers + r.Players + r.Sockets }

// Remaining returns what is still on the node. Attach must have been called.
func (d *Drainer) Remaining() Remaining {
	served := d.services.Load().Rooms
	open := served.Sessions()
	_, awaited, _ := d.recordings()
	return Remaining{
		Listeners: open.Listeners, Speakers: open.Speakers, Players: open.Players, Sockets: open.Sockets,
		Homes: served.Homes(), Streams: d.cfg.Mesh.Serving(), Recordings: awaited, HLSRooms: int(d.hlsRooms.Load()),
	}
}

// Run carries out orders until ctx ends. It returns ErrDrained when the node should stop.
func (d *Drainer) Run(ctx context.Context) error {
	floods.Receive(d.cfg.Floods, floods.Drain, d.receive)
	s := d.services.Load()
	for {
		select {
		case <-ctx.Done():
			return nil
		case o := <-d.orders:
			if o.Until.IsZero() {
				continue
			}
			d.set(o)
			d.cfg.Mesh.SetDraining(true)
			d.cfg.Logger.Info("draining", "until", o.Until)
		}
		if stops := d.drain(ctx, s); stops && d.active().restart {
			return ErrRestart
		} else if stops {
			return ErrDrained
		}
		d.set(Order{})
		d.setRecordings(0, 0)
		d.hlsRooms.Store(0)
		d.cfg.Mesh.SetDraining(false)
		s.API.Feeds().Stay()
		d.cfg.Metrics.DrainRemaining.Set(0)
		if ctx.Err() == nil {
			d.cfg.Logger.Info("drain canceled")
		}
	}
}

// drain moves everything away, and reports whether the node should stop.
func (d *Drainer) drain(ctx context.Context, s *Services) bool {
	moveCtx, stop := context.WithCancel(ctx)
	var moving sync.WaitGroup
	defer moving.Wait()
	defer stop()
	moving.Go(func() { d.moveClients(moveCtx, s) })
	moving.Go(func() { s.Rooms.HandOver(moveCtx) })
	if s.Segmenter != nil {
		pending := s.Segmenter.HandOverSegments()
		d.hlsRooms.Store(int32(pending(ctx))) // before the node can count as empty
		moving.Go(func() {
			for wait.Sleep(moveCtx, handOverEvery) {
				d.hlsRooms.Store(int32(pending(moveCtx)))
			}
		})
	}
	if s.Holder != nil && !d.active().keepDisk {
		step := s.Holder.HandOver(time.Now())
		first, cancel := context.WithTimeout(ctx, firstHandOverTimeout)
		d.setRecordings(step(first, time.Now())) // before the node can count as empty
		cancel()
		moving.Go(func() {
			for wait.Sleep(moveCtx, handOverEvery) {
				d.setRecordings(step(moveCtx, time.Now()))
			}
		})
	}
	return d.awaitEmpty(ctx)
}

// awaitEmpty waits until nothing remains, the deadline passes or the drain is canceled. It reports whether the node should
// stop.
func (d *Drainer) awaitEmpty(ctx context.Context) bool {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		left := d.Remaining()
		until, _ := d.Deadline()
		d.cfg.Metrics.DrainRemaining.Set(float64(left.sessions()))
		switch {
		case left == Remaining{}:
			d.cfg.Logger.Info("empty")
			return d.mayStop()
		case d.active().signal && d.immovable(left):
			d.cfg.Logger.Info("no other node can take over", "sessions", left.sessions(), "homes", left.Homes)
			return d.mayStop()
		case time.Now().After(until):
			if !d.mayStop() {
				return false
			}
			d.cfg.Logger.Warn("drain deadline reached: closing the remaining sessions", "listeners", left.Listeners, "speakers", left.Speakers,
				"players", left.Players, "sockets", left.Sockets, "homes", left.Homes, "streams", left.Streams)
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case o := <-d.orders:
			if o.Until.IsZero() {
				return false
			}
			d.set(o)
		case <-tick.C:
		}
	}
}

// immovable reports whether nothing that remains can move. Clients need a peer that stays, and homes also need the log.
func (d *Drainer) immovable(left Remaining) bool {
	if left.Recordings > 0 { // they may be on their way to a bucket
		return false
	}
	peer := slices.ContainsFunc(d.cfg.Members.List(), func(m rotunda.Member) bool {
		return m.ID != d.cfg.Node && m.State.Up() && m.State != rotunda.Draining && !m.Unreachable
	})
	return !peer || left == Remaining{Homes: left.Homes} && !d.cfg.LogAvailable()
}

// mayStop reports whether the node may stop. If it has the only copy of a recording, the drain must have been forced.
func (d *Drainer) mayStop() bool {
	sole, _, force := d.recordings()
	switch {
	case sole == 0:
	case force:
		d.cfg.Logger.Warn("stopping with recordings that have no other copy; keep this node's data", "recordings", sole)
	default:
		d.cfg.Logger.Error("refusing to stop: recordings have no other copy; drain again with a later deadline, or with --force", "recordings", sole)
	}
	return sole == 0 || force
}

// moveClients asks all clients to reconnect to other nodes, repeatedly, until ctx ends.
func (d *Drainer) moveClients(ctx context.Context, s *Services) {
	for {
		until, _ := d.Deadline()
		var sockets sync.WaitGroup
		sockets.Go(func() { moveSockets(ctx, s, time.Until(until)/2) })
		s.API.Feeds().Move(ctx, min(time.Duration(d.Remaining().sessions())*moveEach, time.Until(until)/2))
		sockets.Wait()
		if !wait.Sleep(ctx, moveAgain) {
			return
		}
	}
}

// moveSockets asks the clients of all audio sockets to reconnect to other nodes. It spreads the requests over at most the
// given time.
func moveSockets(ctx context.Context, s *Services, within time.Duration) {
	first, sockets := rand.N(1<<16), s.Rooms.Sockets()
	paceMoves(ctx, len(sockets), within, func(i int) {
		room := sockets[i].Room()
		sockets[i].Reconnect(audiosocket.URL(s.API.Elsewhere(first+i, room, api.TargetsFor(sockets[i].Claims())), room))
	})
}

// paceMoves calls move n times, moveEach apart, or faster if the calls would not fit into within. It stops when ctx ends.
func paceMoves(ctx context.Context, n int, within time.Duration, move func(i int)) {
	start := time.Now()
	for i := range n {
		pause := min(moveEach, within/time.Duration(n))
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(start.Add(time.Duration(i) * pause))): // late timers do not accumulate
			move(i)
		}
	}
}
