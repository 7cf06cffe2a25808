package operator

import (
	"context"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/node/feature"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/ops/drain"
)

type (
	nodeCall struct {
		Node rotunda.NodeID `path:"node" maxLength:"64" example:"fra-2" doc:"The node's ID."`
	}
	drainBody struct {
		Deadline *int `json:"deadlineSeconds,omitempty" minimum:"0" maximum:"86400" example:"60" doc:"How long the node waits for its last sessions. Defaults to 60."`
		Force    bool `json:"force,omitempty" example:"false" doc:"Stop the node even if it has the only copy of a recording."`
	}
	drainCall struct {
		Node rotunda.NodeID `path:"node" maxLength:"64" example:"fra-2" doc:"The node's ID."`
		Body *drainBody
	}
)

// unavailable returns the error statuses of a route that can fail with 503, and with the given others.
func unavailable(others ...int) []int { return append(others, http.StatusServiceUnavailable) }

func (a *routes) registerOperatorMesh() {
	feature.RegisterOperator(a, api.Operation{
		ID: "getMesh", Method: http.MethodGet, Path: "/mesh", Summary: "Get the state of the mesh",
		About: "Returns every node with its load, links and certificates, the state of the control log, and a list of problems. " +
			"The responding node collects the data from its peers and caches it for a few seconds. It also works while the control log is unavailable.",
		Audit: api.NotAudited, Errors: unavailable(),
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[overview.MeshOverview], error) {
		mesh, err := a.collector.overview(ctx)
		return &api.BodyOf[overview.MeshOverview]{Body: mesh}, err
	})
	nodeErrors := unavailable(http.StatusNotFound, http.StatusConflict)
	feature.RegisterOperator(a, api.Operation{
		ID: "drainNode", Method: http.MethodPost, Path: "/nodes/{node}/drain", Summary: "Drain a node", Status: http.StatusNoContent,
		About: "The node moves its sessions and rooms to other nodes, and stops when it is empty or the deadline passes. The response does not wait for that.",
		Audit: api.AuditChange, Errors: nodeErrors,
	}, a.drainNode)
	feature.RegisterOperator(a, api.Operation{
		ID: "cancelDrain", Method: http.MethodDelete, Path: "/nodes/{node}/drain", Summary: "Cancel a drain", Status: http.StatusNoContent,
		Audit: api.AuditChange, Errors: nodeErrors,
	}, func(ctx context.Context, in *nodeCall) (*api.EmptyResponse, error) {
		return &api.EmptyResponse{}, a.orderDrain(ctx, drain.Request{Node: in.Node, Cancel: true})
	})
	feature.RegisterOperator(a, api.Operation{
		ID: "forgetNode", Method: http.MethodDelete, Path: "/nodes/{node}", Summary: "Forget a missing node", Status: http.StatusNoContent,
		About: "Removes a dead node from the member list of every node, which resolves its alert. The node can still rejoin later.",
		Audit: api.AuditChange, Errors: nodeErrors,
	}, func(ctx context.Context, in *nodeCall) (*api.EmptyResponse, error) {
		return &api.EmptyResponse{}, a.Audited(ctx, audit.Entry{Target: string(in.Node)}, a.host.Members.Forget(in.Node))
	})
	feature.RegisterOperator(a, api.Operation{
		ID: "revokeNode", Method: http.MethodPost, Path: "/nodes/{node}/revoke", Summary: "Revoke a node", Status: http.StatusNoContent,
		About: "Excludes an edge or an autoscaled node from the mesh at once, without a drain. Its ID can never join again. Its join token stays valid.",
		Audit: api.AuditChange, Errors: nodeErrors,
	}, func(ctx context.Context, in *nodeCall) (*api.EmptyResponse, error) {
		err := a.host.Node.RevokeNode(ctx, api.ClaimsOf(ctx).User, in.Node)
		return &api.EmptyResponse{}, a.Audited(ctx, audit.Entry{Target: string(in.Node)}, err)
	})
}

func (a *routes) drainNode(ctx context.Context, in *drainCall) (*api.EmptyResponse, error) {
	d := drain.Request{Node: in.Node, Deadline: drain.DefaultDeadline}
	if b := in.Body; b != nil {
		if d.Force = b.Force; b.Deadline != nil {
			d.Deadline = time.Duration(*b.Deadline) * time.Second
		}
	}
	return &api.EmptyResponse{}, a.orderDrain(ctx, d)
}

// orderDrain starts or cancels a drain and records it in the audit log.
func (a *routes) orderDrain(ctx context.Context, d drain.Request) error {
	return a.host.Drain.Order(ctx, d, func() { a.Audit(ctx, d.Entry()) })
}
