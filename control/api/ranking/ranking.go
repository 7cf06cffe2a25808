// Package ranking orders the nodes that a client may use, by health, distance and load. It reads only its arguments.
package ranking

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// Max is how many nodes a client is given to fail over to.
const Max = 8

// edgesElsewhere is how many of them stand in other regions than self's, where there are as many: a region may be lost as a
// whole, and a client that only knows nodes of that one would have nowhere to go.
const edgesElsewhere = 3

// distanceStep is the grain of distances: below it the coordinates (and the clients' ears) cannot tell two nodes apart, and
// load decides.
const distanceStep = 5 * time.Millisecond

// BusyLoad is the utilization from which a node is offered only if there is no other: newcomers cost the most,
// and those who listen already come first.
const BusyLoad = 0.85

// Rank lists the members that can take a new session, best guess first: those of self's own region, then by distance
// from self, then by load. Members that are draining or not ready are left out; busy ones come after all others, then full ones, and
// suspects last, because they may only be slow.
func Rank(self rotunda.Member, members []rotunda.Member) []rotunda.Member {
	var edges []rotunda.Member
	for _, m := range members {
		if Usable(m) {
			edges = append(edges, m)
		}
	}
	slices.SortFunc(edges, func(a, b rotunda.Member) int {
		return cmp.Or(
			compareBool(a.State == rotunda.Suspect, b.State == rotunda.Suspect),
			cmp.Compare(crowding(a), crowding(b)),
			cmp.Compare(nearness(self, a), nearness(self, b)), cmp.Compare(a.Load.Utilization, b.Load.Utilization),
			cmp.Compare(a.Load.Listeners, b.Load.Listeners), cmp.Compare(a.ID, b.ID))
	})
	return withElsewhere(self, edges)
}

// crowding is 2 for a member that is full, 1 for one that is busy, and 0 for any other.
func crowding(m rotunda.Member) int {
	switch l := m.Load; {
	case l.Utilization >= 1, l.Waiting > 0 && l.Free == 0:
		return 2
	case l.Utilization >= BusyLoad:
		return 1
	}
	return 0
}

// Usable reports whether a member may be offered to clients.
func Usable(m rotunda.Member) bool {
	return m.Addresses.HTTP != "" && !m.Health.NotReady && (m.State == rotunda.Alive || m.State == rotunda.Suspect)
}

// Candidates returns the members among which a client may choose. If none of them is ready, it treats all as ready, because an
// unhealthy node is better than none.
func Candidates(members []rotunda.Member) []rotunda.Member {
	members = slices.Clone(members)
	if !slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.State.Up() && !m.Health.NotReady }) {
		for i := range members {
			members[i].Health.NotReady = false
		}
	}
	return members
}

// withElsewhere cuts ranked members to Max, the last of them from other regions where the first would all be from self's. Each
// node names others of those that are about as near, by rendezvous hash: the people of a lost region must not all go to the same.
func withElsewhere(self rotunda.Member, ranked []rotunda.Member) []rotunda.Member {
	own := func(m rotunda.Member) bool { return m.Region == self.Region }
	edges := ranked[:min(len(ranked), Max)]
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

// EdgeEntry is a node as the API lists it.
type EdgeEntry struct {
	Node      rotunda.NodeID `json:"node" example:"eu-west-1" doc:"The node's id."`
	Region    rotunda.Region `json:"region" example:"eu-west" doc:"The node's region."`
	URL       string         `json:"url" format:"uri" example:"https://eu-west-1.example.org" doc:"The node's base URL for all routes, such as /v1/ping and /v1/rooms/{room}/whep."`
	Listeners uint32         `json:"listeners" example:"120" doc:"The node's last known session count."`
	Edge      bool           `json:"edge,omitempty" doc:"The node is an edge. Present only room tokens to it."`
}

// EdgesBody is a list of nodes, best first.
type EdgesBody struct {
	Edges []EdgeEntry `json:"edges" nullable:"false" doc:"The nodes to try, best first."`
}

// Entries converts members to entries.
func Entries(members []rotunda.Member) []EdgeEntry {
	entries := []EdgeEntry{}
	for _, m := range members {
		entries = append(entries, EdgeEntry{Node: m.ID, Region: m.Region, URL: m.Addresses.HTTP, Listeners: m.Load.Listeners, Edge: m.Edge})
	}
	return entries
}

// URLs returns the base URL of each entry.
func URLs(edges []EdgeEntry) (urls []string) {
	for _, e := range edges {
		urls = append(urls, e.URL)
	}
	return urls
}

// InTurn ranks other nodes for the nth client, so that equally near and equally crowded ones take turns.
func InTurn(self rotunda.Member, others []rotunda.Member, nth int) []EdgeEntry {
	edges := Rank(self, others)
	like := func(a, b rotunda.Member) bool {
		return a.State == b.State && crowding(a) == crowding(b) && nearness(self, a) == nearness(self, b)
	}
	near := 0
	for near < len(edges) && like(edges[near], edges[0]) {
		near++
	}
	if near > 1 {
		turn := nth % near
		edges = slices.Concat(edges[turn:near], edges[:turn], edges[near:])
	}
	return Entries(edges)
}

// Across ranks members on the other side of a partition for the nth client. It includes members that gossip
// reports as dead, because a client may be able to reach them even though this node cannot.
func Across(self rotunda.Member, members []rotunda.Member, nth int) []EdgeEntry {
	members = slices.Clone(members)
	for i := range members {
		if members[i].State != rotunda.Draining {
			members[i].State = rotunda.Alive
		}
	}
	return InTurn(self, members, nth)
}

// crowdedLoad is the utilization (0 to 1) above which a node stops preferring itself to the other nodes in its
// region.
const crowdedLoad = 0.5

// OnePerRegion picks one node with spare capacity in each region, by choosing the less loaded of two random nodes. Load
// reports are several seconds old, so always picking the least loaded node would overload it. In its own region, self
// is picked unless its load exceeds crowdedLoad.
func OnePerRegion(self rotunda.Member, members []rotunda.Member, intN func(int) int) (picked []rotunda.Member) {
	regions := map[rotunda.Region][]rotunda.Member{}
	for _, m := range members {
		if Usable(m) && m.State == rotunda.Alive && m.Load.Utilization < BusyLoad {
			regions[m.Region] = append(regions[m.Region], m)
		}
	}
	for _, region := range slices.Sorted(maps.Keys(regions)) {
		nodes := regions[region]
		if i := slices.IndexFunc(nodes, func(m rotunda.Member) bool { return m.ID == self.ID }); i >= 0 && nodes[i].Load.Utilization <= crowdedLoad {
			nodes = nodes[i : i+1]
		}
		two := []rotunda.Member{nodes[intN(len(nodes))], nodes[intN(len(nodes))]}
		picked = append(picked, slices.MinFunc(two, func(a, b rotunda.Member) int { return cmp.Compare(a.Load.Utilization, b.Load.Utilization) }))
	}
	return picked
}
