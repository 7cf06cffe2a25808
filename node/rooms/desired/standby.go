package desired

import (
	"cmp"
	"slices"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// Choice holds the inputs from which a room's home chooses its standby.
type Choice struct {
	Room    rotunda.RoomID
	Home    rotunda.NodeID
	Current rotunda.NodeID   // the current standby, or ""
	Members []rotunda.Member // the members as the home sees them, in any order
	// SpeakerNodes lists the nodes that receive the speakers' microphones. StageNodes lists the nodes to which users on
	// stage are connected.
	SpeakerNodes, StageNodes []rotunda.NodeID
	// Full lists the nodes that have no space for the room's recording. It is empty unless the room is being recorded.
	Full []rotunda.NodeID
}

// Choose returns the best standby, or "" if no core node is eligible. In order of priority, it prefers:
//
//  1. a node that has space for the recording;
//  2. a node outside the home's region, because a whole region can fail;
//  3. the current standby;
//  4. a node with a speaker, because that speaker stays connected if the home fails;
//  5. a node to which another user on stage is connected;
//  6. the highest hash of room and node, which spreads rooms over the nodes.
func Choose(c Choice) rotunda.NodeID {
	var region rotunda.Region
	for _, m := range c.Members {
		if m.ID == c.Home {
			region = m.Region
		}
	}
	rank := func(m rotunda.Member) int {
		n := 0
		for i, better := range []bool{slices.Contains(c.StageNodes, m.ID), slices.Contains(c.SpeakerNodes, m.ID), m.ID == c.Current, m.Region != region, !slices.Contains(c.Full, m.ID)} {
			if better {
				n |= 1 << i
			}
		}
		return n
	}
	weight := func(m rotunda.Member) uint64 { return rendezvous.Weight(c.Room, m.ID) }
	var best rotunda.Member
	for _, m := range c.Members {
		// The current standby stays eligible while gossip only suspects that it has failed.
		able := m.State == rotunda.Alive || m.State == rotunda.Suspect && m.ID == c.Current
		if m.ID == c.Home || m.Edge || !able {
			continue
		}
		if best.ID == "" || cmp.Or(cmp.Compare(rank(m), rank(best)), cmp.Compare(weight(m), weight(best)), cmp.Compare(m.ID, best.ID)) > 0 {
			best = m
		}
	}
	return best.ID
}
