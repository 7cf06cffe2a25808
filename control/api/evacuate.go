package api

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/live"
)

const (
	// moveRepeatInterval is the interval between move events to a listener who has not left.
	moveRepeatInterval = 5 * time.Second
	// recallAfter is how long a client is given to reach another node before it is asked to return to this one.
	recallAfter = 10 * time.Second
	// stageTargetsMax is the maximum number of nodes in a move event for a user on stage. The list is short so that, if
	// all of them are down, the client can try each and still return here before it gives up.
	stageTargetsMax = 3
	// isolatedLoadTimeout is how long an isolated node tries to load a room before it redirects the client.
	isolatedLoadTimeout = time.Second
)

// Evacuator generates the move events that send clients to the other side of a network partition. It is not safe for
// concurrent use.
type Evacuator struct {
	a    *API
	sent map[*seat]time.Time // time of the last move event on each stream
}

// NewEvacuator returns an Evacuator for the API's event streams.
func (a *API) NewEvacuator() *Evacuator { return &Evacuator{a: a} }

// Due returns the move events to send now. For a listener, the event repeats every moveRepeatInterval. If a client no
// longer has to move and is still connected recallAfter its last move event, it evidently could not reach the other
// nodes. It then gets a move event that points back to this node.
func (e *Evacuator) Due(now time.Time, rooms map[rotunda.RoomID]live.Departure) Moves {
	if len(rooms)+len(e.sent) == 0 {
		return nil
	}
	var moves Moves
	sent := map[*seat]time.Time{}
	e.a.seats.mu.Lock()
	defer e.a.seats.mu.Unlock()
	for s := range e.a.seats.open {
		d := rooms[s.stream.room]
		mustMove, onStage := d.Stage[s.claims.User]
		last, was := e.sent[s]
		switch {
		case s.stream.to == nil:
		case mustMove:
			sent[s], moves = now, append(moves, e.moveAway(s, d.To, stageTargetsMax))
		case d.Listeners && !onStage && now.Sub(last) >= moveRepeatInterval:
			sent[s], moves = now, append(moves, e.moveAway(s, d.To, edgesMax))
		case was && now.Sub(last) < recallAfter:
			sent[s] = last
		case was && !e.a.seats.moving:
			moves = append(moves, move{s.stream.to, func(int) []byte { return encodeMoveTo(entriesOf([]rotunda.Member{e.a.cfg.Self})) }})
		}
	}
	e.sent = sent
	return moves
}

// moveAway returns a move event for the stream s. The event lists the best-ranked of the nodes in the argument to. The
// argument most is the maximum length of that list.
func (e *Evacuator) moveAway(s *seat, to []rotunda.Member, most int) move {
	to = e.a.TargetsIn(s.stream.room).among(to)
	return move{s.stream.to, func(nth int) []byte {
		edges := e.a.rankTargets(to, nth)
		return encodeMoveTo(edges[:min(len(edges), most)])
	}}
}

// rankTargets ranks members on the other side of a partition for the nth client. It includes members that gossip
// reports as dead, because a client may be able to reach them even though this node cannot.
func (a *Router) rankTargets(members []rotunda.Member, nth int) []edgeEntry {
	self, _ := a.view()
	members = slices.Clone(members)
	for i := range members {
		if members[i].State != rotunda.Draining {
			members[i].State = rotunda.Alive
		}
	}
	return inTurn(self, members, nth)
}

// Exits returns the base URLs of those of members that accept sessions, best first. The members are on the other side of a
// partition.
func (a *Router) Exits(members []rotunda.Member, t Targets) []string {
	return urlsOf(a.rankTargets(t.among(members), rand.Int()))
}

func urlsOf(edges []edgeEntry) (urls []string) {
	for _, e := range edges {
		urls = append(urls, e.URL)
	}
	return urls
}

// AddAlternatives adds the base URLs of more nodes to a redirect, for clients that cannot reach its target.
func AddAlternatives(h http.Header, bases []string) {
	for _, base := range bases {
		h.Add("Link", "<"+base+`>; rel="alternate"`)
	}
}

// fallbackNodes returns the nodes on the other side of a partition that a client should try instead of this one. It
// returns nil unless this node is isolated and cannot load the room.
func (a *Router) fallbackNodes(ctx context.Context, id rotunda.RoomID) []edgeEntry {
	edges := a.exits(ctx, id)
	if len(edges) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, isolatedLoadTimeout)
	defer cancel()
	if _, err := a.cfg.Control.Get(ctx, id); !errors.Is(err, control.ErrUnavailable) {
		return nil
	}
	return edges
}

// exits returns the nodes on the other side of a partition that may serve a room, or nil if this node is not isolated.
func (a *Router) exits(ctx context.Context, id rotunda.RoomID) []edgeEntry {
	if a.cfg.Lost == nil {
		return nil
	}
	lost := a.cfg.Lost()
	if len(lost) == 0 {
		return nil
	}
	f, _ := a.cfg.Control.Fence(id) // if this node does not know the room's regions, the client's next node enforces them
	return a.rankTargets(TargetsOf(ctx).among(f.Within(lost)), rand.Int())
}
