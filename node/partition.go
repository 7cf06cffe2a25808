package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/plan"
	"rotunda/control/api"
	"rotunda/node/rooms"
)

const (
	// evacuateEvery is how often a node checks, during a partition, for listeners that it can no longer serve.
	evacuateEvery = 250 * time.Millisecond
	// evacuateOver is the longest period over which an isolated node spreads its move events, so that its clients do
	// not all reconnect at once.
	evacuateOver = 3 * time.Second
)

// clientMesh provides the member list that the API shows to clients.
type clientMesh struct {
	mesh    *cascade.Mesh
	monitor *cascade.Monitor
}

// Members returns the members of the mesh. During a partition, they are ranked for clients by
// plan.Partition.ForClients.
func (c clientMesh) Members() []rotunda.Member {
	return c.monitor.Partition().ForClients(time.Now(), c.mesh.Members())
}

// lostMembers returns the members on the other side of a partition if this node is isolated, and nil otherwise.
func (n *Node) lostMembers() []rotunda.Member {
	if p := n.monitor.Partition(); p.Isolated {
		return p.Lost
	}
	return nil
}

// logAvailable reports whether the control log accepted appends at its last probe.
func (n *Node) logAvailable() bool {
	c := n.control.Load()
	return c != nil && c.Available()
}

// evacuate sends clients to the other side of a partition, until ctx ends.
func (n *Node) evacuate(ctx context.Context, apiServer *api.API, localRooms *rooms.Rooms) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	tick := time.NewTicker(evacuateEvery)
	defer tick.Stop()
	var was plan.Partition
	evacuator := apiServer.NewEvacuator()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		p := n.monitor.Partition()
		switch {
		case p.Isolated && !was.Isolated:
			n.logger.Warn(describeIsolation(p))
		case was.Isolated && !p.Isolated:
			n.logger.Info("no longer isolated")
		}
		var e rooms.Evacuation
		if len(p.Unreachable)+len(was.Unreachable) > 0 {
			e = localRooms.Evacuate()
		}
		n.audible.Store(e.Audible)
		for socket, exits := range e.Sockets {
			if to := apiServer.Exit(exits); to != "" {
				socket.Reconnect(socketURL(to, socket.Room()))
			}
		}
		if moves := evacuator.Due(time.Now(), e.Rooms); len(moves) > 0 {
			sending.Go(func() { moves.Send(ctx, min(time.Duration(len(moves))*moveEach, evacuateOver)) })
		}
		was = p
	}
}

// describeIsolation describes a partition for the operator.
func describeIsolation(p plan.Partition) string {
	const listed = 8
	var ids []rotunda.NodeID
	for _, m := range p.Lost[:min(len(p.Lost), listed)] {
		ids = append(ids, m.ID)
	}
	cause := "they are down, or the network is partitioned"
	if p.Confirmed {
		cause = "TCP works, so check the firewall for UDP"
	}
	return fmt.Sprintf("isolated: %d nodes do not answer on the cascade port, among them %v (%s)", len(p.Lost), ids, cause)
}
