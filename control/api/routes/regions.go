package routes

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
)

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

func (a *routes) registerRegionEdges() {
	api.Register(a, api.Operation{
		ID: "listRegionEdges", Crowd: true, Method: http.MethodGet, Path: "/v1/edges/regions", Tag: "Mesh", Summary: "List one node for each region",
		About: "Clients measure the latency of /v1/ping on these nodes to find the nearest region. The choice within a region is random and favours nodes with " +
			"less load. Busy, draining and unresponsive nodes are left out. For a room that is restricted to regions, only those regions are listed.",
		Errors: []int{http.StatusNotFound, http.StatusServiceUnavailable},
		Edge:   api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited, Guard: api.AdmissionOnly,
	}, a.listRegionEdges)
}

func (a *routes) listRegionEdges(ctx context.Context, in *edgesCall) (*api.BodyOf[regionEdgesBody], error) {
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
	self, members := a.View()
	body := regionEdgesBody{Self: regionEdgeOf(self), Edges: []regionEdge{}}
	body.Self.Shared = a.cfg.PublicURL != ""
	for _, m := range ranking.OnePerRegion(self, ranking.Candidates(a.TargetsIn(rotunda.RoomID(in.Room)).Among(residency.Within(members))), rand.IntN) {
		body.Edges = append(body.Edges, regionEdgeOf(m))
	}
	return &api.BodyOf[regionEdgesBody]{Body: body}, nil
}

func regionEdgeOf(m rotunda.Member) regionEdge {
	load := int(100 * m.Load.Utilization)
	return regionEdge{Node: m.ID, Region: m.Region, URL: m.Addresses.HTTP, Edge: m.Edge, Load: load, Position: m.Coordinate.Position()}
}
