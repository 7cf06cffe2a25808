// Package audience tracks who is in a room, and counts listeners and reactions across the mesh. It exchanges the summaries and
// queries of package presence with other nodes, lists bots in the room's log, and lowers the hands of users who have left.
//
// It handles no audio. The room's server passes in each new state, and provides a copy of its sessions on request. A report
// on thousands of listeners is therefore computed without the server's lock.
//
// A Room has no goroutine. Its periodic work runs in Tick, and work that waits for the network runs in Config.Tasks.
// The other methods are safe for concurrent use.
//
// # Lock order
//
// Code that holds one of these locks may only take those below it:
//
//	the server's lock         Server.Sessions and Server.Answer take it, so they are called without any lock below
//	tree.mu                   held during calls into the mesh
//	cascade.Subscription.mu   of the presence stream; held while an aggregate is received
//	Room.mu
//
// tally.mu and lines.mu are innermost. localBots.mu is held while Server.Retain and its result are called, which take the lock of the node's rooms.
// The server must not hold its lock when it calls Tick, Query, Roster, FinalTotals or ConnectSocket.
package audience

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/internal/tasks"
	"rotunda/node/rooms/presence"
)

// TickEvery is how often the server should call Tick.
const TickEvery = 300 * time.Millisecond

// Config holds what the audiences of a node share. Every field is required.
type Config struct {
	Node       rotunda.NodeID
	Control    *control.Control
	Mesh       *cascade.Mesh
	Tasks      *tasks.Tasks
	Profile    func(rotunda.UserID) (people.Profile, bool)
	HandsEvery time.Duration // how often to check that queued users are still present
	Logger     *slog.Logger
}

// Server is the part of a node that holds a room's sessions.
type Server interface {
	// Sessions returns a copy of the room's sessions on this node.
	Sessions() Sessions
	// Answer handles a query from another node. ok is false if the query is not for the server.
	Answer(question []byte) (answer []byte, ok bool)
	// Retain keeps the room served until release is called. Neither call may take the server's lock.
	Retain() (release func())
}

// Sessions is a copy of a room's sessions on this node.
type Sessions struct {
	Players     []Player
	Readers     []Reader
	Speakers    []rotunda.UserID // users with a microphone session
	Suspended   []rotunda.UserID // users with a microphone session that the log has dropped
	PoorUplinks []rotunda.SSRC   // speakers whose connection is poor
}

// Player is a session that receives audio.
type Player struct {
	User      rotunda.UserID // empty for an anonymous listener and for every HTTP stream
	Holder    presence.Named // the user whose token opened the session, who appears in the list of listeners
	Address   string         // of the client; may be empty
	Bot       bool
	Connected bool
}

// Reader is a client that receives audio or captions without a media session.
type Reader struct {
	presence.Named
	Counted bool // it adds to the listener count
}

// Room tracks a room's users on this node, and the aggregate of all nodes' users.
type Room struct {
	id     rotunda.RoomID
	cfg    *Config
	server Server
	state  atomic.Pointer[room.State] // nil until the room is loaded
	dirty  atomic.Bool                // the next Tick must recompute this node's summary

	tree    tree
	tally   tally
	lines   lines
	bots    localBots
	hands   hands
	created time.Time

	nextReport time.Time // when the next report is due even without changes; owned by Tick

	mu          sync.Mutex // guards what follows; not held during calls into the mesh or the server
	followers   map[*live.Attendee]struct{}
	stays       map[rotunda.UserID]stay
	left        map[rotunda.UserID]time.Time // when absent users left
	unconnected unconnected
	refreshed   time.Time
	reactions   map[time.Duration]presence.Summary // reactions and reactors by the time since created
	questions   int                                // see SetQuestionCount
	hls         int                                // see SetHLSListeners
	counts      map[string]int                     // see SetCounts
	loud        []rotunda.SSRC                     // see SetLoud
	blasting    []rotunda.SSRC
	sum         presence.Summary
	peak        peak
	listened    listeningTime
	profiles    uint32                    // changes when a user's avatar or bio changes
	names       map[rotunda.UserID]string // current names of speakers and queued users, where the log has an older one
	view        presenceView              // what followers receive; zero until the first aggregate arrives
	json        json.RawMessage           // view, encoded
	changed     chan struct{}             // closed and replaced with each change
}

// New returns the empty audience of a room.
func New(id rotunda.RoomID, cfg *Config, server Server) *Room {
	return &Room{
		id: id, cfg: cfg, server: server, followers: map[*live.Attendee]struct{}{}, stays: map[rotunda.UserID]stay{},
		left: map[rotunda.UserID]time.Time{}, reactions: map[time.Duration]presence.Summary{}, changed: make(chan struct{}), created: time.Now(),
	}
}

// SetState sets the room's state. It takes no lock.
func (a *Room) SetState(s *room.State) {
	if a.state.Swap(s) != s {
		a.dirty.Store(true)
	}
}

// SessionsChanged makes the next Tick read the server's sessions. Call it after a player or a reader has joined or left.
func (a *Room) SessionsChanged() { a.dirty.Store(true) }

// Tick does the periodic work. It does not wait for the network, and calls must not overlap.
func (a *Room) Tick(now time.Time) {
	if a.state.Load() == nil {
		return
	}
	a.reviewRoot(now)
	a.report(now)
	a.sumListeningTime(now)
	a.syncBots(now)
	a.exchangeTally(now)
	a.exchangeWaits(now)
	a.lowerHands(now)
}

// start runs task in the background. running is set until it returns.
func (a *Room) start(running *atomic.Bool, task func(context.Context)) {
	running.Store(true)
	a.cfg.Tasks.Start(func(ctx context.Context) {
		defer running.Store(false)
		task(ctx)
	})
}
