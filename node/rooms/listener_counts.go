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
	// listenerCountsEvery is how often a node reports the changed listener counts of the rooms whose home it is. The
	// interval grows by listenerCountsPerNode for each node, so that the whole mesh sends about 20 messages a second.
	listenerCountsEvery   = 2 * time.Second
	listenerCountsPerNode = 50 * time.Millisecond
	// A node normally reports only the counts that changed. Every fullReportRounds rounds it reports all of them, so
	// that new nodes learn them too. A node discards a count that has not been reported for countExpiryRounds.
	fullReportRounds  = 20
	countExpiryRounds = 3 * fullReportRounds
)

// listenerCounts holds the approximate listener count of each live room in the mesh. Each room's home floods the count
// to all nodes. It does not flood the count of a room that is restricted to certain regions, because even the ID of
// such a room must stay within those regions.
type listenerCounts struct {
	mu      sync.Mutex // guards the fields below
	reports map[rotunda.RoomID]countReport
	cached  map[rotunda.RoomID]int // immutable snapshot of reports for callers; nil when stale
	round   int                    // number of reporting rounds so far
}

// countReport is the last reported count of a room.
type countReport struct {
	listeners int
	round     int // the round in which the report arrived
}

// record stores a report.
func (t *listenerCounts) record(reported presence.ListenerCounts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reports == nil {
		t.reports = map[rotunda.RoomID]countReport{}
	}
	for id, n := range reported {
		if before, known := t.reports[id]; !known || before.listeners != n {
			t.cached = nil
		}
		t.reports[id] = countReport{n, t.round}
	}
}

// next begins a round and drops old reports.
func (t *listenerCounts) next() (round int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.round++
	for id, h := range t.reports {
		if t.round-h.round > countExpiryRounds {
			delete(t.reports, id)
			t.cached = nil
		}
	}
	return t.round
}

func (t *listenerCounts) snapshot() map[rotunda.RoomID]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cached == nil {
		t.cached = make(map[rotunda.RoomID]int, len(t.reports))
		for id, h := range t.reports {
			t.cached[id] = h.listeners
		}
	}
	return t.cached
}

// Turnout returns the approximate listener count of each live room in the mesh.
func (rs *Rooms) Turnout() map[rotunda.RoomID]int { return rs.counts.snapshot() }

// ExchangeListenerCounts exchanges listener counts with all nodes until ctx ends.
func (rs *Rooms) ExchangeListenerCounts(ctx context.Context) error {
	reported := presence.ListenerCounts{}
	rs.cfg.Mesh.OnFlood(rs.cfg.ListenerCountsKind, func(_ rotunda.NodeID, b []byte) {
		// A message in an unknown format is ignored. That is harmless, because the counts only order room lists.
		if t, err := presence.DecodeListenerCounts(b); err == nil {
			rs.counts.record(t)
		}
	})
	for {
		every := listenerCountsEvery + time.Duration(len(rs.cfg.Mesh.Members()))*listenerCountsPerNode
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(every + rand.N(every/10)): // jitter keeps nodes from all reporting at once
		}
		if rs.counts.next()%fullReportRounds == 0 {
			clear(reported)
		}
		rs.cfg.Mesh.SetAudiences(rs.audiences())
		own := rs.ownListenerCounts()
		rs.counts.record(own)
		changed := presence.ListenerCounts{}
		for id, n := range own {
			if before, known := reported[id]; !id.Fenced() && (!known || before != n) {
				changed[id] = n
			}
		}
		for _, b := range changed.Encode(time.Now().UnixMilli(), cascade.FloodMax) {
			if rs.cfg.Mesh.Flood(rs.cfg.ListenerCountsKind, b) != nil {
				clear(reported) // the flood was refused: resend all counts next round
				break
			}
		}
		maps.Copy(reported, changed)
	}
}

// ownListenerCounts returns the listener counts of the rooms whose home is this node. Edges send no counts, so the
// standby reports in place of a home that is an edge.
func (rs *Rooms) ownListenerCounts() presence.ListenerCounts {
	edges := map[rotunda.NodeID]bool{}
	for _, m := range rs.cfg.Mesh.Members() {
		edges[m.ID] = m.Edge
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	own := presence.ListenerCounts{}
	for id, home := range rs.homes {
		s, _ := rs.cfg.Control.Room(id)
		if r := rs.served[id]; r != nil && (home || edges[s.Home]) {
			if sum, b, _ := r.present.newest(); b != nil {
				own[id] = presence.RoundCount(sum.Listeners)
			}
		}
	}
	return own
}

// audiences returns the listener counts, in the whole mesh, of the rooms that this node serves.
func (rs *Rooms) audiences() map[rotunda.RoomID]int {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	counts := make(map[rotunda.RoomID]int, len(rs.served))
	for id, r := range rs.served {
		if sum, b, _ := r.present.newest(); b != nil {
			counts[id] = sum.Listeners
		}
	}
	return counts
}
