package node

import (
	"context"
	"path/filepath"

	"rotunda"
	"rotunda/control"
	"rotunda/control/outbox"
	"rotunda/node/recording"
)

// outage is how decisions that restrict get around while the control log is away: as a kind of message of their own, over the
// mesh's links.
func (n *Node) outage(dir string, kind uint8) *outbox.Config {
	return &outbox.Config{
		Dir:       filepath.Join(n.cfg.Data, dir),
		Seal:      func(message []byte) ([]byte, error) { return n.seal(kind, message) },
		Open:      func(sealed []byte) (rotunda.NodeID, []byte, error) { return n.unseal(kind, sealed) },
		Broadcast: func(sealed []byte) error { return n.mesh.Flood(kind, sealed) },
	}
}

// neighbours are the other nodes of the mesh, which lend rooms that this one does not know while the log is away.
func (n *Node) neighbours() *control.Neighbours {
	return &control.Neighbours{Members: n.mesh.Members, Ask: n.mesh.Fetch}
}

// answerNeighbours lends rooms and recordings to the others, and takes in what they have decided without the log.
func (n *Node) answerNeighbours(c *control.Control, kept *recording.Store) {
	n.mesh.OnFetch(func(ctx context.Context, _ rotunda.NodeID, question []byte) []byte {
		if answer, ours := kept.Answer(ctx, question); ours {
			return answer
		}
		return c.Answer(ctx, question)
	})
	n.onFlood(floodOfflineDecision, c.ReceiveDecision)
}
