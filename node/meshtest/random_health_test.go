package meshtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/admin"
)

const (
	// harmMax is how long users may be harmed before some node's health must name a problem.
	harmMax = 30 * time.Second
	// healthyWithin is how long after the last fault a node may still name a problem.
	healthyWithin = 40 * time.Second
	// rejoinMax is how long a listener of the test may go without audio between two sessions.
	rejoinMax = 6 * time.Second
	// handshakeMax is how long a listener of the test takes to open a session at a node that has just recovered.
	handshakeMax = 3 * time.Second
)

// problems returns what the health checks of the running nodes report.
func problems(m *Mesh) (found []string) {
	for _, n := range m.Nodes() {
		if !n.Running() {
			continue
		}
		ctx, cancel := context.WithTimeout(m.t.Context(), 300*time.Millisecond) // a frozen node does not answer
		if health, err := admin.Readyz.Call(ctx, n.Admin(), admin.None{}); err != nil || health.Degraded != "" {
			found = append(found, fmt.Sprintf("%s: %s (%v)", n.ID, health.Degraded, err))
		}
		cancel()
	}
	return found
}

func wantHealthy(m *Mesh, when string) {
	for _, problem := range problems(m) {
		m.t.Errorf("%s, a healthy mesh names a problem at %s", when, problem)
	}
}

// withoutHost returns how long the listener at a node has not heard the host, who never stops speaking.
func (c *crowd) withoutHost(n *Node) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !n.Running() || c.heardHost[n.ID].IsZero() { // real clients would have left a node that is down
		c.heardHost[n.ID] = time.Now()
	}
	return time.Since(c.heardHost[n.ID])
}

// failingFor returns how long all of the host's edits at a node have failed.
func (c *crowd) failingFor(node rotunda.NodeID) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Now()
	for _, r := range slices.Backward(c.requests) {
		if r.node != node || r.action != retitle {
			continue
		}
		if r.outcome == acknowledged || since.Sub(r.to) > harmMax/3 {
			break
		}
		since = r.from
	}
	return time.Since(since)
}

// observe lets time pass during a fault, or between faults if f is the zero value, and compares the nodes' health with what users experience.
func (c *crowd) observe(m *Mesh, f faultKind, length time.Duration) {
	_, recovering := c.disturbed(time.Now(), false)
	settled := !recovering && !slices.ContainsFunc(m.Nodes(), func(n *Node) bool { return c.withoutHost(n) > rejoinMax/2 })
	for end := time.Now().Add(length); time.Now().Before(end) && !m.t.Failed(); {
		time.Sleep(min(2*time.Second, time.Until(end)))
		now := time.Now().Format("04:05.000")
		for _, n := range m.Nodes() {
			silent := c.withoutHost(n)
			harmed := silent >= harmMax || f.name != "" && n.Running() && c.failingFor(n.ID) >= harmMax
			if harmed {
				named := problems(m)
				m.t.Logf("%s (%s): users at %s are harmed (no audio for %v): %q", now, f.name, n.ID, silent, named)
				if len(named) > 0 {
					c.namedAt = time.Now()
				} else if f.name != "" || time.Since(c.namedAt) > handshakeMax {
					m.t.Error("no node names a problem")
				}
			}
			if f.connected && settled && silent > rejoinMax {
				m.t.Errorf("%s (%s): the listener at %s has not heard the host for %v", now, f.name, n.ID, silent)
			}
			if f.edgesOnly && settled && !n.edge && strings.Contains(n.AdminGet("/readyz").Body, "isolated") {
				m.t.Errorf("%s (%s): the core node %s is isolated", now, f.name, n.ID)
			}
		}
	}
}
