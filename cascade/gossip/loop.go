package gossip

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

const (
	// couriers is how many streams carry hellos at once: one that leads nowhere takes streamTimeout.
	couriers = 4
	// askEvery is the pause before a certificate is asked for again.
	askEvery = 5 * time.Second
)

// loop owns everything that is not an answer to memberlist.
func (g *Gossip) loop(ctx context.Context, ml *memberlist.Memberlist) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case h := <-g.hellos:
			g.meet(ml, h)
		case id := <-g.rejoins:
			g.rejoin(ml, id, time.Now())
		case <-g.wake:
			g.followMoved(ml, time.Now())
			g.introduce(ml)
			g.refresh(ml, time.Now())
			g.ask(ml, time.Now())
		case <-tick.C:
			now := time.Now()
			g.forget(now)
			g.followMoved(ml, now)
			g.refresh(ml, now)
			g.ask(ml, now)
			g.count()
		}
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

// later hands work to the couriers; when they are busy it is not done, and comes up again.
func (g *Gossip) later(job func()) bool {
	select {
	case g.jobs <- job:
		return true
	default:
		return false
	}
}

// meet takes a node's certificates, and believes its record if that was waiting for them.
func (g *Gossip) meet(ml *memberlist.Memberlist, h hello) {
	id, key, err := g.verifyChain(h.chain)
	if err != nil || id.ID != h.from || id.ID == g.self.ID {
		g.dropped(dropForged)
		return
	}
	g.mu.Lock()
	e := g.entries[id.ID]
	if e == nil && len(g.entries) < membersMax {
		e = &entry{} // its record comes with the next exchange
		g.entries[id.ID] = e
	}
	if e != nil {
		e.chain, e.key, e.region, e.edge, e.recheck = h.chain, key, id.Region, id.Edge, false
		if !e.believed && e.raw != nil {
			r, err := parseRecord(e.raw, id.ID)
			if err == nil {
				err = e.believe(r, e.raw)
			}
			if err != nil {
				e.raw = nil
				g.dropped(dropForged)
			}
		}
	}
	g.mu.Unlock()
	token(g.changed)
	if h.answer && !g.send(ml, h.from, false) { // not heard of yet: its own record is still on the way
		g.mu.Lock()
		if e := g.entries[h.from]; e != nil {
			e.owed = true
		}
		g.mu.Unlock()
	}
}

// send gives this node's certificates to a member. It goes by the own list: the nodes that memberlist's hands out may change
// under the reader.
func (g *Gossip) send(ml *memberlist.Memberlist, to rotunda.NodeID, answer bool) bool {
	g.mu.Lock()
	e := g.entries[to]
	known := e != nil && e.joined && !e.gone
	b := append([]byte(nil), g.hello...)
	var n memberlist.Node
	if known {
		n = memberlist.Node{Name: string(to), Addr: e.address.Addr().AsSlice(), Port: e.address.Port()}
	}
	g.mu.Unlock()
	if !known {
		return false
	}
	if answer {
		b[1] = 1
	}
	return g.later(func() {
		if err := ml.SendReliable(&n, b); err != nil {
			g.log.Debug("cannot send the certificate", "to", to, "err", err)
		}
	})
}

// ask asks those for their certificates whose records are waiting for them, and answers those who asked too early.
func (g *Gossip) ask(ml *memberlist.Memberlist, now time.Time) {
	var ids, owed []rotunda.NodeID
	g.mu.Lock()
	for id, e := range g.entries {
		if e.owed {
			owed = append(owed, id)
		}
		waits := !e.gone && (e.raw != nil && e.key == nil || e.recheck)
		if waits && now.Sub(e.asked) >= askEvery {
			ids = append(ids, id)
		}
	}
	g.mu.Unlock()
	for _, id := range owed {
		if g.send(ml, id, false) {
			g.mu.Lock()
			if e := g.entries[id]; e != nil {
				e.owed = false
			}
			g.mu.Unlock()
		}
	}
	for _, id := range ids {
		if g.send(ml, id, true) {
			g.mu.Lock()
			if e := g.entries[id]; e != nil {
				e.asked = now
			}
			g.mu.Unlock()
		}
	}
}

// refresh signs and announces this node's record if that is due.
func (g *Gossip) refresh(ml *memberlist.Memberlist, now time.Time) {
	g.mu.Lock()
	due := now.Sub(g.sealAt) >= announceInterval(g.told, g.self, now.Sub(g.stateAt), g.repeat)
	isolated := g.self.Health.Isolated
	g.mu.Unlock()
	if !due {
		return
	}
	if err := g.reseal(now); err != nil {
		g.log.Error("cannot sign this node's gossip record", "err", err)
		return
	}
	// Concurrent calls of UpdateNode race, so only the loop calls it. UpdateNode queues the broadcast and waits for it.
	// The short timeout skips the wait (0 means no timeout), so an error is expected.
	_ = ml.UpdateNode(time.Nanosecond)
	if isolated {
		g.later(func() { g.pushState(ml) })
	}
}

// pushState exchanges state with a random live member of another region, over TCP. Announcements travel over UDP, so
// a node whose UDP traffic is blocked could otherwise report its health only in the periodic exchange.
func (g *Gossip) pushState(ml *memberlist.Memberlist) {
	others := slices.DeleteFunc(g.Members(), func(m rotunda.Member) bool { return m.Region == g.self.Region || !m.State.Up() })
	if len(others) == 0 {
		return
	}
	to := others[rand.N(len(others))]
	if _, err := ml.Join([]string{to.Addresses.Gossip}); err != nil {
		g.log.Debug("cannot send this node's gossip record over TCP", "to", to.ID, "err", err)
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

// reseal makes the own record anew.
func (g *Gossip) reseal(now time.Time) error {
	place := ours(g.vivaldi.GetCoordinate())
	g.mu.Lock()
	defer g.mu.Unlock()
	g.self.Coordinate = place
	g.signed = max(now.UnixMilli(), g.signed+1)
	sealed, err := record{member: g.self, signed: g.signed}.seal(g.key)
	if err != nil {
		return err
	}
	if g.self.State != g.told.State || g.self.Health.NotReady != g.told.Health.NotReady || g.self.Health.Isolated != g.told.Health.Isolated {
		g.stateAt = now
	}
	g.repeat = significant(g.told, g.self)
	g.sealed, g.sealAt, g.told = sealed, now, g.self
	return nil
}

// forget drops those who are gone for long.
func (g *Gossip) forget(now time.Time) {
	var gone []rotunda.NodeID
	g.mu.Lock()
	for id, e := range g.entries {
		if e.gone && now.Sub(e.goneAt) > keepGone {
			delete(g.entries, id)
			g.routes.forget(e.address)
			gone = append(gone, id)
		}
	}
	g.mu.Unlock()
	for _, id := range gone {
		g.vivaldi.ForgetNode(string(id))
	}
	if len(gone) > 0 {
		token(g.changed)
	}
}

// count publishes rotunda_members; a series that has nobody left goes to zero.
func (g *Gossip) count() {
	n := map[[2]string]int{}
	for _, m := range g.Members() {
		n[[2]string{string(m.Region), string(m.State)}]++
	}
	g.mu.Lock()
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
