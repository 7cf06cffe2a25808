package cascade

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/plan"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

// Edges are not trusted with confidential rooms that they do not serve. Such a room's streams are relayed only by core nodes.
// An edge pulls them only through its own core node, which knows the rooms that it serves.

// Cores is like Members, without the edges.
func (m *Mesh) Cores() []rotunda.Member {
	return slices.DeleteFunc(m.Members(), func(n rotunda.Member) bool { return n.Edge })
}

// busyEdge reports whether this node is an edge that is short of CPU. It then postpones handshakes whose failure would only cause more of them.
func (m *Mesh) busyEdge() bool { return m.cfg.Self.Edge && m.gossip.Busy() }

// DialUplink connects this node, an edge, to a core node, which may be silent for patience.
func (m *Mesh) DialUplink(ctx context.Context, core rotunda.Member, patience time.Duration) (*link.Uplink, error) {
	if core.Edge {
		return nil, fmt.Errorf("%s is an edge", core.ID)
	}
	return m.endpoint.DialUplink(ctx, core.Addresses.Cascade, peerauth.Identity{Region: core.Region, ID: core.ID}, patience)
}

// OnUplink makes f accept the streams that edges open to this node. f must not block for long.
func (m *Mesh) OnUplink(f func(*link.UplinkStream)) { m.onUplink.Store(&f) }

func (m *Mesh) acceptUplink(s *link.UplinkStream) {
	if f := m.onUplink.Load(); f != nil {
		(*f)(s)
	} else {
		_ = s.Close() // the edge tries again
	}
}

// paths returns the paths of a stream, and removes the members that may not relay it from q. The caller holds m.mu.
func (m *Mesh) paths(q *plan.Request) (primary, backup []rotunda.NodeID) {
	if !q.Room.Confidential() {
		return plan.Paths(*q)
	}
	q.Members = slices.DeleteFunc(slices.Clone(q.Members), func(n rotunda.Member) bool { return n.Edge && n.ID != q.Origin })
	if !m.cfg.Self.Edge {
		return plan.Paths(*q)
	}
	q.Members = nil // there is no second path to keep a link to
	if m.cfg.Core == nil || q.Origin == q.Self {
		return nil, nil
	}
	if core := m.cfg.Core(); core != "" {
		return slices.Compact([]rotunda.NodeID{core, q.Origin}), nil
	}
	return nil, nil
}

// admitEdge refuses a subscription of an edge that may not have it, and reports whether it has not. The caller holds m.mu.
func (m *Mesh) admitEdge(port relay.Port, l *link.Link, msg wire.Subscribe) bool {
	room := msg.Stream.Room
	if !l.Edge || !room.Confidential() {
		return true
	}
	if m.cfg.Serves == nil || !m.cfg.Serves(l.Peer.ID, room) {
		m.send(l, wire.Gone{Alias: msg.Alias, Reason: wire.Unreachable, Node: m.cfg.Self.ID}) // it may be about to be admitted
		return false
	}
	if m.confided[port] == nil {
		m.confided[port] = map[wire.Alias]rotunda.RoomID{}
	}
	m.confided[port][msg.Alias] = room
	return true
}

// RecheckEdges ends the subscriptions of edges to confidential rooms that they no longer serve.
func (m *Mesh) RecheckEdges() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for port, rooms := range m.confided {
		l := m.ports[port]
		for alias, room := range rooms {
			if m.cfg.Serves(l.Peer.ID, room) {
				continue
			}
			delete(rooms, alias)
			actions, _ := m.core.Receive(port, wire.Unsubscribe{Alias: alias}) // the subscription may have ended already
			m.do(actions)
			m.send(l, wire.Gone{Alias: alias, Reason: wire.Unreachable, Node: m.cfg.Self.ID})
		}
	}
}

// carries reports whether floods of a kind may pass from one node to another, given which of them are edges.
func (m *Mesh) carries(fromEdge, toEdge bool, kind uint8) bool {
	if toEdge {
		return slices.Contains(m.cfg.EdgeFloods, kind)
	}
	return !fromEdge
}

// SetRevoked excludes nodes from the mesh, whatever certificates they have. It closes their links.
func (m *Mesh) SetRevoked(nodes []rotunda.NodeID) {
	m.revoked.Store(new(slices.Sorted(slices.Values(nodes))))
	m.gossip.Reverify()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.ports {
		if m.Revoked(l.Peer.ID) {
			l.Close(link.ErrNotMember)
		}
	}
}

// Revoked reports whether SetRevoked has excluded a node.
func (m *Mesh) Revoked(id rotunda.NodeID) (revoked bool) {
	if nodes := m.revoked.Load(); nodes != nil {
		_, revoked = slices.BinarySearch(*nodes, id)
	}
	return revoked
}
