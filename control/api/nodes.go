package api

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/ranking"
)

// isolatedLoadTimeout is how long an isolated node tries to load a room before it redirects the client.
const isolatedLoadTimeout = time.Second

// View is this node and all members, as gossip has them now.
func (a *Router) View() (self rotunda.Member, members []rotunda.Member) {
	members, self = a.cfg.Mesh.Members(), a.cfg.Self
	for _, m := range members {
		if m.ID == self.ID {
			self = m
		}
	}
	return self, members
}

// Elsewhere is the address of another node that takes sessions of a room, for the nth who asks; "" where there is none.
func (a *Router) Elsewhere(nth int, room rotunda.RoomID, t Targets) string {
	if edges := a.elsewhere(nth, room, t); len(edges) > 0 {
		return edges[0].URL
	}
	return ""
}

// elsewhere lists the other nodes that take sessions of a room, best guess first; nodes that are equally near take turns.
func (a *Router) elsewhere(nth int, room rotunda.RoomID, t Targets) []ranking.EdgeEntry {
	f, known := a.cfg.Control.Fence(room)
	if !known {
		return nil
	}
	return a.ElsewhereIn(f, nth, t && a.TargetsIn(room))
}

// ElsewhereIn ranks the other nodes in the given regions for the nth client.
func (a *Router) ElsewhereIn(f rotunda.Fence, nth int, t Targets) []ranking.EdgeEntry {
	self, members := a.View()
	others := slices.DeleteFunc(ranking.Candidates(t.Among(f.Within(members))), func(m rotunda.Member) bool { return m.ID == self.ID })
	return ranking.InTurn(self, others, nth)
}

// OtherNodes returns the base URLs of the other nodes that accept sessions of a room, best first.
func (a *Router) OtherNodes(room rotunda.RoomID, t Targets) []string {
	return ranking.URLs(a.elsewhere(rand.Int(), room, t))
}

// Eligible returns a function that reports whether a client of a room may be sent to a member.
func (a *Router) Eligible(room rotunda.RoomID, t Targets) func(rotunda.Member) bool {
	f, known := a.cfg.Control.Fence(room)
	t = t && a.TargetsIn(room)
	return func(m rotunda.Member) bool { return known && f.Holds(m.Region) && (t == AllNodes || !m.Edge) }
}

// NodeIn returns the base URL of the nearest other core node in the given regions, or "" if none is reachable.
func (a *Router) NodeIn(regions rotunda.Fence) (url string) {
	if edges := a.ElsewhereIn(regions, 0, CoreNodes); len(edges) > 0 {
		return edges[0].URL
	}
	return ""
}

// RegionEdges returns this node, and one node from each region that may serve the room. The list is empty if this node
// does not know the room's regions.
func (a *Router) RegionEdges(id rotunda.RoomID, t Targets) (self rotunda.Member, edges []rotunda.Member) {
	residency, known := a.cfg.Control.Fence(id)
	if !known {
		return self, nil
	}
	self, members := a.View()
	return self, ranking.OnePerRegion(self, ranking.Candidates((t && a.TargetsIn(id)).Among(residency.Within(members))), rand.IntN)
}

// across ranks members on the other side of a partition for the nth client.
func (a *Router) across(members []rotunda.Member, nth int) []ranking.EdgeEntry {
	self, _ := a.View()
	return ranking.Across(self, members, nth)
}

// Exits returns the base URLs of those of members that accept sessions, best first. The members are on the other side of a
// partition.
func (a *Router) Exits(members []rotunda.Member, t Targets) []string {
	return ranking.URLs(a.across(t.Among(members), rand.Int()))
}

// fallbackNodes returns the nodes on the other side of a partition that a client should try instead of this one. It
// returns nil unless this node is isolated and cannot load the room.
func (a *Router) fallbackNodes(ctx context.Context, id rotunda.RoomID) []ranking.EdgeEntry {
	edges := a.exits(ctx, id)
	if len(edges) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, isolatedLoadTimeout)
	defer cancel()
	if _, err := a.cfg.Control.Get(ctx, id); !errors.Is(err, control.ErrUnavailable) {
		return nil
	}
	return edges
}

// exits returns the nodes on the other side of a partition that may serve a room, or nil if this node is not isolated.
func (a *Router) exits(ctx context.Context, id rotunda.RoomID) []ranking.EdgeEntry {
	if a.cfg.Lost == nil {
		return nil
	}
	lost := a.cfg.Lost()
	if len(lost) == 0 {
		return nil
	}
	f, _ := a.cfg.Control.Fence(id) // if this node does not know the room's regions, the client's next node enforces them
	return a.across(TargetsOf(ctx).Among(f.Within(lost)), rand.Int())
}
