package cascade

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/cascade/gossip"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
)

// FindDuplicate returns a *gossip.DuplicateError if another running node has this node's ID. It may be called before
// Run. After an error this node sends no more gossip, because its goodbye would mark the other node as gone.
// See gossip.FindDuplicate for likelyUnique.
func (m *Mesh) FindDuplicate(ctx context.Context, likelyUnique func()) error {
	err := m.gossip.FindDuplicate(ctx, likelyUnique)
	if err != nil {
		_ = m.gossip.Close() // the caller stops the node in any case
	}
	return err
}

// Close closes the sockets of a Mesh that was never run.
func (m *Mesh) Close() error { return errors.Join(m.gossip.Close(), m.endpoint.Close()) }

// DropExpired removes the autoscaled members whose certificates have expired, and closes their links. It returns the
// expiry times of the other autoscaled members' certificates, and asks for newer ones if they expire within refresh.
func (m *Mesh) DropExpired(now time.Time, refresh time.Duration) map[rotunda.NodeID]time.Time {
	valid := m.gossip.DropExpired(now, refresh)
	var unproven []*link.Link
	m.mu.Lock()
	for id, p := range m.peers {
		if _, renewed := valid[id]; p.link != nil && !renewed && peerauth.IsAutoscaledID(id) {
			unproven = append(unproven, p.link)
		}
	}
	m.mu.Unlock()
	for _, l := range unproven {
		if !m.endpoint.Believes(l) {
			l.Close(link.ErrNotMember)
		}
	}
	return valid
}

// GossipProblem describes why the other nodes reject this node or cannot reach it. It returns "" if no reason is known.
func (m *Mesh) GossipProblem() string { return m.gossip.Problem() }

// KeysDiffer reports whether the seeds refuse this node's gossip key, or a certificate was refused since the last call.
func (m *Mesh) KeysDiffer() bool {
	return m.endpoint.TakeMistrust() || m.gossip.Problem() == gossip.OtherKey
}
