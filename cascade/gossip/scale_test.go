package gossip_test

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/network/memnet"
)

var meshSize = flag.Int("gossip.nodes", 30, "the number of nodes in TestLargeMesh")

// mesh runs nodes in virtual time, 60 ms apart.
type mesh struct {
	t     *testing.T
	ca    *certtest.CA
	world *memnet.Net
	nodes []*node
	udp   atomic.Int64 // bytes, with headers
}

func newMesh(t *testing.T) *mesh {
	m := &mesh{t: t, ca: certtest.NewCA()}
	m.world = memnet.New(memnet.Config{
		Delay: func(_, _ netip.Addr) time.Duration { return 60 * time.Millisecond },
		Drop:  func(_, _ netip.AddrPort, b []byte) bool { m.udp.Add(int64(len(b) + 28)); return false },
	})
	t.Cleanup(func() {
		m.world.Close()
		time.Sleep(5 * time.Minute) // memberlist's Shutdown does not wait for its probes and timers
	})
	return m
}

// add starts a node whose seed is the first one.
func (m *mesh) add(c rotunda.Capability) (n *node, crash func()) {
	i := len(m.nodes)
	self := member(m.ca, "eu", rotunda.NodeID(fmt.Sprintf("node-%03d", i)))
	self.Self.Capability, self.Self.Health.NotReady, self.Self.Addresses.HTTP = c, true, "https://node-000.example.org"
	n, crash = startOn(m.t, m.world, fmt.Sprintf("10.0.%d.%d", i/200, 1+i%200), self, "10.0.0.1:7946")
	time.AfterFunc(time.Second, func() { n.SetHealth(rotunda.Health{}) })
	m.nodes = append(m.nodes, n)
	return n, crash
}

// await waits until each of the nodes lists all of them as alive and as ok.
func (m *mesh) await(what string, limit time.Duration, nodes []*node, ok func(rotunda.Member) bool) {
	m.t.Helper()
	start := time.Now()
	for slices.ContainsFunc(nodes, func(n *node) bool {
		return len(slices.DeleteFunc(n.Members(), func(o rotunda.Member) bool { return o.State != rotunda.Alive || !ok(o) })) != len(nodes)
	}) {
		if time.Sleep(250 * time.Millisecond); time.Since(start) > limit {
			m.t.Fatalf("not within %v: %s", limit, what)
		}
	}
	m.t.Logf("%s: %v", what, time.Since(start))
}

// traffic returns the mean kB that a node sends and receives over UDP during the next d.
func (m *mesh) traffic(d time.Duration) float64 {
	m.udp.Store(0)
	time.Sleep(d)
	return 2 * float64(m.udp.Load()) / 1000 / float64(len(m.nodes))
}

func ready(m rotunda.Member) bool { return !m.Health.NotReady }

func TestLargeMesh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		for range *meshSize {
			_, crash := m.add(rotunda.CapabilityCurrent)
			defer crash() // all at once, or the remaining nodes would gossip about each failure
		}
		m.await("all are ready", 20*time.Second, m.nodes, ready)
		time.Sleep(40 * time.Second)
		idle := m.traffic(30*time.Second) / 30
		m.add(rotunda.CapabilityCurrent)
		join := m.traffic(30*time.Second) - 30*idle
		m.await("one more is ready", 0, m.nodes, ready)
		if t.Logf("UDP of a node: %.1f kB/s when idle, %.0f kB for a join", idle, join); idle > 6 {
			t.Error("an idle node has more than 6 kB/s")
		}

		for _, n := range m.nodes {
			n.SetLoad(rotunda.Load{Listeners: 100, Utilization: .4})
		}
		time.Sleep(3 * time.Second)
		m.nodes[7].SetLoad(rotunda.Load{Listeners: 900, Utilization: .9})
		m.await("the full node is known", 5*time.Second, m.nodes, func(o rotunda.Member) bool { return o.ID != "node-007" || o.Load.Utilization > .85 })
	})
}

func TestSlowNodeSuspectsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, _ := m.add(rotunda.CapabilityCurrent)
		_, crash := m.add(rotunda.CapabilityCurrent)
		m.await("both are ready", 5*time.Second, m.nodes, ready)
		if a.Stall("node-001"); !a.sees("node-001", rotunda.Alive)() {
			t.Errorf("a stalled node lists %+v", a.Members())
		}
		time.Sleep(5 * time.Second)
		crash()
		until(t, "the recovered node suspects a failed one", a.sees("node-001", rotunda.Suspect))
	})
}
