package desired

import (
	"cmp"
	"hash/fnv"
	"slices"

	"rotunda"
)

// Choice is what home chooses a standby from.
type Choice struct {
	Room    rotunda.RoomID
	Home    rotunda.NodeID
	Now     rotunda.NodeID   // who stands by; empty: nobody
	Members []rotunda.Member // home's view, in any order
	// Speak and Attend are where speakers of this room are, and where others of its stage are connected.
	Speak, Attend []rotunda.NodeID
}

// Choose returns the node that shall stand by, empty where there is nobody: in another region than home's where there is
// one, because regions fail too; of those where somebody speaks, who would not be cut off with home; then where somebody of the
// stage listens; and else by a hash of room and node, so that rooms spread over the nodes. Who stands by stays as long as
// they can, except that another region is worth a change.
func Choose(c Choice) rotunda.NodeID {
	var region rotunda.Region
	for _, m := range c.Members {
		if m.ID == c.Home {
			region = m.Region
		}
	}
	rank := func(m rotunda.Member) int {
		n := 0
		for i, better := range []bool{slices.Contains(c.Attend, m.ID), slices.Contains(c.Speak, m.ID), m.ID == c.Now, m.Region != region} {
			if better {
				n |= 1 << i
			}
		}
		return n
	}
	var best rotunda.Member
	for _, m := range c.Members {
		able := m.State == rotunda.Alive || m.State == rotunda.Suspect && m.ID == c.Now // who only may be dead is not replaced yet
		if m.ID == c.Home || !able {
			continue
		}
		if best.ID == "" || cmp.Or(cmp.Compare(rank(m), rank(best)), cmp.Compare(weight(c.Room, m.ID), weight(c.Room, best.ID)), cmp.Compare(m.ID, best.ID)) > 0 {
			best = m
		}
	}
	return best.ID
}

func weight(room rotunda.RoomID, node rotunda.NodeID) uint64 {
	h := fnv.New64a()
	h.Write([]byte(room))
	h.Write([]byte{0})
	h.Write([]byte(node))
	return h.Sum64()
}
