package rooms

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/rooms/presence"
)

const (
	// turnoutEvery is how often a node reports changes in the rooms whose home it is. It waits turnoutEach longer for each
	// node of the mesh, so that all nodes together send some 20 messages a second.
	turnoutEvery = 2 * time.Second
	turnoutEach  = 50 * time.Millisecond
	// turnoutAgain is the number of rounds after which a node repeats everything, for new nodes. A report is believed for
	// turnoutFor rounds.
	turnoutAgain = 20
	turnoutFor   = 3 * turnoutAgain
)

// turnout is roughly how many people listen to each live room of the mesh. Each room's home reports it to all nodes. Fenced
// rooms are left out: their ids stay in their regions.
type turnout struct {
	mu     sync.Mutex // guards the rest
	told   map[rotunda.RoomID]heads
	shared map[rotunda.RoomID]int // a copy of told for callers; never changed. nil: to be made
	round  int                    // how often this node has reported
}

// heads is one report about a room.
type heads struct {
	listeners int
	round     int // when it arrived
}

// take records a report.
func (t *turnout) take(said presence.Turnout) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.told == nil {
		t.told = map[rotunda.RoomID]heads{}
	}
	for id, n := range said {
		if before, known := t.told[id]; !known || before.listeners != n {
			t.shared = nil
		}
		t.told[id] = heads{n, t.round}
	}
}

// next begins a round and drops old reports.
func (t *turnout) next() (round int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.round++
	for id, h := range t.told {
		if t.round-h.round > turnoutFor {
			delete(t.told, id)
			t.shared = nil
		}
	}
	return t.round
}

func (t *turnout) share() map[rotunda.RoomID]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.shared == nil {
		t.shared = make(map[rotunda.RoomID]int, len(t.told))
		for id, h := range t.told {
			t.shared[id] = h.listeners
		}
	}
	return t.shared
}

// Turnout returns roughly how many people listen to each live room of the mesh.
func (rs *Rooms) Turnout() map[rotunda.RoomID]int { return rs.turnout.share() }

// TellTurnout reports this node's rooms to all nodes and receives their reports, until ctx ends.
func (rs *Rooms) TellTurnout(ctx context.Context) error {
	said := presence.Turnout{}
	rs.cfg.Mesh.OnFlood(rs.cfg.TurnoutKind, func(_ rotunda.NodeID, b []byte) {
		if t, err := presence.DecodeTurnout(b); err == nil { // a newer format costs only the order of a list
			rs.turnout.take(t)
		}
	})
	for {
		every := turnoutEvery + time.Duration(len(rs.cfg.Mesh.Members()))*turnoutEach
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(every + rand.N(every/10)): // so that nodes do not all report at once
		}
		if rs.turnout.next()%turnoutAgain == 0 {
			clear(said)
		}
		own := rs.ownTurnout()
		rs.turnout.take(own)
		news := presence.Turnout{}
		for id, n := range own {
			if before, known := said[id]; !id.Fenced() && (!known || before != n) {
				news[id] = n
			}
		}
		for _, b := range news.Encode(time.Now().UnixMilli(), cascade.FloodMax) {
			if rs.cfg.Mesh.Flood(rs.cfg.TurnoutKind, b) != nil {
				clear(said) // too much at once: repeat everything
				break
			}
		}
		maps.Copy(said, news)
	}
}

// ownTurnout is how many people listen to the rooms whose home this node is.
func (rs *Rooms) ownTurnout() presence.Turnout {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	own := presence.Turnout{}
	for id, home := range rs.homes {
		if r := rs.served[id]; home && r != nil {
			if sum, b, _ := r.present.newest(); b != nil {
				own[id] = presence.Roughly(sum.Listeners)
			}
		}
	}
	return own
}
