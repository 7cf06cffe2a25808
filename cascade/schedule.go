package cascade

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/plan"
	"rotunda/cascade/relay"
	"rotunda/cascade/retry"
	"rotunda/internal/wait"
)

const (
	// replanEvery is how often all paths are compared with what would be chosen now.
	replanEvery = 5 * time.Second
	// A stream that returns to a failed path keeps a second path for probationFor. The failure may have been a full link,
	// which delivers its first frames and then loses half of them until it has found its limit.
	probationFor = 8 * time.Second
	// idleMax is how long a link that carries nothing stays.
	idleMax = 30 * time.Second
	// lookPausePerMember spaces the snapshots of the members, so that their cost per second does not grow with the mesh.
	lookPausePerMember = time.Millisecond
)

// planAt has w's path planned at the time at. Called with m.mu held.
func (m *Mesh) planAt(w *want, at time.Time) {
	w.due = at
	m.due[w] = struct{}{}
	wait.Notify(m.wake)
}

// plan asks for w along the path that is best now; without one it tries again later. Called with m.mu held.
func (m *Mesh) plan(w *want, now time.Time) {
	delete(m.due, w)
	fence, known := m.fence(w.key.Stream.Room)
	if !known { // yet
		m.planAt(w, now.Add(retry.PauseMin))
		return
	}
	q := plan.Request{
		Self: m.cfg.Self.ID, Members: m.members, Room: w.key.Stream.Room, Origin: w.key.Origin, Fence: fence,
		Avoid: func(n rotunda.NodeID) bool {
			p := m.peers[n]
			return w.retry.Avoids(now, n) || p != nil && (p.suspect || now.Before(p.avoid))
		},
	}
	primary, backup := m.paths(&q)
	switch {
	case primary == nil:
		if w.stream.Path() == nil {
			m.planAt(w, now.Add(retry.PauseMax)) // or when the members change
		}
		return
	case w.hitless, now.Before(w.detourUntil):
	case w.retry.Detour && backup != nil:
		primary, backup = backup, nil
	case w.displaced && w.retry.Stable(now) && backup != nil && !slices.Equal(primary, w.stream.Path()):
		w.displaced, w.detourUntil = false, now.Add(probationFor)
	default:
		m.warm(q, primary, backup, now)
		backup = nil
	}
	_, actions := m.core.Want(w.key, primary, backup)
	m.do(actions)
}

// warm keeps links to where the ways begin that a stream with one way would have next: when that one breaks, a round trip is all
// that it takes to have what was missed. Called with m.mu held.
func (m *Mesh) warm(q plan.Request, primary, backup []rotunda.NodeID, now time.Time) {
	ways := [][]rotunda.NodeID{backup}
	if len(primary) > 1 {
		avoid := q.Avoid
		q.Avoid = func(n rotunda.NodeID) bool { return n == primary[0] || avoid(n) }
		next, _ := plan.Paths(q)
		ways = append(ways, next)
	}
	for _, way := range ways {
		if len(way) > 0 {
			m.keepLink(way[0], now)
		}
	}
}

// broke notes that a way of w failed and has others planned, at once the first time. Called with m.mu held.
func (m *Mesh) broke(w *want, a relay.Action, now time.Time) {
	if p := m.peers[a.Via]; p != nil && p.replaced { // nothing is wrong with this way
		m.planAt(w, now)
		return
	}
	w.displaced = true
	m.planAt(w, now.Add(w.retry.RecordFailure(now, w.key.Origin, a, rand.Float64())))
}

// schedule makes the plans that are due and dials the peers that are wanted; it owns what happens from time to time.
func (m *Mesh) schedule(ctx context.Context, g *errgroup.Group) error {
	tick := time.After(wait.UntilTick(time.Second))
	timer := time.NewTimer(0)
	defer timer.Stop()
	m.look()
	changed := m.gossip.Changed()
	var rested <-chan time.Time // while it is set, changes of the members accumulate
	for seconds := 1; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			changed, rested = nil, time.After(time.Duration(m.look())*lookPausePerMember)
		case <-rested:
			changed, rested = m.gossip.Changed(), nil
		case <-tick:
			tick = time.After(wait.UntilTick(time.Second))
			m.tidy(time.Now())
			m.rankStale.Store(true)
			if seconds++; seconds%int(replanEvery/time.Second) == 0 {
				m.mu.Lock()
				m.replan(time.Now(), false)
				m.mu.Unlock()
			}
		case <-m.wake:
		case <-timer.C:
		}
		now := time.Now()
		m.mu.Lock()
		for w := range m.due {
			if !w.due.After(now) {
				m.plan(w, now)
			}
		}
		next := m.rank(now)
		for w := range m.due {
			if next.IsZero() || w.due.Before(next) {
				next = w.due
			}
		}
		for _, p := range m.peers {
			if (p.wanted && p.link == nil || p.renew) && !p.dialling {
				p.dialling, p.renew = true, false
				dctx, cancel := context.WithTimeout(ctx, dialMax)
				p.cancel = cancel
				g.Go(func() error { defer cancel(); m.dial(ctx, dctx, p); return nil })
			}
			p.wanted = false
		}
		m.mu.Unlock()
		if !next.IsZero() {
			timer.Reset(time.Until(next))
		}
	}
}

// replan moves streams whose path is not what would be chosen now; the old path goes on until the new one works. Those of which a way has
// failed a moment ago stay where they are, but for a node that is being drained and waits for them. Called with m.mu held.
func (m *Mesh) replan(now time.Time, drained bool) {
	for _, w := range m.wants {
		settled := w.retry.Stable(now)
		if w.key.Origin == m.cfg.Self.ID || !settled && !drained {
			continue
		}
		w.retry.Detour = w.retry.Detour && !settled
		m.plan(w, now)
	}
}

// tidy closes links that carry nothing, and counts.
func (m *Mesh) tidy(now time.Time) {
	rtt := map[rotunda.Region]time.Duration{}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spread(now)
	m.keepOverlay(now)
	for id, p := range m.peers {
		if p.link == nil {
			m.recheck(p, now)
			if !p.dialling && !p.wanted && now.After(p.avoid) && now.Sub(p.downAt) > retry.HoldMax {
				delete(m.peers, id)
			}
			continue
		}
		region := p.link.Peer.Region
		rtt[region] = max(rtt[region], p.link.RTT())
		busy := m.core.Busy(p.port)
		p.link.SetBusy(busy)
		if busy || now.Before(p.warm) {
			p.busyAt = now
		} else if p.link.Dialled && now.Sub(p.busyAt) > idleMax { // the other end does not know whether it is kept warm
			p.link.Close(link.ErrIdle)
		}
	}
	for region, t := range rtt {
		m.metrics.LinkRTT(string(region)).Set(t.Seconds())
	}
	s := m.core.Stats()
	m.metrics.CascadeSubscriptions.With("in").Set(float64(s.In))
	m.metrics.CascadeSubscriptions.With("out").Set(float64(s.Out))
	m.do(m.core.Tidy())
	c := m.core.Counts()
	m.metrics.CascadeCopies.Add(float64(c.Copies - m.counted.Copies))
	m.metrics.CascadeTaken.Add(float64(c.Taken - m.counted.Taken))
	m.metrics.CascadeRepaired.With("second_path").Add(float64(c.Repaired - m.counted.Repaired))
	m.counted = c
}
