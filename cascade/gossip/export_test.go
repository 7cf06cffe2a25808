package gossip

import "rotunda"

// Settled reports whether memberlist lists a member as alive at the address in its newest record.
func (g *Gossip) Settled(id rotunda.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.entries[id]
	return e != nil && e.joined && !e.gone && !e.moved
}
