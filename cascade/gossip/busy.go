package gossip

import (
	"context"
	"time"

	"rotunda/internal/wait"
)

// A node is busy if its timers have been late by stallMax in total during the last stallTicks ticks.
const stallMax, stallTick, stallTicks = 400 * time.Millisecond, 200 * time.Millisecond, 15

// Busy reports whether this node was stopped or short of CPU in the last seconds. Its timeouts then say nothing about its peers.
func (g *Gossip) Busy() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stalls.Lost(time.Now())-g.lost[0] >= stallMax
}

// measureStalls feeds the meter behind Busy until ctx ends.
func (g *Gossip) measureStalls(ctx context.Context) error {
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		g.mu.Lock()
		now := time.Now()
		pause = wait.UntilTick(stallTick)
		g.stalls.Tick(now, pause)
		copy(g.lost[:], g.lost[1:])
		g.lost[stallTicks-1] = g.stalls.Lost(now)
		g.mu.Unlock()
	}
	return nil
}

// patience returns how much longer than usual a stream may take, because a failed probe makes the whole mesh gossip a suspicion and its refutation.
func (g *Gossip) patience() time.Duration {
	if g.Busy() {
		return streamTimeout
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return min(g.schedule.restraint(time.Now()), streamTimeout)
}
