// Package rooms runs this node's part of each room. It follows the room's log, holds the sessions of the people on this node,
// and publishes, pulls and mixes what package duty asks for.
//
// Everything that a Rooms starts ends before the node's background tasks do. Its methods may be called concurrently.
package rooms

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/internal/tasks"
	"rotunda/node/media"
	"rotunda/node/recording"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
	"rotunda/node/rooms/presence"
)

// Config is what rooms need from their node. Every field is required unless its comment has a default.
type Config struct {
	Node    rotunda.NodeID
	Region  rotunda.Region
	Control *control.Control
	Mesh    *cascade.Mesh
	Monitor *cascade.Monitor // nil: partitions are not detected
	Media   *media.Server
	Ways    func(room.Hitless) []cascade.Option // how a room's program, and what is mixed into it, travels
	Tasks   *tasks.Tasks
	Profile func(rotunda.UserID) (people.Profile, bool)
	// Forgotten is when somebody deleted their profile, and when anybody did last; zero: not lately.
	Forgotten func(rotunda.UserID) (at, latest time.Time)
	Refused   func(token.Claims) error // why a token is no longer valid, or nil
	Players   func() int               // how many players of URLs may be open

	Recordings *recording.Store // nil: no room is recorded here

	TurnoutKind uint8         // the kind of the floods that report listeners
	Patient     bool          // also where the node is short of time all voices are mixed, and no room is given away for it
	HandsEvery  time.Duration // how often to check that people in the queue are still here; 0: presence.HandsEvery

	Metrics *metrics.Set
	Logger  *slog.Logger
}

// Rooms are the rooms that this node has a part in: it holds a session of each, or is its home or standby.
type Rooms struct {
	cfg    *Config
	clocks clocks

	mu     sync.Mutex // guards what follows, and refs of every server
	served map[rotunda.RoomID]*server
	homes  map[rotunda.RoomID]bool      // held because this node is home (true) or standby (false)
	looked map[rotunda.RoomID]time.Time // when somebody last looked at a room from outside, if that holds it

	rings    atomic.Int32 // how many more rooms may keep their last minute
	rewinds  rewinds
	turnout  turnout
	sessions struct{ listeners, speakers, players atomic.Int32 }
	holders  holders
	looks    *rate.Limiter // limits maySpeak
}

// New returns the rooms of a node that serves none yet.
func New(cfg Config) *Rooms {
	cfg.HandsEvery = cmp.Or(cfg.HandsEvery, presence.HandsEvery)
	rs := &Rooms{
		cfg: &cfg, clocks: newClocks(), served: map[rotunda.RoomID]*server{}, homes: map[rotunda.RoomID]bool{}, looked: map[rotunda.RoomID]time.Time{},
		holders: holders{refused: cfg.Refused, open: map[closer]token.Claims{}}, looks: rate.NewLimiter(lookAgain, lookAgain),
	}
	rs.rings.Store(rewindRoomsMax)
	return rs
}

// hold returns a room's server, and starts it if needed. The server lives until each hold is released.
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
	fan := rs.cfg.Media.Room()
	r := &server{
		id: id, cfg: rs.cfg, clocks: rs.clocks, fan: fan, audience: newAudience(rs.cfg.Metrics, fan, uint16(rand.Uint32()), rand.Uint32()),
		known: make(chan struct{}), mics: map[rotunda.UserID]*mic{}, voices: map[rotunda.UserID]struct{}{}, leaving: map[*home]struct{}{},
		enforced: &enforcement{metrics: rs.cfg.Metrics},
	}
	r.life, r.end = context.WithCancel(context.Background())
	r.hand = rs.clocks.hand(r.attend)
	r.present = newPresent(r)
	r.audience.enforced, r.audience.onNewer, r.audience.tape.spare = r.enforced, r.outdone, &rs.rings
	r.keep = func() func() { held := rs.hold(id); return func() { rs.release(held) } }
	r.stage = pulls{
		mesh: rs.cfg.Mesh, logger: rs.cfg.Logger,
		sink:  func(now time.Time, p desired.Pull, f *rotunda.Frame) { r.audience.voice(now, voiceOf(p), f) },
		begin: func(desired.Pull) {},
		gone:  func(p desired.Pull) { r.audience.voiceGone(voiceOf(p)) },
	}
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
	// lookedFor is how long a node keeps a part in a room after somebody looked at it. The lobby looks every 15 s.
	lookedFor = 20 * time.Second
	// lookedMax is how many rooms are held for that reason.
	lookedMax = 256
)

