package gossip

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
	"rotunda/internal/wait"
)

// couriers is how many messages are sent at once. A send to an unreachable member blocks for dialTimeout.
const couriers = 16

// tickEvery is the interval of the periodic work.
const tickEvery = time.Second

// loop handles the messages about certificates, and announces this node.
func (g *Gossip) loop(ctx context.Context, ml *memberlist.Memberlist) error {
	tick := time.After(wait.UntilTick(tickEvery))
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-g.messages:
			g.receive(ml, m)
			continue
		case <-g.wake:
			g.introduce(ml)
		case <-tick:
			tick = time.After(wait.UntilTick(tickEvery))
			g.tick()
			g.forget(time.Now())
			g.count()
		}
		g.refresh(ml, time.Now())
		g.request(ml, time.Now())
	}
}

// tick drops the clocks of former members, reports the minor changes of members, and samples one if that is due.
func (g *Gossip) tick() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.publishClocks()
	if g.sample(); g.unreported {
		g.unreported = false
		wait.Notify(g.changed)
	}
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
