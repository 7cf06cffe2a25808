package node

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/edge"
)

// revocationsEvery is how often a node checks whether a node has been revoked.
const revocationsEvery = 500 * time.Millisecond

// coreOfEdge implements cascade.Config.Core.
func (n *Node) coreOfEdge() rotunda.NodeID {
	if n.uplink == nil {
		return ""
	}
	return n.uplink.Core()
}

// edgeServes implements cascade.Config.Serves.
func (n *Node) edgeServes(edge rotunda.NodeID, id rotunda.RoomID) bool {
	s := n.services.Load()
	return s != nil && s.gateway != nil && s.gateway.Serves(edge, id)
}

// callerOf describes the sender of a peer call.
func (n *Node) callerOf(ctx context.Context, s *services, from peerauth.Peer) peercall.Caller {
	return peercall.Caller{
		Edge:   from.Edge,
		Serves: func(id rotunda.RoomID) bool { return n.edgeServes(from.ID, id) },
		Inside: func(id rotunda.RoomID) bool {
			_ = s.control.Enter(ctx, id) // it reads the room's regions if they are not known
			regions, known := s.control.Fence(id)
			return known && regions.Holds(from.Region)
		},
	}
}

// openGateway lets a core node serve edges.
func (n *Node) openGateway(s *services) {
	if !n.isEdge {
		s.gateway = edge.NewGateway(edge.GatewayConfig{
			Self: n.self(), Mesh: n.mesh, Log: s.log, Control: s.control, People: s.people, API: s.api, Identity: n.certs.Identity, Logger: n.logger,
		})
	}
}

// roleTasks returns the background work that only an edge or only a core node does.
func (n *Node) roleTasks(s *services) []func(context.Context) error {
	if !n.isEdge {
		return []func(context.Context) error{
			s.avatars.Run, s.ledger.Run, s.audit.Run, s.removeBanned, s.rooms.ExchangeListenerCounts, n.serveJoins, n.followLogMembers, n.runBackups,
			n.followSettings, n.scrubLog,
		}
	}
	return []func(context.Context) error{func(ctx context.Context) error {
		return n.uplink.Run(ctx, edge.Receivers{
			Policy: s.applyCorePolicy, Refusals: s.people.ApplyRefusals, Decision: s.control.ReceiveDecision, Connected: s.access.Connected,
		})
	}}
}

// attachWeb connects the public port of an edge to its uplink. A core node instead serves the port's handler to edges, until
// the context of run ends.
func (n *Node) attachWeb(public http.Handler) (run func(context.Context) error) {
	s := n.services.Load()
	if !n.isEdge {
		return func(ctx context.Context) error { return s.gateway.Serve(ctx, public) }
	}
	n.uplink.Attach(s.api.Router)
	return func(context.Context) error { return nil }
}

// applyRevocations excludes the revoked nodes from this node's view of the mesh, until ctx ends. It returns an error if this
// node is one of them.
func (n *Node) applyRevocations(ctx context.Context) error {
	people := n.services.Load().people
	var version [2]uint64
	var revoked []rotunda.NodeID
	for wait.Tick(ctx, revocationsEvery) {
		if now := people.RefusalsVersion(); now != version {
			if nodes := people.RevokedNodes(); !slices.Equal(nodes, revoked) {
				revoked = nodes
				n.mesh.SetRevoked(nodes)
			}
			version = now
		}
		if n.mesh.Revoked(n.cfg.ID) {
			return errors.New("an operator has revoked this node")
		}
	}
	return nil
}

// RevokeNode implements feature.Node.
func (n *Node) RevokeNode(ctx context.Context, by rotunda.UserID, id rotunda.NodeID) error {
	if n.mesh.Revoked(id) {
		return nil
	}
	if err := n.members.CheckRevocable(id); err != nil {
		return err
	}
	return n.services.Load().people.RevokeNode(ctx, by, id)
}
