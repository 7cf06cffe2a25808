package feed

import (
	"time"

	"rotunda"
	"rotunda/control/api/ranking"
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
)

// Evacuator generates the move events that send clients to the other side of a network partition. It is not safe for
// concurrent use.
type Evacuator struct {
	a    *Server
	sent map[*seat]time.Time // time of the last move event on each stream
}

// NewEvacuator returns an Evacuator for the server's event streams.
func (a *Server) NewEvacuator() *Evacuator { return &Evacuator{a: a} }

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
			sent[s], moves = now, append(moves, e.moveAway(s, d.To, ranking.Max))
		case was && now.Sub(last) < recallAfter:
			sent[s] = last
		case was && !e.a.seats.moving:
			moves = append(moves, move{s.stream.to, func(int) []byte { return encodeMoveTo(ranking.Entries([]rotunda.Member{e.a.cfg.Self})) }})
		}
	}
	e.sent = sent
	return moves
}

// moveAway returns a move event for the stream s. The event lists the best-ranked of the nodes in the argument to. The
// argument most is the maximum length of that list.
func (e *Evacuator) moveAway(s *seat, to []rotunda.Member, most int) move {
	id := s.stream.room
	return move{s.stream.to, func(nth int) []byte {
		edges := e.a.cfg.Across(nth, id, to)
		return encodeMoveTo(edges[:min(len(edges), most)])
	}}
}
