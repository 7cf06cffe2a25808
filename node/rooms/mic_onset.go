package rooms

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/rooms/desired"
)

// A gated client sends from the moment at which its user unmutes, and the gate keeps that speech until the log has confirmed the unmute.
// The other nodes drop a speaker's frames until they have applied the unmute too, and must first subscribe to a new stream. The
// kept speech waits for both.

const (
	// onsetMargin allows for another node that applies an unmute later than its distance from the log explains.
	onsetMargin = 40 * time.Millisecond
	// subscribeMax limits the wait for the subscriptions to a new stream.
	subscribeMax = time.Second
	// dialRoundTrips is how many round trips a subscription takes if the nodes have no link yet.
	dialRoundTrips = 3
)

// releaseOnsets schedules the release of the microphones that have just opened. The caller holds r.mu, and has applied the state.
func (r *server) releaseOnsets(view desired.Room) {
	for _, m := range r.mics {
		m.mu.Lock()
		waits, published := m.gate.AwaitsRelease(), m.published
		m.mu.Unlock()
		if !waits {
			continue
		}
		at := time.Now()
		if others := r.otherReceivers(view); len(others) > 0 {
			if at.Sub(published) < subscribeMax {
				at = at.Add(max(0, published.Add(r.subscribeTime(others)).Sub(at)))
			}
			at = at.Add(onsetMargin)
		}
		m.releaseAt(at)
	}
}

// otherReceivers returns the other nodes that subscribe to the room's microphones: the home, and those of the speakers.
func (r *server) otherReceivers(view desired.Room) []rotunda.NodeID {
	nodes := []rotunda.NodeID{view.Home}
	for _, s := range view.Speakers {
		nodes = append(nodes, s.Node)
	}
	return slices.DeleteFunc(nodes, func(n rotunda.NodeID) bool { return n == r.cfg.Node || n == "" })
}

// subscribeTime estimates how long after this node has published a stream the subscriptions of the given nodes have arrived. A node
// receives the log's event at most half a round trip after this one, and its subscription takes the other half.
func (r *server) subscribeTime(nodes []rotunda.NodeID) (longest time.Duration) {
	times, members := map[rotunda.NodeID]time.Duration{}, r.cfg.Mesh.Members()
	if self := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == r.cfg.Node }); self >= 0 {
		for _, m := range members {
			times[m.ID] = dialRoundTrips * m.Coordinate.Distance(members[self].Coordinate)
		}
	}
	for _, l := range r.cfg.Mesh.Links() {
		if l.Up {
			times[l.Peer] = l.RTT
		}
	}
	for _, n := range nodes {
		longest = max(longest, times[n])
	}
	return min(longest, subscribeMax)
}

func (m *mic) releaseAt(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = time.Now()
	m.gate.ReleaseAt(at)
	m.scheduleTick()
}

// discardOnset drops the speech that waits for an unmute.
func (m *mic) discardOnset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = time.Now()
	m.gate.DiscardOnset()
}
