package cascade

import (
	"context"
	"errors"
	"fmt"

	"rotunda"
	"rotunda/cascade/peerauth"
)

// Call sends a request to another node, and returns the response of its OnCall handler. It is a peercall.Transport.
func (m *Mesh) Call(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
	m.mu.Lock()
	n, ok := findMember(m.members, node)
	m.mu.Unlock()
	if !ok || node == m.cfg.Self.ID {
		return nil, fmt.Errorf("%s is not a peer of this node", node)
	}
	return m.endpoint.Call(ctx, n.Addresses.Cascade, peerauth.Identity{Region: n.Region, ID: n.ID}, request)
}

// OnCall sets the handler of other nodes' calls. See link.Config.Serve.
func (m *Mesh) OnCall(f func(ctx context.Context, from peerauth.Peer, request []byte) ([]byte, error)) {
	m.onCall.Store(&f)
}

func (m *Mesh) serveCall(ctx context.Context, from peerauth.Peer, request []byte) ([]byte, error) {
	f := m.onCall.Load()
	if f == nil {
		return nil, errors.New("the node is starting")
	}
	return (*f)(ctx, from, request)
}
