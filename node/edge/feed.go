package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// publishEvery is how often a core node looks for changes that are not entries of a room's log.
	publishEvery = 40 * time.Millisecond
	// reviewEvery is how often it checks that each edge may still read its rooms.
	reviewEvery = time.Second
	// A subscription ends subscriptionLife after the edge last read the room. A node reads each room that it
	// follows every eventlog.CheckEvery.
	subscriptionLife = 3 * eventlog.CheckEvery
	// ticketGrace is how long an edge has to present another ticket after its user has lost access.
	ticketGrace = 3 * time.Second
	// roomsMax limits the rooms of one edge, and backlogMax the updates that wait for it. A slower edge is disconnected.
	roomsMax, backlogMax = 20_000, 1 << 15
)

// edgeState holds an edge's feed and subscriptions. It outlives the edge's feed, so that an edge which restarts learns which
// rooms it had. Its fields are guarded by Gateway.mu.
type edgeState struct {
	feed  *backlog // nil while the edge is not connected
	rooms map[rotunda.RoomID]*subscription
}

type subscription struct {
	readAt    time.Time
	holder    access.Holder // of the ticket, if the room is confidential
	lapsedAt  time.Time     // when the holder was found to have lost access; zero if they have not
	view      control.EdgeView
	decisions []string
}

// roomWatch follows one room's log for all edges.
type roomWatch struct {
	edges map[*edgeState]bool
	stop  context.CancelFunc
}

// backlog holds the updates that wait for one edge. It is not a channel, because that would allocate backlogMax updates for each edge.
type backlog struct {
	updates []update      // guarded by Gateway.mu
	ready   chan struct{} // capacity 1; signals new updates. Closed to disconnect the edge
}

// send queues an update. The caller holds Gateway.mu.
func (e *edgeState) send(u update) {
	if e.feed == nil || len(e.feed.updates) >= backlogMax {
		e.disconnect()
		return
	}
	e.feed.updates = append(e.feed.updates, u)
	wait.Notify(e.feed.ready)
}

func (e *edgeState) disconnect() {
	if e.feed != nil {
		close(e.feed.ready)
		e.feed = nil
	}
}

// edge returns the state of an edge. The caller holds g.mu.
func (g *Gateway) edge(id rotunda.NodeID) *edgeState {
	if g.edges[id] == nil {
		g.edges[id] = &edgeState{rooms: map[rotunda.RoomID]*subscription{}}
		wait.Notify(g.wake)
	}
	return g.edges[id]
}

// Serves reports whether an edge may receive a confidential room from this node. It does not block.
func (g *Gateway) Serves(edge rotunda.NodeID, id rotunda.RoomID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.edges[edge] != nil && g.edges[edge].rooms[id] != nil
}

// subscribe checks that an edge may read a room, and sends it the room's changes from now on.
func (g *Gateway) subscribe(ctx context.Context, edge peerauth.Peer, id rotunda.RoomID, tickets [][]byte) (err error) {
	if id.Valid() != nil || strings.HasPrefix(string(id), "_") { // the other streams of the log begin with an underscore
		return fmt.Errorf("%.70q is not a room: %w", id, room.ErrForbidden)
	}
	var holder access.Holder
	if id.Confidential() {
		if holder, err = g.validHolder(ctx, edge, id, tickets); err != nil {
			return err
		}
	} else if _, listed := g.cfg.Control.Directory.Room(id); !listed {
		if head, err := g.cfg.Log.Head(ctx, id); err != nil || head.Seq == 0 {
			return err // requests for rooms that do not exist must not use up the edge's share
		}
	}
	if listed, _ := g.cfg.Control.Directory.Room(id); listed.State != room.Live && !g.Serves(edge.ID, id) {
		_, _ = g.cfg.Control.Get(ctx, id) // applies the deletions of users, which an edge cannot do; the edge's own read reports any error
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.edge(edge.ID)
	if e.rooms[id] == nil {
		if len(e.rooms) >= roomsMax || g.ctx.Err() != nil {
			return fmt.Errorf("%w: an edge can serve %d rooms", eventlog.ErrUnavailable, roomsMax)
		}
		e.rooms[id] = &subscription{}
		g.watch(id).edges[e] = true
	}
	s := e.rooms[id]
	s.readAt, s.holder, s.lapsedAt = time.Now(), holder, time.Time{}
	g.publishRoom(e, id, s)
	return nil
}

// watch returns the watch of a room, and starts it if there is none. The caller holds g.mu.
func (g *Gateway) watch(id rotunda.RoomID) *roomWatch {
	if w := g.watches[id]; w != nil {
		return w
	}
	ctx, stop := context.WithCancel(g.ctx)
	w := &roomWatch{map[*edgeState]bool{}, stop}
	g.watches[id] = w
	g.tasks.Go(func() {
		for {
			_ = g.cfg.Log.Listen(ctx, id, func(_ rotunda.RoomID, entries []eventlog.Entry) error { // it fails only if the log is closed
				g.Forward(id, entries)
				return nil
			})
			if !wait.Sleep(ctx, time.Second) {
				return
			}
		}
	})
	return w
}

// Forward sends entries of a room's log to the edges that follow the room. They ignore those that they already have.
func (g *Gateway) Forward(id rotunda.RoomID, entries []eventlog.Entry) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if w := g.watches[id]; w != nil {
		for e := range w.edges {
			e.send(update{Room: id, Entries: entries})
		}
	}
}

