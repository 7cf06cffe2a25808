package api

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
)

const (
	// evacuateAgain is the interval between move events to a listener who has not left.
	evacuateAgain = 5 * time.Second
	// recallAfter is how long a client may take to reach another node.
	recallAfter = 10 * time.Second
	// stageExitsMax is how many nodes are offered to a user on stage. If all are down, the client must have time to try each and return before it
	// gives up.
	stageExitsMax = 3
	// loadMax is how long an isolated node tries to load a room before it redirects the client.
	loadMax = time.Second
	// sentOn is the query parameter that marks a redirected media request. Such a request is not redirected again.
	sentOn = "sent-on"
)

// Departure says which clients of a room must move to the other side of a partition.
type Departure struct {
	To        []rotunda.Member
	Listeners bool                    // all clients that are not on stage
	Stage     map[rotunda.UserID]bool // the users on stage; true: this one moves
}

// Evacuator turns departures into move events. It is not safe for concurrent use.
type Evacuator struct {
	a    *API
	sent map[*seat]time.Time // when a feed got its last move event
}

// NewEvacuator returns an Evacuator of a's event feeds.
func (a *API) NewEvacuator() *Evacuator { return &Evacuator{a: a} }

// Due returns the move events to send now. A listener gets one every evacuateAgain. A client that is no longer asked to leave and
// is still here recallAfter its last one could not reach the other nodes, so it gets a move event that names this node.
func (e *Evacuator) Due(now time.Time, rooms map[rotunda.RoomID]Departure) Moves {
	if len(rooms)+len(e.sent) == 0 {
		return nil
	}
	var moves Moves
	sent := map[*seat]time.Time{}
	e.a.seats.mu.Lock()
	defer e.a.seats.mu.Unlock()
	for s := range e.a.seats.open {
		d := rooms[s.stream.room]
		asked, onStage := d.Stage[s.claims.User]
		last, was := e.sent[s]
		switch {
		case s.stream.to == nil:
		case asked:
			sent[s], moves = now, append(moves, e.away(s, d.To, stageExitsMax))
		case d.Listeners && !onStage && now.Sub(last) >= evacuateAgain:
			sent[s], moves = now, append(moves, e.away(s, d.To, edgesMax))
		case was && now.Sub(last) < recallAfter:
			sent[s] = last
		case was && !e.a.seats.moving:
			moves = append(moves, move{s.stream.to, func(int) []byte { return encodeMoveTo(entriesOf([]rotunda.Member{e.a.cfg.Self})) }})
		}
	}
	e.sent = sent
	return moves
}

// away returns a move event that lists up to most of the members.
func (e *Evacuator) away(s *seat, to []rotunda.Member, most int) move {
	return move{s.stream.to, func(nth int) []byte {
		edges := e.a.exits(to, nth)
		return encodeMoveTo(edges[:min(len(edges), most)])
	}}
}

// exits ranks members on the other side of a partition for the nth client. It ignores whether gossip considers them alive.
func (a *API) exits(members []rotunda.Member, nth int) []edgeEntry {
	self, _ := a.view()
	members = slices.Clone(members)
	for i := range members {
		if members[i].State != rotunda.Draining {
			members[i].State = rotunda.Alive
		}
	}
	return inTurn(self, members, nth)
}

// Exit returns the base URL of one of members, which are on the other side of a partition; "" if none accepts sessions.
func (a *API) Exit(members []rotunda.Member) string {
	if edges := a.exits(members, rand.Int()); len(edges) > 0 {
		return edges[0].URL
	}
	return ""
}

// unloadable returns the nodes to ask instead if this node is isolated and cannot load a room.
func (a *API) unloadable(ctx context.Context, id rotunda.RoomID) []edgeEntry {
	if a.cfg.Lost == nil {
		return nil
	}
	lost := a.cfg.Lost()
	if len(lost) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, loadMax)
	defer cancel()
	if _, err := a.cfg.Control.Get(ctx, id); !errors.Is(err, control.ErrUnavailable) {
		return nil
	}
	f, _ := a.cfg.Control.Fence(id) // if the residency is unknown here, the next node enforces it
	return a.exits(f.Within(lost), rand.Int())
}

// sendOn answers a request for a room that this isolated node cannot load. Players are redirected once, and all other clients
// get a problem that lists edges.
func sendOn(w http.ResponseWriter, r *http.Request, edges []edgeEntry) {
	secure(w.Header())
	share(w.Header())
	media := slices.ContainsFunc([]string{"/whep", "/whip", "/listen.opus"}, func(s string) bool { return strings.HasSuffix(r.URL.Path, s) })
	if query := r.URL.Query(); !query.Has(sentOn) && r.Header.Get("Origin") == "" && (media || r.Header.Get("Sec-Fetch-Mode") == "") {
		to := *r.URL
		if media {
			query.Set(sentOn, "")
			to.RawQuery = query.Encode()
		}
		w.Header().Set("Location", edges[0].URL+to.RequestURI())
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	p := rule{slug: "elsewhere", title: "This node is cut off from the room; use another node", retry: time.Second}.problem(http.StatusServiceUnavailable)
	p.Edges = edges
	WriteProblem(w, r, p)
}
