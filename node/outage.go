package node

import (
	"context"
	"path/filepath"

	"rotunda"
	"rotunda/control"
	"rotunda/control/outbox"
	"rotunda/internal/peercall"
	"rotunda/node/feature/recording"
)

// outage configures an outbox, which floods restrictive decisions over the mesh while the control log is unavailable.
func (n *Node) outage(dir string, kind uint8) *outbox.Config {
	return &outbox.Config{
		Dir:       filepath.Join(n.cfg.Data, dir),
		Seal:      func(message []byte) ([]byte, error) { return n.seal(kind, message) },
		Open:      func(sealed []byte) (rotunda.NodeID, []byte, error) { return n.unseal(kind, sealed) },
		Broadcast: func(sealed []byte) error { return n.mesh.Flood(kind, sealed) },
	}
}

// neighbours gives the control plane access to the other nodes of the mesh.
func (n *Node) neighbours() *control.Neighbours {
	return &control.Neighbours{Members: n.mesh.Members, Ask: n.mesh.Fetch}
}

// answerNeighbours serves the calls of other nodes, and accepts the decisions that they made without the log.
func (n *Node) answerNeighbours(c *control.Control, recordings *recording.Store) {
	calls := peercall.Table{
		peercall.RoomState:      c.ServeState,
		peercall.Report:         n.serveReport,
		peercall.Forward:        c.ServeForward,
		peercall.Recordings:     recordings.Serve,
		peercall.WebCertificate: n.acme.Serve,
		peercall.Captions:       n.serveCaptions,
		peercall.WebAsset:       serveAsset,
	}
	n.mesh.OnFetch(func(ctx context.Context, _ rotunda.NodeID, request []byte) []byte { return calls.Serve(ctx, request) })
	n.onFlood(floodOfflineDecision, c.ReceiveDecision)
}

// serveCaptions answers the peer call peercall.Captions.
func (n *Node) serveCaptions(ctx context.Context, request []byte) []byte {
	if here := n.rooms.Load(); here != nil {
		return here.ServeCaptions(ctx, request)
	}
	return nil
}
