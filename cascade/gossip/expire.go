package gossip

import (
	"time"

	"rotunda"
	"rotunda/cascade/nodecert"
)

// DropExpired removes the autoscaled members whose certificates have expired, and returns the expiry times of the other
// autoscaled members' certificates. If a certificate expires within refresh, it asks the member for a newer one, in case
// this node missed a renewal.
func (g *Gossip) DropExpired(now time.Time, refresh time.Duration) map[rotunda.NodeID]time.Time {
	valid := map[rotunda.NodeID]time.Time{}
	var dropped []rotunda.NodeID
	g.mu.Lock()
	for id, e := range g.entries {
		if e.key == nil || len(e.chain) < 2 {
			continue
		}
		chain, err := nodecert.Parse(e.chain)
		if err != nil || !nodecert.Issued(chain) {
			continue
		}
		end := chain[0].NotAfter
		if now.After(end) {
			e.key, e.believed, e.asked = nil, false, time.Time{}
			dropped = append(dropped, id)
			continue
		}
		valid[id] = end
		e.recheck = e.recheck || end.Sub(now) < refresh
	}
	g.mu.Unlock()
	for _, id := range dropped {
		g.log.Info("removed an autoscaled node whose certificate has expired", "peer", id)
		token(g.changed)
	}
	return valid
}
