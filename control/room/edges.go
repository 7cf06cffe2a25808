package room

import (
	"slices"

	"rotunda"
)

// edgesMax is the number of edges from which on a room forgets those that it no longer uses.
const edgesMax = 32

// Edges says which of the nodes in a room's state are edges. An edge can be the room's home, but never its standby.
type Edges struct {
	Nodes    []rotunda.NodeID `json:"nodes,omitempty"`    // never changed in place
	LastHome rotunda.NodeID   `json:"lastHome,omitempty"` // the last edge that became the home
}

// Has reports whether a node that the room uses is an edge.
func (e Edges) Has(node rotunda.NodeID) bool { return slices.Contains(e.Nodes, node) }

// noteEdge records the role of the node of a session.
func (s *State) noteEdge(e connection) {
	if e.Edge == s.Edges.Has(e.Node) {
		return
	}
	full := len(s.Edges.Nodes) >= edgesMax
	nodes := slices.DeleteFunc(slices.Clone(s.Edges.Nodes), func(n rotunda.NodeID) bool { return n == e.Node || full && !s.Uses(n) })
	if e.Edge {
		nodes = append(nodes, e.Node)
	}
	s.Edges.Nodes = nodes
}

// Uses reports whether a node is the room's home or standby, or has a session of a bot or of a user on stage.
func (s *State) Uses(node rotunda.NodeID) bool {
	for _, p := range s.stage {
		if p.Live && p.Node == node || slices.Contains(p.Nodes, node) {
			return true
		}
	}
	return s.Home == node || s.Standby.Node == node || len(s.BotsAt(node)) > 0
}

// mayBeHome reports whether a node can do the work of the room's home. Only core nodes record and caption.
func (s *State) mayBeHome(node rotunda.NodeID) bool {
	return !s.Edges.Has(node) || !s.Recording.On && !s.Captions.InUse()
}

// leaveEdge makes the standby the home if the room needs a core node.
func (d *draft) leaveEdge() {
	if d.Phase == Live && d.Standby.Node != "" && !d.mayBeHome(d.Home) {
		d.emitAsNode(EventHomed{Node: d.Standby.Node, Epoch: d.Standby.Epoch})
	}
}
