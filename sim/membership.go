package sim

import (
	"math"
	"time"
)

// What a node receives, in kB/s, as TestWideMesh in node/meshtest measures it with measuredNodes real nodes.
const (
	measuredNodes = 300
	idleGossip    = 1.3  // over UDP: probes and announcements
	idleExchange  = 1.5  // over TCP: exchanges of the list of members
	uplink        = 0.5  // at a core node, for each edge, without its rooms and requests
	gossipMembers = 2048 // the most members that package gossip keeps
	promptMembers = 24   // beyond it, each node delays the announcement of a changed load by another changeSpacing
	changeSpacing = 200 * time.Millisecond
)

// idleTraffic extrapolates what an idle edge receives, in kB/s. memberlist repeats a broadcast in proportion to the decimal
// logarithm of the mesh's size, and spaces the exchanges of its list in proportion to the binary logarithm.
func idleTraffic(nodes int) float64 {
	repeats := func(n float64) float64 { return math.Ceil(math.Log10(n + 1)) }
	spacing := func(n float64) float64 { return max(1, math.Ceil(math.Log2(n))-4) }
	n := float64(nodes)
	return idleGossip*repeats(n)/repeats(measuredNodes) + idleExchange*n/measuredNodes*spacing(measuredNodes)/spacing(n)
}

// loadDelay returns the longest time before a node announces an ordinary change of its load.
func loadDelay(nodes int) time.Duration {
	return 2*time.Second + time.Duration(max(0, nodes-promptMembers))*changeSpacing
}

// measuredPage states what the real code has run. Update it from the output of TestWideMesh.
func measuredPage(p func(string, ...any)) {
	p("## Real nodes")
	p("")
	p("In `make thorough`, `TestWideMesh` runs whole nodes in one process, in virtual time: five core nodes, and edges")
	p("in 30 regions. It needs 13 GB of memory, and 20 minutes of a 2 GHz core. The network and the control log are in memory, and a handshake takes 1 ms.")
	p("")
	p("| | 30 nodes | %d nodes |", measuredNodes)
	p("|---|---|---|")
	p("| an idle node receives, mean | 1.8 kB/s | 3.7 kB/s |")
	p("| the busiest idle node receives | 5.4 kB/s | 39 kB/s |")
	p("| edges of a core node | 3 to 9 | 40 to 73 |")
	p("| links of an idle edge, besides its uplink | 0 | 0 |")
	p("| a node receives when an edge joins, mean | 9 kB | 10 kB |")
	p("| a node receives for a ban, mean | 2.0 kB | 0.5 kB |")
	p("")
	p("The busiest idle node is a core node: [failure detection](mesh-traffic.md#uplinks) costs it %.1f kB/s for each of its edges.", uplink)
	p("It sends each ban to each of its edges. A ban thus costs a core node more than an edge, so its mean is lower in the larger mesh.")
	p("")
	p("| scenario with %d nodes | all are healthy after | frames missed, with a listener at each node |", measuredNodes)
	p("|---|---|---|")
	p("| all start at once | 20 s | |")
	p("| 100 edges join a live room | 9 s | 0 |")
	p("| the load changes on every node; a full node is known everywhere after 3 s | 0 s | 0 |")
	p("| a region dies | 14 s | 0 outside that region |")
	p("| all core nodes stall for 10 s | 11 s | 0 at the edges |")
	p("| all core nodes restart | 7 s | |")
	p("")
	p("As processes on one machine, 100 edges that start together are ready after 17 s on two cores, and after 55 s on one.")
}

func membershipPage(p func(string, ...any)) {
	p("")
	p("## Membership, and where the design ends")
	p("")
	p("This section extrapolates the gossip of %d real nodes, with %d core nodes that share the edges equally.", measuredNodes, coresPerRegion*RegionsMax)
	p("")
	p("| nodes | gossip into an idle node | uplinks into a core node | longest delay of an ordinary change of load |")
	p("|---|---|---|---|")
	for _, n := range []int{measuredNodes, 1000, 2000} {
		const cores = coresPerRegion * RegionsMax
		edges := float64(n-cores) / cores
		p("| %s | %.1f kB/s | %.1f kB/s | %.0f s |", thousands(n), idleTraffic(n), uplink*edges, loadDelay(n).Seconds())
	}
	p("")
	p("**The design scales to about 1,000 nodes.** Every node keeps and verifies a record of every other, " +
		"and gossip has a fixed capacity. A full node sends its announcement")
	p("within 2 s at any size, but clients are otherwise placed by loads that are minutes old. "+
		"The hard limit is %s members, including those that have just left.", thousands(gossipMembers))
	p("The next step would be a gossip pool for each region and one for the core nodes, which would exchange a summary of each region.")
}
