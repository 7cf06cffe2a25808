package cascade

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/plan"
)

const (
	// monitorEvery is how often the monitor looks for members in trouble.
	monitorEvery = 200 * time.Millisecond
	// probeMax bounds one probe: five of the longest round trips on earth.
	probeMax = 2 * time.Second
	// knockAfter is how long a probe waits for the cascade port before it tries TCP too.
	knockAfter = probeMax / 4
)

// Monitor detects network partitions. Gossip is too slow for that, and falls back to TCP, which carries no audio. So when a
// link fails or gossip doubts a member, the monitor probes the members' cascade ports. A healthy mesh sends no probes.
// Its methods may be called concurrently.
type Monitor struct {
	m      *Mesh
	log    func() bool
	urgent chan struct{} // capacity 1; a token when Check was called. Never closed
	view   atomic.Pointer[plan.Partition]
}

// NewMonitor returns a monitor of m. log reports whether the control log is available.
func NewMonitor(m *Mesh, log func() bool) *Monitor {
	o := &Monitor{m: m, log: log, urgent: make(chan struct{}, 1)}
	o.view.Store(&plan.Partition{})
	return o
}

// Partition returns the result of the last survey.
func (o *Monitor) Partition() plan.Partition { return *o.view.Load() }

// Check requests a survey that begins after the call. It does not block.
func (o *Monitor) Check() { token(o.urgent) }

// Run surveys the members whenever that is due, until ctx ends.
func (o *Monitor) Run(ctx context.Context) error {
	survey := plan.NewSurvey(o.m.cfg.Self.ID)
	tick := time.NewTicker(monitorEvery)
	defer tick.Stop()
	var began time.Time
	for {
		urgent := false
		select {
		case <-ctx.Done():
			return nil
		case <-o.urgent:
			urgent = true
		case <-tick.C:
		}
		troubled := o.m.troubled(began)
		if !urgent && !survey.Due(time.Now(), troubled) {
			continue
		}
		began = time.Now()
		probes := o.probeAll(ctx, began, survey.Targets(o.m.Members(), troubled))
		if ctx.Err() != nil {
			return nil
		}
		p := survey.Record(plan.Round{Began: began, Ended: time.Now(), Members: o.m.Members(), Probes: probes, Log: o.log()})
		o.view.Store(&p)
	}
}

// probeAll probes members concurrently. It publishes a majority as soon as there is one, because takeovers wait for it.
func (o *Monitor) probeAll(ctx context.Context, began time.Time, members []rotunda.Member) map[rotunda.NodeID]plan.Probe {
	var mu sync.Mutex // guards probes and reached
	probes, reached := map[rotunda.NodeID]plan.Probe{}, 1
	var probing sync.WaitGroup
	for _, n := range members {
		probing.Go(func() {
			probe := o.m.probe(ctx, n)
			mu.Lock()
			defer mu.Unlock()
			probes[n.ID] = probe
			if probe != plan.Reachable || !n.State.Up() {
				return
			}
			if reached++; 2*reached > len(members)+1 {
				p := o.Partition()
				p.Majority = began
				o.view.Store(&p)
			}
		})
	}
	probing.Wait()
	return probes
}

// probe tests a member's cascade port with a fetch, which nodes of all versions answer. If no answer comes soon, a TCP
// connection to its gossip port shows whether the process is running.
func (m *Mesh) probe(ctx context.Context, n rotunda.Member) plan.Probe {
	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	tcp := make(chan plan.Probe, 1)
	go func() { tcp <- m.knock(ctx, n, cancel) }()
	_, err := m.Fetch(ctx, n.ID, []byte{0})
	if err != nil && !errors.Is(err, link.ErrFetch) { // ErrFetch comes after a handshake
		if probe := <-tcp; probe == plan.Down || !m.linked(n.ID) { // an overloaded node may keep its links and miss a handshake
			return probe
		}
		return plan.Reachable
	}
	cancel()
	<-tcp
	if n.State == rotunda.Dead {
		m.gossip.Rejoin(n.ID)
	}
	return plan.Reachable
}

// knock is the TCP half of a probe. It calls down if the host refuses the connection.
func (m *Mesh) knock(ctx context.Context, n rotunda.Member, down func()) plan.Probe {
	select {
	case <-ctx.Done():
		return plan.Silent
	case <-time.After(knockAfter):
	}
	switch err := m.gossip.Knock(ctx, n.Addresses.Gossip); {
	case err == nil:
		return plan.Blocked
	case errors.Is(err, syscall.ECONNREFUSED):
		down()
		return plan.Down
	}
	return plan.Silent
}

// linked reports whether a working link to a member exists.
func (m *Mesh) linked(id rotunda.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	return p != nil && p.link != nil && !p.suspect
}

// troubled lists the members that gossip doubts, and those whose link has failed after since.
func (m *Mesh) troubled(since time.Time) []rotunda.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	var ids []rotunda.NodeID
	for _, n := range m.members {
		p := m.peers[n.ID]
		failed := p != nil && p.link == nil && p.downAt.After(since) && p.avoid.After(p.downAt)
		if n.State != rotunda.Left && (failed || slices.Contains([]rotunda.MemberState{rotunda.Suspect, rotunda.Dead}, n.State)) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
