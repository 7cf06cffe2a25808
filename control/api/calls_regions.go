package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"

	"rotunda"
	"rotunda/control"
)

// crowdedLoad is the utilization (0 to 1) above which a node stops preferring itself to the other nodes in its
// region.
const crowdedLoad = 0.5

type (
	regionEdge struct {
		Node     rotunda.NodeID `json:"node" example:"eu-west-1" doc:"The node's id."`
		Region   rotunda.Region `json:"region" example:"eu-west" doc:"The node's region."`
		URL      string         `json:"url" example:"https://eu-west-1.example.org" doc:"The node's base URL."`
		Load     int            `json:"load" example:"35" doc:"The use of the node's scarcest resource, in percent."`
		Position []int          `json:"position" nullable:"false" example:"[12,-40,3,0,7,-1,22,5]" doc:"Network coordinates in milliseconds. The distance between two positions estimates the round trip between the nodes."`
		Edge     bool           `json:"edge,omitempty" doc:"The node is an edge. Present only room tokens to it."`
		Shared   bool           `json:"shared,omitempty" doc:"Only in self: the mesh has a public name that leads to any node. A client that is not using this node's url should move to it, or to a nearer node."`
	}
	regionEdgesBody struct {
		Self  regionEdge   `json:"self" doc:"The responding node."`
		Edges []regionEdge `json:"edges" nullable:"false" doc:"One node for each region, sorted by region name."`
	}
)

func (a *API) registerRegionEdges() {
	Register(a, Operation{
		ID: "listRegionEdges", Crowd: true, Method: http.MethodGet, Path: "/v1/edges/regions", Tag: "Mesh", Summary: "List one node for each region",
		About: "Clients measure the latency of /v1/ping on these nodes to find the nearest region. The choice within a region is random and favours nodes with " +
			"less load. Busy, draining and unresponsive nodes are left out. For a room that is restricted to regions, only those regions are listed.",
		Errors: []int{http.StatusNotFound, http.StatusServiceUnavailable},
		Edge:   Serve, Tokens: MediaTokens, Audit: NotAudited, Guard: AdmissionOnly,
	}, a.listRegionEdges)
}

func (a *API) listRegionEdges(ctx context.Context, in *edgesCall) (*BodyOf[regionEdgesBody], error) {
	var residency rotunda.Fence
	if id := rotunda.RoomID(in.Room); id != "" {
		_, err := a.cfg.Control.Get(ctx, id)
		if outside, ok := errors.AsType[*control.Outside](err); ok {
			residency = outside.Fence
		} else if err != nil {
			return nil, err
		} else {
			residency, _ = a.cfg.Control.Fence(id)
		}
	}
	self, members := a.view()
	body := regionEdgesBody{Self: regionEdgeOf(self), Edges: []regionEdge{}}
	body.Self.Shared = a.cfg.PublicURL != ""
	for _, m := range onePerRegion(self, candidates(members, residency, a.TargetsIn(rotunda.RoomID(in.Room))), rand.IntN) {
		body.Edges = append(body.Edges, regionEdgeOf(m))
	}
	return &BodyOf[regionEdgesBody]{Body: body}, nil
}

// RegionEdges returns this node, and one node from each region that may serve the room. The list is empty if this node
// does not know the room's regions.
func (a *API) RegionEdges(id rotunda.RoomID, t Targets) (self rotunda.Member, edges []rotunda.Member) {
	residency, known := a.cfg.Control.Fence(id)
	if !known {
		return self, nil
	}
	self, members := a.view()
	return self, onePerRegion(self, candidates(members, residency, t && a.TargetsIn(id)), rand.IntN)
}

func regionEdgeOf(m rotunda.Member) regionEdge {
	load := int(100 * m.Load.Utilization)
	return regionEdge{Node: m.ID, Region: m.Region, URL: m.Addresses.HTTP, Edge: m.Edge, Load: load, Position: m.Coordinate.Position()}
}

// onePerRegion picks one node with spare capacity in each region, by choosing the less loaded of two random nodes. Load
// reports are several seconds old, so always picking the least loaded node would overload it. In its own region, self
// is picked unless its load exceeds crowdedLoad.
func onePerRegion(self rotunda.Member, members []rotunda.Member, intN func(int) int) (picked []rotunda.Member) {
	regions := map[rotunda.Region][]rotunda.Member{}
	for _, m := range members {
		if takes(m) && m.State == rotunda.Alive && m.Load.Utilization < busyLoad {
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
