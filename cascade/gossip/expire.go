package gossip

import (
	"crypto/x509"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/internal/wait"
)

// DropExpired removes the autoscaled members whose certificates have expired, and returns the expiry times of the other
// autoscaled members' certificates. If a certificate expires within refresh, it asks the member for a newer one, in case
// this node missed a renewal.
func (g *Gossip) DropExpired(now time.Time, refresh time.Duration) map[rotunda.NodeID]time.Time {
	chains := map[rotunda.NodeID][][]byte{}
	g.mu.Lock()
	for id, e := range g.entries {
		if e.key != nil && peerauth.IsAutoscaledID(id) {
			chains[id] = e.chain
		}
	}
	g.mu.Unlock()
	valid := map[rotunda.NodeID]time.Time{}
	for id, der := range chains {
		leaf, err := x509.ParseCertificate(der[0])
		if err != nil {
			continue // it was parsed when it was verified
		}
		if !now.After(leaf.NotAfter) {
			valid[id] = leaf.NotAfter
		}
		if leaf.NotAfter.Sub(now) < refresh && g.expiring(id, der, now.After(leaf.NotAfter)) {
			g.log.Info("removed an autoscaled node whose certificate has expired", "peer", id)
			wait.Notify(g.changed)
		}
	}
	return valid
}

// expiring requests a member's newest certificate, and removes the member if chain has expired. It does nothing if the
// member has presented another chain in the meantime.
func (g *Gossip) expiring(id rotunda.NodeID, chain [][]byte, expired bool) (removed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.entries[id]
	if e == nil || !sameChain(e.chain, chain) {
		return false
	}
	if e.recheck = true; expired {
		e.key, e.believed = nil, false
	}
	return expired
}
