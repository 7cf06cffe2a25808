package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

// ReceiveAck delivers to g a ping reply from a peer whose clock is off by offset.
func (g *Gossip) ReceiveAck(peer *Gossip, offset time.Duration) error {
	payload, err := sealPing(peer.self.ID, time.Now().Add(offset), ours(peer.vivaldi.GetCoordinate()), peer.key)
	delegate{g}.NotifyPingComplete(&memberlist.Node{Name: string(peer.self.ID)}, time.Millisecond, payload)
	return err
}

// Settled reports whether memberlist lists a member as alive at the address in its newest record.
func (g *Gossip) Settled(id rotunda.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.entries[id]
	return e != nil && e.joined && !e.gone && !e.moved
}

// Stall makes the node's loop appear to have missed its ticks, and then fails a probe of a member.
func (g *Gossip) Stall(probed rotunda.NodeID) {
	g.mu.Lock()
	g.tickedAt = time.Now().Add(-time.Minute)
	g.mu.Unlock()
	g.suspected(probed)
}