// look returns a room's server for somebody who looks from outside, or nil. If there is none, the node joins the room for a
// while, so that the next look has an answer.
func (rs *Rooms) look(id rotunda.RoomID) *server {
	rs.mu.Lock()
	r := rs.served[id]
	_, held := rs.looked[id]
	begins := r == nil && len(rs.looked) < lookedMax
	if held || begins {
		rs.looked[id] = time.Now()
	}
	rs.mu.Unlock()
	if begins && !held {
		rs.cfg.Tasks.Start(func(context.Context) { rs.holdLooked(rs.hold(id), lookedFor) })
	}
	return r
}

// holdLooked releases a room when nobody has looked at it for lookedFor; wait is how long that takes at least.
func (rs *Rooms) holdLooked(r *server, wait time.Duration) {
	time.AfterFunc(wait, func() {
		rs.mu.Lock()
		wait := time.Until(rs.looked[r.id].Add(lookedFor))
		if wait <= 0 {
			delete(rs.looked, r.id)
		}
		rs.mu.Unlock()
		if wait > 0 {
			rs.holdLooked(r, wait)
			return
		}
		rs.release(r)
	})
}

// recoverMax is how long a starting node looks for its old rooms before it serves anyway.
const recoverMax = 10 * time.Second

// Recover tells the log that this node has restarted: its microphone sessions are gone, and its programs begin anew. Call it
// before the first session opens.
func (rs *Rooms) Recover(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-rs.cfg.Control.RoomsChanged(): // the directory has been read
	}
	ctx, cancel := context.WithTimeout(ctx, recoverMax)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(8)
	for _, s := range rs.cfg.Control.Rooms() {
		if s.State == room.Live {
			g.Go(func() error { return rs.recoverRoom(ctx, s) })
		}
	}
	if err := g.Wait(); err != nil {
		rs.cfg.Logger.Warn("restart of this node not recorded in every room", "error", err)
	}
}

func (rs *Rooms) recoverRoom(ctx context.Context, s control.Summary) error {
	state, err := rs.cfg.Control.Get(ctx, s.ID)
	if err != nil {
		return fmt.Errorf("room %s: %w", s.ID, err)
	}
	left := slices.ContainsFunc(state.Stage(), func(p room.Participant) bool {
		return p.Live && p.Node == rs.cfg.Node || slices.Contains(p.Nodes, rs.cfg.Node)
	})
	if !left && state.Home != rs.cfg.Node && state.Standby.Node != rs.cfg.Node {
		return nil
	}
	if _, err := rs.cfg.Control.Do(ctx, s.ID, room.Actor{System: true}, room.Restart{Node: rs.cfg.Node}); err != nil {
		return fmt.Errorf("room %s: %w", s.ID, err)
	}
	rs.cfg.Logger.Info("restart recorded in a room", "room", s.ID, "home", state.Home == rs.cfg.Node)
	return nil
}

// Run keeps the rooms whose home or standby this node is, until ctx ends.
func (rs *Rooms) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return rs.clocks.run(ctx) })
	var seen uint64
	for {
		if placed := rs.cfg.Control.Placements(); placed != seen {
			seen = placed
			rs.keepHomes()
		}
		select {
		case <-ctx.Done():
			return g.Wait()
		case <-rs.cfg.Control.RoomsChanged():
		}
	}
}

// keepHomes holds the rooms whose home or standby this node is, and releases the others.
func (rs *Rooms) keepHomes() {
	live := rs.cfg.Control.List(room.Live)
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
	for _, r := range over { // go on until the new home is heard
		if !rs.cfg.Tasks.Start(func(ctx context.Context) {
			select {
			case <-ctx.Done():
			case <-time.After(2 * failover.AfterMax):
			}
			rs.release(r)
		}) {
			rs.release(r)
		}
	}
}
