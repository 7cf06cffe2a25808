package api

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// edgesMax is how many nodes a client is given to fail over to.
const edgesMax = 8

// edgesElsewhere is how many of them stand in other regions than self's, where there are as many: a region may be lost as a
// whole, and a client that only knows nodes of that one would have nowhere to go.
const edgesElsewhere = 3

// distanceStep is the grain of distances: below it the coordinates (and the clients' ears) cannot tell two nodes apart, and
// load decides.
const distanceStep = 5 * time.Millisecond

// busyLoad is the utilization from which a node is offered only if there is no other: newcomers cost the most,
// and those who listen already come first.
const busyLoad = 0.85

// rankEdges lists the members that can take a new session, best guess first: those of self's own region, then by distance
// from self, then by load. Members that are draining or not ready are left out; busy ones come after all others, and suspects last, because they may
// only be slow.
func rankEdges(self rotunda.Member, members []rotunda.Member) []rotunda.Member {
	var edges []rotunda.Member
	for _, m := range members {
		if takes(m) {
			edges = append(edges, m)
		}
	}
	slices.SortFunc(edges, func(a, b rotunda.Member) int {
		return cmp.Or(
			compareBool(a.State == rotunda.Suspect, b.State == rotunda.Suspect),
			compareBool(a.Load.Utilization >= busyLoad, b.Load.Utilization >= busyLoad),
			cmp.Compare(nearness(self, a), nearness(self, b)), cmp.Compare(a.Load.Utilization, b.Load.Utilization),
			cmp.Compare(a.Load.Listeners, b.Load.Listeners), cmp.Compare(a.ID, b.ID))
	})
	return withElsewhere(self, edges)
}

// takes reports whether a member may be offered to clients.
func takes(m rotunda.Member) bool {
	return m.Addresses.HTTP != "" && !m.Health.NotReady && (m.State == rotunda.Alive || m.State == rotunda.Suspect)
}

// candidates returns the members among which a client may choose. If none of them is ready, it treats all as ready, because an
// unhealthy node is better than none.
func candidates(members []rotunda.Member, f rotunda.Fence, t Targets) []rotunda.Member {
	members = t.among(f.Within(members)) // a copy
	if !slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.State.Up() && !m.Health.NotReady }) {
		for i := range members {
			members[i].Health.NotReady = false
		}
	}
	return members
}

// withElsewhere cuts ranked members to edgesMax, the last of them from other regions where the first would all be from self's. Each
// node names others of those that are about as near, by rendezvous hash: the people of a lost region must not all go to the same.
func withElsewhere(self rotunda.Member, ranked []rotunda.Member) []rotunda.Member {
	own := func(m rotunda.Member) bool { return m.Region == self.Region }
	edges := ranked[:min(len(ranked), edgesMax)]
	away := slices.DeleteFunc(slices.Clone(ranked), own)
	there := len(slices.DeleteFunc(slices.Clone(edges), own))
	missing := min(edgesElsewhere, len(away)) - there
	if missing <= 0 {
		return edges
	}
	away = away[there:]
	near := 1
	for near < len(away) && (near < missing || nearness(self, away[near]) == nearness(self, away[0]) && away[near].State == away[0].State) {
		near++
	}
	slices.SortFunc(away[:near], func(a, b rotunda.Member) int {
		return cmp.Compare(rendezvous.Weight(self.ID, b.ID), rendezvous.Weight(self.ID, a.ID))
	})
	return slices.Concat(edges[:len(edges)-missing], away[:missing])
}

// nearness orders members by how far they are: -1 for self's own region, then in steps of distanceStep. It prefers a
// measured round trip, because the coordinates of a node that has just started can be far off.
func nearness(self, m rotunda.Member) int64 {
	if m.Region == self.Region {
		return -1
	}
	return int64(cmp.Or(m.RoundTrip, self.Coordinate.Distance(m.Coordinate)) / distanceStep)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
