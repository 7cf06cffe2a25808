// Package voters decides which core nodes store a control log with log.grow. It does no I/O. Each node decides from its own view, and
// etcd applies one membership change at a time.
package voters

import (
	"cmp"
	"slices"

	"rotunda"
)

// View holds the voters and the core nodes, as one node sees them.
type View struct {
	Wanted  int // log.voters
	Voters  []rotunda.NodeID
	Cores   []rotunda.Member
	Leaving func(rotunda.NodeID) bool // reports whether a node is being or has been removed; may be nil
}

func (v View) leaving(id rotunda.NodeID) bool { return v.Leaving != nil && v.Leaving(id) }

// Spares returns the nodes that could become voters.
func (v View) Spares() (ids []rotunda.NodeID) {
	for _, m := range v.Cores {
		if m.State == rotunda.Alive && !m.Ephemeral && !v.leaving(m.ID) && !slices.Contains(v.Voters, m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// MayJoin reports whether a node should become a voter. An even number of voters tolerates no more failures than one voter less, so an
// odd number grows only if there are two spares, or if the only voter needs a successor.
func (v View) MayJoin(id rotunda.NodeID) bool {
	if slices.Contains(v.Voters, id) { // the node replaces a machine with the same name
		return !v.leaving(id)
	}
	n, spares := len(v.Voters), v.Spares()
	return n < v.Wanted && slices.Contains(spares, id) && (n%2 == 0 || len(spares) >= 2 || n == 1 && v.leaving(v.Voters[0]))
}

// Surplus returns the voter that the leader should remove if there are too many. It prefers one that is down, then one that is leaving,
// then one in the region with the most voters, and then the farthest.
func (v View) Surplus(leader rotunda.NodeID) (id rotunda.NodeID, ok bool) {
	if len(v.Voters) <= v.Wanted {
		return "", false
	}
	var others []rotunda.Member
	inRegion := map[rotunda.Region]int{}
	for _, id := range v.Voters {
		i := slices.IndexFunc(v.Cores, func(m rotunda.Member) bool { return m.ID == id && m.State.Up() })
		if i < 0 {
			return id, true
		}
		if inRegion[v.Cores[i].Region]++; id != leader {
			others = append(others, v.Cores[i])
		}
	}
	if i := slices.IndexFunc(v.Voters, v.leaving); i >= 0 {
		return v.Voters[i], true
	}
	return slices.MaxFunc(others, func(a, b rotunda.Member) int {
		return cmp.Or(cmp.Compare(inRegion[a.Region], inRegion[b.Region]), cmp.Compare(a.RoundTrip, b.RoundTrip))
	}).ID, true
}
