package meshtest

import (
	"math/rand/v2"
	"slices"
	"time"

	"rotunda/internal/network/memnet"
)

// faultKind is a fault of the random test. begin gets all nodes in random order.
type faultKind struct {
	name string
	// connected is set if the nodes still reach each other. Audio, joins and restrictions must then work as usual.
	connected bool
	// edgesOnly is set if only edges fail. No core node may then be isolated.
	edgesOnly bool
	begin     func(m *Mesh, r *rand.Rand, nodes []*Node) (end func())
}

var faultKinds = []faultKind{
	{name: "kill", begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return kill(m, nodes[:1]) }},
	{name: "kill the edges", edgesOnly: true, begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return kill(m, withRole(nodes, true)) }},
	{name: "stop", begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return stopCleanly(m, nodes[:1]) }},
	{name: "stop two core nodes", begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return stopCleanly(m, withRole(nodes, false)[:2]) }},
	{name: "freeze", begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return m.Freeze(nodes[0]) }},
	{name: "partition", begin: func(m *Mesh, r *rand.Rand, nodes []*Node) func() { return m.Partition(nodes[:1+r.IntN(2)]...) }},
	{name: "loss", begin: func(m *Mesh, r *rand.Rand, nodes []*Node) func() { return m.Lose(nodes[0], nodes[1], r.Float64()/2) }},
	{name: "one-way loss", begin: func(m *Mesh, r *rand.Rand, nodes []*Node) func() {
		return m.LoseFrom(nodes[0], nodes[1:2+r.IntN(len(nodes)-1)], pick(r, []float64{0.3, 0.7, 1, 1}))
	}},
	{name: "one address family blocked", begin: func(m *Mesh, r *rand.Rand, nodes []*Node) func() {
		return m.BlockFamily(nodes[0], pick(r, []memnet.Family{memnet.IPv4, memnet.IPv6}))
	}},
	{name: "congestion", begin: congest},
	{name: "stop the log", connected: true, begin: func(m *Mesh, _ *rand.Rand, _ []*Node) func() { return m.StopLog() }},
	{name: "stalled disk", connected: true, begin: func(m *Mesh, _ *rand.Rand, nodes []*Node) func() { return m.StallDisk(nodes[0]) }},
	{name: "smaller MTU", connected: true, begin: shrinkMTU},
}

func withRole(nodes []*Node, edge bool) []*Node {
	return slices.DeleteFunc(nodes, func(n *Node) bool { return n.edge != edge })
}

func restartAll(m *Mesh, nodes []*Node) func() {
	return func() {
		for _, n := range nodes {
			m.Restart(n)
		}
	}
}

func kill(m *Mesh, nodes []*Node) (restart func()) {
	for _, n := range nodes {
		m.Kill(n)
	}
	return restartAll(m, nodes)
}

func stopCleanly(m *Mesh, nodes []*Node) (restart func()) {
	for _, n := range nodes {
		n.node.Leave(5 * time.Second) // these clients ignore the request to move, so the drain needs a deadline
	}
	for _, n := range nodes {
		n.await("drained", n.done)
	}
	return restartAll(m, nodes)
}

// congest limits one direction between two nodes, and stalls or interrupts it.
func congest(m *Mesh, r *rand.Rand, nodes []*Node) (end func()) {
	link, length := nodes[0].LinkTo(nodes[1]), between(r, 500*time.Millisecond, 10*time.Second)
	link.SetLimits(memnet.Limits{Rate: 500_000 << r.IntN(4), Queue: 16_000 << r.IntN(4)})
	pick(r, []func(time.Duration){link.Stall, link.Interrupt})(length)
	over := time.Now().Add(length)
	return m.fault("congestion", nodes[:2], func() {
		time.Sleep(time.Until(over))
		link.SetLimits(memnet.Limits{})
	})
}

// shrinkMTU puts one node behind a tunnel.
func shrinkMTU(m *Mesh, r *rand.Rand, nodes []*Node) (end func()) {
	set := func(mtu int) {
		nodes[0].host.Uplink().SetLimits(memnet.Limits{MTU: mtu})
		nodes[0].host.Downlink().SetLimits(memnet.Limits{MTU: mtu})
	}
	set(pick(r, []int{1280, 1420}))
	return m.fault("smaller MTU", nodes[:1], func() { set(0) })
}
