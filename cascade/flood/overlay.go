package flood

import (
	"cmp"
	"slices"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// SmallMesh is the largest number of recipients to which the origin of a message sends it directly.
const SmallMesh = 8

// Overlay is one node's place in the graph along which messages travel. The graph consists of two rings, which every node computes
// from its own list of members. One ring is sorted by region, so that a region stays connected when it is cut off. The other is in
// pseudorandom order, which keeps the diameter logarithmic. A node has at most four neighbors, and a join affects only the
// new node's neighbors.
//
// An Overlay is immutable. The zero value has no neighbors.
type Overlay struct {
	rings [2][]Node // the other nodes, beginning with this node's successor
}

// Node is a member of an Overlay.
type Node struct {
	ID   rotunda.NodeID
	Edge bool

	suspect bool
}

// NewOverlay returns the overlay of self and the members that are up.
func NewOverlay(self rotunda.Member, members []rotunda.Member) (o Overlay) {
	type place struct {
		region, hash uint64
		member       *rotunda.Member
	}
	for ring, key := range [...]string{"flood/region", "flood/random"} {
		places := make([]place, 0, len(members)+1)
		add := func(m *rotunda.Member) {
			p := place{hash: rendezvous.Weight(key, m.ID), member: m}
			if ring == 0 {
				p.region = rendezvous.Hash(string(m.Region))
			}
			places = append(places, p)
		}
		add(&self)
		for i := range members {
			if m := &members[i]; m.ID != self.ID && m.State.Up() {
				add(m)
			}
		}
		slices.SortFunc(places, func(a, b place) int { return cmp.Or(cmp.Compare(a.region, b.region), cmp.Compare(a.hash, b.hash)) })
		at := slices.IndexFunc(places, func(p place) bool { return p.member == &self })
		for i := 1; i < len(places); i++ {
			m := places[(at+i)%len(places)].member
			o.rings[ring] = append(o.rings[ring], Node{m.ID, m.Edge, m.State == rotunda.Suspect})
		}
	}
	return o
}

// Direct returns all other nodes if there are at most SmallMesh, and otherwise nil.
func (o Overlay) Direct() []Node {
	if len(o.rings[0]) > SmallMesh {
		return nil
	}
	return o.rings[0]
}

// Neighbors returns the nodes to which this node forwards messages: in both directions of each ring, the first one that works. It
// also returns the first suspect or failed node, which may have recovered.
func (o Overlay) Neighbors(failed func(rotunda.NodeID) bool) (nodes []Node) {
	for _, ring := range o.rings {
		for _, backward := range [...]bool{false, true} {
			for i := range ring {
				n := ring[i]
				if backward {
					n = ring[len(ring)-1-i]
				}
				works := !n.suspect && !failed(n.ID)
				if (works || i == 0) && !slices.Contains(nodes, n) {
					nodes = append(nodes, n)
				}
				if works {
					break
				}
			}
		}
	}
	return nodes
}

// Substitutes returns the neighbors that replace failed ones. A link can fail between two running nodes, so a substitute may not know
// that it has become a neighbor.
func (o Overlay) Substitutes(failed func(rotunda.NodeID) bool) []Node {
	usual := o.Neighbors(func(rotunda.NodeID) bool { return false })
	return slices.DeleteFunc(o.Neighbors(failed), func(n Node) bool { return slices.Contains(usual, n) })
}
