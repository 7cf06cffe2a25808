package gossip

import (
	"time"

	"rotunda/cascade/clock"
)

// Correct converts a reading of time.Now to the mesh's time of day. It does not block or allocate.
func (g *Gossip) Correct(now time.Time) time.Time {
	return now.Add(g.peerClocks().Correction(clock.BaseOf(now, now.Sub(g.started))))
}

// ClockSkew returns how far this node's clock is ahead of the other members' clocks.
func (g *Gossip) ClockSkew() time.Duration {
	now := time.Now()
	return g.peerClocks().Skew(clock.BaseOf(now, now.Sub(g.started)))
}

// logSkew logs a message when this node's clock skew exceeds clock.SkewMax, and another when the skew is back within
// that limit.
func (g *Gossip) logSkew() {
	skew := g.ClockSkew()
	switch skewed := skew.Abs() > clock.SkewMax; {
	case g.skewed.Swap(skewed) == skewed:
	case skewed:
		g.log.Warn("this node's clock differs from the other nodes", "skew", skew.Round(time.Millisecond))
	default:
		g.log.Info("this node's clock agrees with the other nodes again")
	}
}

func (g *Gossip) peerClocks() clock.Peers {
	if p := g.clocks.Load(); p != nil {
		return *p
	}
	return clock.Peers{}
}

// publishClocks stores the clock samples of the live core nodes for Correct and ClockSkew. The caller holds g.mu.
func (g *Gossip) publishClocks() {
	var samples []clock.Sample
	for _, e := range g.entries {
		if !e.edge && e.clock != (clock.Sample{}) && e.state().Up() {
			samples = append(samples, e.clock)
		}
	}
	if g.self.Edge { // even a single core node outvotes the local clock
		samples = append(samples, samples...)
	}
	peers := clock.NewPeers(samples)
	g.clocks.Store(&peers)
}
