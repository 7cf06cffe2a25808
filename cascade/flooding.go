package cascade

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/flood"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

// FloodMax is the longest payload of a flood, in octets.
const FloodMax = wire.FloodMax

// A flood of graftKind is not forwarded. It asks the receiver to treat the sender as a neighbor for graftFor, as in Plumtree.
const (
	graftKind = 0
	graftFor  = 5 * time.Second
)

// Flood sends payload to every node of the mesh that has a link to another or can be dialled; each of them hands it to its
// OnFlood of that kind, once. This node does not hear it. It never blocks. Payloads that are the same are one message: who
// wants to say something again says it differently. The payload must not be changed after the call. Kinds count from 1.
//
// Nodes that cannot be reached now hear it if they are back within a minute.
func (m *Mesh) Flood(kind uint8, payload []byte) error {
	if len(payload) < 1 || len(payload) > FloodMax {
		return ErrTooLong
	}
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.floodsOf(kind).Start(now, wire.Flood{Kind: kind, Payload: payload}) {
		return ErrTooMany
	}
	m.spreadKind(kind, now)
	return nil
}

// OnFlood has f called with every message of a kind that other nodes flood. from is the neighbour that handed it on, not
// who began: what counts has to be proved by the payload, which f must not change. f is called on the goroutine that reads
// the link and must not block. Messages of a
// kind that nobody asks for are handed on all the same.
func (m *Mesh) OnFlood(kind uint8, f func(from rotunda.NodeID, payload []byte)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard[kind] = f
}

// overlays holds the graphs along which floods travel. All kinds use cores, so that edges cannot keep a message from a core node.
// The kinds that edges receive also use all.
type overlays struct{ cores, all flood.Overlay }

// overlay returns the overlays of the current members. The caller holds m.mu.
func (m *Mesh) overlay() *overlays {
	if m.overlays == nil {
		m.overlays = &overlays{all: flood.NewOverlay(m.cfg.Self, m.members)}
		if !m.cfg.Self.Edge {
			m.overlays.cores = flood.NewOverlay(m.cfg.Self, rotunda.Cores(m.members))
		}
	}
	return m.overlays
}

// floodsOf returns the state of a kind. Kinds share no limits, so one cannot displace another. The caller holds m.mu.
func (m *Mesh) floodsOf(kind uint8) *flood.Core {
	if m.floods[kind] == nil {
		m.floods[kind] = flood.New()
	}
	return m.floods[kind]
}

// flooded handles a message that arrived through a port.
func (m *Mesh) flooded(port relay.Port, msg wire.Flood, now time.Time) {
	m.mu.Lock()
	l := m.ports[port]
	if l == nil || !m.carries(l.Edge, m.cfg.Self.Edge, msg.Kind) { // nil if the link has just ended
		m.mu.Unlock()
		return
	}
	if msg.Kind == graftKind {
		m.peer(l.Peer.ID).graftedUntil = now.Add(graftFor)
		m.mu.Unlock()
		return
	}
	drop := m.floodsOf(msg.Kind).Arrive(now, port, l.Peer.ID, msg)
	if drop == "" {
		m.spreadKind(msg.Kind, now)
	}
	m.peer(l.Peer.ID).busyAt = now
	f := m.heard[msg.Kind]
	m.mu.Unlock()
	switch {
	case drop == flood.DropDuplicate: // expected, because several neighbors send it
	case drop != "":
		m.dropped(string(drop))
	case f != nil:
		f(l.Peer.ID, msg.Payload)
	}
}

// spread sends the recent messages to the neighbors that lack them. It runs when a link starts or fails, and every second, which
// repairs the overlay after failures and changes of membership. The caller holds m.mu.
func (m *Mesh) spread(now time.Time) {
	for _, kind := range slices.Sorted(maps.Keys(m.floods)) { // decisions first, because all kinds share a link's queue
		if m.floods[kind].Active(now) {
			m.spreadKind(kind, now)
		}
	}
}

// spreadKind is spread for one kind. To save hops, the origin of a message also sends it to every node of a small mesh, and on the links
// that carry streams, which lead to the nodes that a mute concerns. In a small mesh, two broken links can cut a node off from its neighbors, so
// all nodes also forward on the links that are open.
func (m *Mesh) spreadKind(kind uint8, now time.Time) {
	graphs := []flood.Overlay{m.overlay().cores}
	if slices.Contains(m.cfg.EdgeFloods, kind) {
		graphs = append(graphs, m.overlay().all)
	}
	for _, o := range graphs {
		for _, n := range o.Neighbors(m.failed) {
			m.offer(kind, n, false, now)
		}
		for _, n := range o.Direct() {
			p := m.peers[n.ID]
			m.offer(kind, n, p == nil || p.link == nil, now)
		}
	}
	for port, l := range m.ports {
		if grafted := now.Before(m.peer(l.Peer.ID).graftedUntil); grafted || m.core.Busy(port) {
			m.offer(kind, flood.Node{ID: l.Peer.ID, Edge: l.Edge}, !grafted, now)
		}
	}
}

// offer sends a node the recent messages that it lacks, or requests a link to it.
func (m *Mesh) offer(kind uint8, to flood.Node, ownOnly bool, now time.Time) {
	if !m.carries(m.cfg.Self.Edge, to.Edge, kind) {
		return
	}
	m.floods[kind].Offer(to.ID, ownOnly, func(msg wire.Flood) bool {
		p := m.peer(to.ID)
		if p.link == nil {
			m.requestLink(p, now)
			return false
		}
		p.busyAt = now // keep the link for the next message
		return m.carries(m.cfg.Self.Edge, p.link.Edge, kind) && p.link.Flood(msg)
	})
}

// failed reports whether a peer is unreachable, or its latest link or dial has failed. The caller holds m.mu.
func (m *Mesh) failed(id rotunda.NodeID) bool {
	p := m.peers[id]
	if p != nil && p.link != nil {
		return p.suspect
	}
	return p != nil && p.failed() || !m.partition.Load().Reaches(id)
}

// keepOverlay keeps a core node's links to its neighbors open if messages need several hops, so that a ban does not wait for a
// handshake at each. It asks those that replace failed neighbors to forward to this node. It runs every second. The caller holds m.mu.
func (m *Mesh) keepOverlay(now time.Time) {
	if m.cfg.Self.Edge || m.overlay().cores.Direct() != nil {
		return
	}
	for _, n := range m.overlay().cores.Neighbors(m.failed) {
		m.keepLink(n.ID, now)
	}
	for _, n := range m.overlay().cores.Substitutes(m.failed) {
		if l := m.peer(n.ID).link; l != nil {
			l.Flood(wire.Flood{Kind: graftKind, Payload: binary.AppendVarint(nil, now.Unix())}) // a link discards repeated payloads
		}
	}
}

// resendFloods makes spread send the recent messages to a peer again. The caller holds m.mu.
func (m *Mesh) resendFloods(id rotunda.NodeID, now time.Time) {
	for _, c := range m.floods {
		c.Reset(id)
	}
	m.spread(now)
}

// greet handles a peer's hello.
func (m *Mesh) greet(port relay.Port, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.ports[port]; l != nil {
		m.resendFloods(l.Peer.ID, now)
	}
}
