package gossip

import (
	"time"

	"rotunda"
	"rotunda/cascade/clock"
)

// Correct converts a reading of time.Now to the mesh's time of day. It does not block or allocate.
//
// A corrected time has no monotonic reading, because Add would move that reading by the correction.
func (g *Gossip) Correct(now time.Time) time.Time {
	if correction := g.peerClocks().Correction(g.clockBase(now)); correction != 0 {
		return now.Round(0).Add(correction)
	}
	return now
}

func (g *Gossip) clockBase(now time.Time) clock.Base { return clock.BaseOf(now, now.Sub(g.started)) }

// ClockSkew returns how far this node's clock is ahead of the other members' clocks, or 0 if no live core node
// has answered a ping since it was last down.
func (g *Gossip) ClockSkew() time.Duration {
	skew, _ := g.skew()
	return skew
}

// skew compares the local clock with the core nodes that have answered a ping since they were last down. ok is false if there are none.
// An older sample is still better than none for Correct, but the member's clock may have been set since, so it does not justify a warning.
func (g *Gossip) skew() (skew time.Duration, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var samples []clock.Sample
	for _, e := range g.sorted {
		if e.believed && e.measured && e.state().Up() {
			samples = append(samples, e.clock)
		}
	}
	own := g.clockBase(time.Now())
	return clock.Peers{}.Next(own, samples).Skew(own), len(samples) > 0
}

// ClockInDoubt reports whether this node's clock disagrees with the records of all live members, and too few pings have been
// answered to correct it. That happens in the first seconds of a node whose clock is far off.
func (g *Gossip) ClockInDoubt() bool {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	cores, measured := 0, 0
	for _, e := range g.sorted {
		if !e.believed || !e.state().Up() {
			continue
		}
		if now.Sub(time.UnixMilli(e.signed)).Abs() <= clock.PairMax {
			return false
		}
		if !e.edge {
			if cores++; e.clock != (clock.Sample{}) {
				measured++
			}
		}
	}
	return measured < min(cores, 2)
}

// logSkew logs a message when this node's clock skew exceeds clock.SkewMax, and another when the skew is back within
// that limit.
func (g *Gossip) logSkew() {
	skew, ok := g.skew()
	switch skewed := skew.Abs() > clock.SkewMax; {
	case !ok, g.skewed.Swap(skewed) == skewed:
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

// publishClocks stores the clock samples of the live core nodes for Correct. A node that has lost all of them keeps
// its last samples for as long as it lists them, because they may only be restarting. The caller holds g.mu.
func (g *Gossip) publishClocks() {
	var samples []clock.Sample
	cores, listed := 0, false
	for _, e := range g.sorted {
		e.measured = e.measured && e.state().Up()
		core := e.believed && !e.edge
		if listed = listed || core; !core || e.state() == rotunda.Left {
			continue
		}
		if cores++; e.clock != (clock.Sample{}) && e.state().Up() {
			samples = append(samples, e.clock)
		}
	}
	if len(samples) == 0 && listed {
		return
	}
	if g.self.Edge && len(samples) == cores { // even a single core node outvotes the local clock
		samples = append(samples, samples...)
	}
	peers := g.peerClocks().Next(g.clockBase(time.Now()), samples)
	g.clocks.Store(&peers)
}
