package gossip

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
	"rotunda/internal/wait"
)

const (
	// couriers is how many messages are sent at once. A send to an unreachable member blocks for streamTimeout.
	couriers = 16

	// UDP gossip carries about ten records a second through the whole mesh. When many nodes start or change together, it misses
	// some members. A node that has received burstRecords new ones within exchangeEvery therefore exchanges its whole state with a
	// random member, at that interval, until exchangesAfter exchanges after the burst.
	burstRecords, exchangeEvery, exchangesAfter = 24, 2 * time.Second, 4

	// A node is slow for slowFor after its loop has been late by lateMax.
	lateMax, slowFor = time.Second, 3 * time.Second
	// minorEvery is the interval at which Changed reports new coordinates in a large mesh.
	minorEvery = 5 * time.Second
)

// loop owns everything that is not an answer to memberlist.
func (g *Gossip) loop(ctx context.Context, ml *memberlist.Memberlist) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for elapsed := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case m := <-g.messages:
			g.receive(ml, m)
		case id := <-g.rejoins:
			g.rejoin(ml, id, time.Now())
		case <-g.wake:
			g.followMoved(ml, time.Now())
			g.introduce(ml)
			g.refresh(ml, time.Now())
			g.ask(ml, time.Now())
		case <-tick.C:
			now := time.Now()
			elapsed += time.Second
			g.tick(now, elapsed%minorEvery == 0)
			g.forget(now)
			g.followMoved(ml, now)
			g.resolveSuspicion(ml)
			g.refresh(ml, now)
			g.ask(ml, now)
			g.count()
			if elapsed%exchangeEvery == 0 && g.afterBurst(now) {
				g.exchange(ml, func(rotunda.Member) bool { return true })
			}
		}
	}
}

// tick notes whether the loop is late, and reports the changes that were held back.
func (g *Gossip) tick(now time.Time, minor bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.late(now) {
		g.lateAt = now
	}
	if g.tickedAt = now; g.unreported || minor && g.large() {
		g.unreported = false
		wait.Notify(g.changed)
	}
}

// late reports whether the loop's next tick is overdue. The caller holds g.mu.
func (g *Gossip) late(now time.Time) bool {
	return !g.tickedAt.IsZero() && now.Sub(g.tickedAt) > time.Second+lateMax
}

// slow reports whether this node is or was recently starved of CPU. The caller holds g.mu.
func (g *Gossip) slow(now time.Time) bool { return g.late(now) || now.Sub(g.lateAt) < slowFor }

// large reports whether the mesh has more than smallMesh nodes. The caller holds g.mu.
func (g *Gossip) large() bool { return g.running >= smallMesh }

// afterBurst reports whether a state exchange is due. A slow node postpones it.
func (g *Gossip) afterBurst(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.received >= burstRecords && g.large() {
		g.exchanges = exchangesAfter
	}
	if g.received = 0; g.exchanges == 0 || g.slow(now) {
		return false
	}
	g.exchanges--
	return true
}

// deliver does what may take a while.
func (g *Gossip) deliver(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case job := <-g.jobs:
			job()
		}
	}
}

// later hands work to the couriers; when they are busy it is not done, and comes up again.
func (g *Gossip) later(job func()) bool {
	select {
	case g.jobs <- job:
		return true
	default:
		return false
	}
}

// exchange starts a state exchange over TCP with a random live member that is eligible.
func (g *Gossip) exchange(ml *memberlist.Memberlist, eligible func(rotunda.Member) bool) {
	others := slices.DeleteFunc(g.Members(), func(m rotunda.Member) bool { return m.ID == g.self.ID || !m.State.Up() || !eligible(m) })
	if len(others) == 0 {
		return
	}
	to := others[rand.N(len(others))]
	g.later(func() {
		if _, err := ml.Join([]string{to.Addresses.Gossip}); err != nil {
			g.log.Debug("cannot exchange state", "with", to.ID, "err", err)
		}
	})
}

// goodbye has the others know that this node leaves and did not die.
func (g *Gossip) goodbye(ml *memberlist.Memberlist) error {
	g.mu.Lock()
	g.self.State = rotunda.Left
	g.mu.Unlock()
	if err := g.reseal(time.Now()); err != nil {
		return err
	}
	err := ml.UpdateNode(leaveMax)
	g.leaving.Store(true)
	g.pushDeparture(ml)
	if err != nil {
		return err
	}
	return ml.Leave(leaveMax)
}

// forget drops those who are gone for long.
func (g *Gossip) forget(now time.Time) {
	var gone []rotunda.NodeID
	g.mu.Lock()
	for id, e := range g.entries {
		if e.gone && now.Sub(e.goneAt) > keepGone {
			delete(g.entries, id)
			g.sorted = slices.DeleteFunc(g.sorted, func(other *entry) bool { return other == e })
			g.routes.forget(e.address)
			g.publishClocks()
			gone = append(gone, id)
		}
	}
	g.mu.Unlock()
	for _, id := range gone {
		g.vivaldi.ForgetNode(string(id))
	}
	if len(gone) > 0 {
		wait.Notify(g.changed)
	}
}

// count publishes rotunda_members; a series that has nobody left goes to zero.
func (g *Gossip) count() {
	n := map[[2]string]int{}
	g.mu.Lock()
	n[[2]string{string(g.self.Region), string(g.self.State)}]++
	for _, e := range g.sorted {
		if e.believed {
			n[[2]string{string(e.member.Region), string(e.state())}]++
		}
	}
	last := g.gauges
	g.gauges = n
	g.mu.Unlock()
	for k := range last {
		if n[k] == 0 {
			g.metrics.Members(k[0], k[1]).Set(0)
		}
	}
	for k, v := range n {
		g.metrics.Members(k[0], k[1]).Set(float64(v))
	}
}