// unsubscribe ends a subscription. The caller holds g.mu.
func (g *Gateway) unsubscribe(e *edgeState, id rotunda.RoomID) {
	delete(e.rooms, id)
	e.send(update{Heads: []eventlog.Head{{Room: id, Retired: true}}})
	w := g.watches[id]
	if delete(w.edges, e); len(w.edges) == 0 {
		w.stop()
		delete(g.watches, id)
	}
}

// connect replaces an edge's feed, and returns the new one with its first update.
func (g *Gateway) connect(id rotunda.NodeID) (*edgeState, *backlog, update) {
	live := g.cfg.Control.Directory.List(room.Live)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.publishMesh()
	e := g.edge(id)
	e.disconnect()
	e.feed = &backlog{ready: make(chan struct{}, 1)}
	first := update{Status: new(g.status), Policy: g.policy, Refusals: &people.RefusalChange{Reset: true, Added: g.refusals}}
	addHead := func(room rotunda.RoomID, view *control.EdgeView) {
		if head, ok := g.cfg.Control.HeadForEdge(room, view); ok {
			first.Heads = append(first.Heads, head)
		}
	}
	for room, s := range e.rooms {
		if s.view, s.decisions = (control.EdgeView{}), nil; !room.Confidential() {
			addHead(room, &s.view)
		}
	}
	for _, s := range live.Entries() {
		if s.Home == id && e.rooms[s.ID] == nil && !s.ID.Confidential() {
			addHead(s.ID, new(control.EdgeView))
		}
	}
	return e, e.feed, first
}

func (g *Gateway) serveFeed(w http.ResponseWriter, r *http.Request) {
	if !wait.Closed(g.cfg.People.Ready()) {
		http.Error(w, "this node is starting", http.StatusServiceUnavailable)
		return
	}
	e, feed, first := g.connect(peerOf(r.Context()).ID)
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if e.feed == feed {
			e.disconnect()
		}
	}()
	out, flusher := json.NewEncoder(w), http.NewResponseController(w)
	for updates, open := []update{first}, true; open; {
		for _, u := range updates {
			if out.Encode(u) != nil {
				return
			}
		}
		if flusher.Flush() != nil {
			return
		}
		select {
		case _, open = <-feed.ready:
			g.mu.Lock()
			updates, feed.updates = feed.updates, nil
			g.mu.Unlock()
		case <-r.Context().Done():
			return
		case <-g.ctx.Done():
			return
		}
	}
}

// publish sends the edges what has changed, and ends their outdated subscriptions, until ctx ends.
func (g *Gateway) publish(ctx context.Context) error {
	for reviewed := time.Now(); wait.Sleep(ctx, publishEvery); {
		if time.Since(reviewed) >= reviewEvery {
			g.review(ctx)
			reviewed = time.Now()
		}
		g.mu.Lock()
		g.publishMesh()
		for _, e := range g.edges {
			for id, s := range e.rooms {
				g.publishRoom(e, id, s)
			}
		}
		idle := len(g.edges) == 0
		g.mu.Unlock()
		if idle {
			wait.Receive(ctx, g.wake)
		}
	}
	return nil
}

// publishMesh sends changes of the log's state and of the refusals to all edges. The caller holds g.mu.
func (g *Gateway) publishMesh() {
	var u update
	status := logStatus{ID: g.cfg.Log.ID()}
	if !g.cfg.Control.Available() {
		status.Error = fmt.Sprintf("core node %s cannot write to it", g.cfg.Self.ID)
	}
	if status != g.status {
		g.status, u.Status = status, &status
	}
	if version := g.cfg.People.RefusalsVersion(); version != g.version {
		now := g.cfg.People.Refusals()
		if change, changed := now.Since(g.refusals); changed {
			u.Refusals = &change
		}
		g.refusals, g.version = now, version
	}
	if u.Status != nil || u.Refusals != nil {
		for _, e := range g.edges {
			e.send(u)
		}
	}
}

// publishRoom sends an edge the changes of a room's summary and its offline decisions. The caller holds g.mu.
func (g *Gateway) publishRoom(e *edgeState, id rotunda.RoomID, s *subscription) {
	u := update{Decisions: g.cfg.Control.DecisionsForEdge(id, &s.decisions)}
	if head, changed := g.cfg.Control.HeadForEdge(id, &s.view); changed {
		u.Heads = []eventlog.Head{head}
	}
	if u.Decisions != nil || u.Heads != nil {
		e.send(u)
	}
}

// review ends the subscriptions that edges no longer use, or for which they have no admitted user.
func (g *Gateway) review(ctx context.Context) {
	type confided struct {
		edge   *edgeState
		room   rotunda.RoomID
		holder access.Holder
	}
	var check []confided
	available := g.cfg.Control.Available() // edges do not read during an outage
	g.mu.Lock()
	for id, e := range g.edges {
		for room, s := range e.rooms {
			unused := time.Since(s.readAt) > subscriptionLife && (available || e.feed == nil)
			if unused || !s.lapsedAt.IsZero() && time.Since(s.lapsedAt) >= ticketGrace {
				g.unsubscribe(e, room)
			} else if room.Confidential() && s.lapsedAt.IsZero() {
				check = append(check, confided{e, room, s.holder})
			}
		}
		if e.feed == nil && len(e.rooms) == 0 {
			delete(g.edges, id)
		}
	}
	g.mu.Unlock()
	g.cfg.Mesh.RecheckEdges()
	for _, c := range check {
		if g.admits(ctx, c.room, c.holder) {
			continue
		}
		g.mu.Lock()
		if s := c.edge.rooms[c.room]; s != nil && s.holder == c.holder {
			s.lapsedAt = time.Now()
			c.edge.send(update{Room: c.room})
		}
		g.mu.Unlock()
	}
}
