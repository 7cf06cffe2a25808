package cascade

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/plan"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
)

const (
	// monitorDelay lets related events accumulate before a survey, such as the end of a link and its peer's goodbye.
	monitorDelay = 100 * time.Millisecond
	// probeMax is the timeout of one probe. It allows five of the longest round trips on earth.
	probeMax = 2 * time.Second
	// tcpProbeAfter is how long a probe waits for the cascade port before it tries TCP too.
	tcpProbeAfter = probeMax / 4
)

// Monitor detects network partitions. Gossip is too slow for this, and it falls back to TCP, so it can succeed where
// audio over UDP fails. When a link fails or gossip suspects a member, the monitor therefore runs a survey: one round
// of probes to the members' cascade ports. A healthy mesh sends no probes. The methods may be called concurrently.
type Monitor struct {
	m      *Mesh
	log    func() bool
	urgent chan struct{} // capacity 1; signaled by Check; never closed
}

// NewMonitor returns a monitor of m. log reports whether the control log is available.
func NewMonitor(m *Mesh, log func() bool) *Monitor {
	return &Monitor{m: m, log: log, urgent: make(chan struct{}, 1)}
}

// Partition returns the result of the last round of probes.
func (o *Monitor) Partition() plan.Partition { return *o.m.partition.Load() }

// Check requests a new round of probes that begins after the call. It does not block.
func (o *Monitor) Check() { wait.Notify(o.urgent) }

// Run probes the members whenever a round is due, until ctx ends.
func (o *Monitor) Run(ctx context.Context) error {
	survey := plan.NewSurvey(o.m.cfg.Self.ID)
	// An edge that has never had the log has no room to protect, and its probes would delay the core nodes that it waits for.
	for o.m.cfg.Self.Edge && !o.log() && len(o.urgent) == 0 && wait.Sleep(ctx, tcpProbeAfter) {
	}
	var began time.Time
	for urgent := false; ctx.Err() == nil; {
		e := o.m.evidence(began)
		e.Log, e.Urgent = o.log(), urgent
		var due <-chan time.Time
		if at, needed := survey.Next(e); needed && !urgent && !o.Partition().Isolated && o.m.busyEdge() {
			due = time.After(probeMax)
		} else if needed && !at.After(time.Now()) {
			now := time.Now()
			r := plan.Round{Began: now, Probes: o.probeAll(ctx, now, survey.Targets(e), survey.Counts)}
			r.Ended, r.Members, r.Linked, r.Log, r.Stalled = time.Now(), o.m.Members(), o.m.linked(), o.log(), o.m.gossip.Busy()
			if p, valid := survey.Record(r); valid && ctx.Err() == nil {
				began, urgent = now, false
				o.m.partition.Store(&p)
			}
			continue
		} else if needed {
			due = time.After(time.Until(at))
		}
		select {
		case <-ctx.Done():
		case <-o.urgent:
			urgent = true
		case <-o.m.disturbed:
			select {
			case <-o.urgent:
				urgent = true
			case <-ctx.Done():
			case <-time.After(monitorDelay):
			}
		case <-due:
		}
	}
	return nil
}

// probeAll probes members concurrently and returns the results. As soon as a majority of the core nodes has responded, it updates
// Partition.Majority, so that a room takeover need not wait for the remaining probes to time out.
func (o *Monitor) probeAll(ctx context.Context, began time.Time, members []rotunda.Member, counts func(rotunda.Member) bool) map[rotunda.NodeID]plan.Probe {
	var mu sync.Mutex // guards probes and reached
	probes, reached, cores := map[rotunda.NodeID]plan.Probe{}, 0, 0
	for _, n := range members {
		if counts(n) {
			cores++
		}
	}
	count := func() {
		if reached++; 2*reached > cores {
			p := o.Partition()
			p.Majority = began
			o.m.partition.Store(&p)
		}
	}
	if counts(o.m.cfg.Self) {
		cores++
		count()
	}
	var probing sync.WaitGroup
	for _, n := range members {
		probing.Go(func() {
			probe := o.m.probe(ctx, n)
			mu.Lock()
			defer mu.Unlock()
			probes[n.ID] = probe
			if probe == plan.Reachable && n.State.Up() && counts(n) {
				count()
			}
		})
	}
	probing.Wait()
	return probes
}

// probe tests a member's cascade port with an invalid call, to which every node responds. If the call takes longer
// than tcpProbeAfter, a TCP connection to the member's gossip port shows whether the process is running.
func (m *Mesh) probe(ctx context.Context, n rotunda.Member) plan.Probe {
	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	m.probeLink(n.ID)
	tcp := make(chan plan.Probe, 1)
	go func() { tcp <- m.probeTCP(ctx, n, cancel) }()
	_, err := m.Call(ctx, n.ID, []byte{0})
	if !peercall.Responded(err) && !errors.Is(err, link.ErrCall) && !errors.Is(err, link.ErrBusy) { // both come from a node that responds
		if probe := <-tcp; probe == plan.Down || !m.linked()[n.ID] { // an overloaded node can miss a handshake, so a working link counts as reachable
			return probe
		}
		return plan.Reachable
	}
	cancel()
	<-tcp
	if n.State == rotunda.Dead {
		m.gossip.Compare(n.ID)
	}
	return plan.Reachable
}

// probeTCP waits for tcpProbeAfter and then connects to the member's gossip port over TCP. If the host refuses the
// connection, probeTCP calls down, which cancels the rest of the probe.
func (m *Mesh) probeTCP(ctx context.Context, n rotunda.Member, down func()) plan.Probe {
	if !wait.Sleep(ctx, tcpProbeAfter) {
		return plan.Silent
	}
	switch err := m.gossip.CheckTCP(ctx, n.Addresses.Gossip); {
	case err == nil:
		return plan.Blocked
	case errors.Is(err, syscall.ECONNREFUSED):
		down()
		return plan.Down
	}
	return plan.Silent
}

// probeLink probes the link to a member, if there is one, so that a dead link has ended by the time that linked is called.
func (m *Mesh) probeLink(id rotunda.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[id]; p != nil && p.link != nil {
		p.link.Probe()
	}
}

// linked returns the members to which a working link exists.
func (m *Mesh) linked() map[rotunda.NodeID]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	linked := map[rotunda.NodeID]bool{}
	for id, p := range m.peers {
		linked[id] = p.link != nil && !p.suspect
	}
	return linked
}

// evidence returns the members, and those whose link failed after since.
func (m *Mesh) evidence(since time.Time) plan.Evidence {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := plan.Evidence{Members: m.members, Failed: map[rotunda.NodeID]bool{}}
	for id, p := range m.peers {
		if p.failed() && p.downAt.After(since) {
			e.Failed[id] = true
		}
	}
	return e
}
