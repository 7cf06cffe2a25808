package sim

import (
	"math"
	"time"
)

// What a node receives, in kB/s, as TestWideMesh in node/meshtest measures it with measuredNodes real nodes.
const (
	measuredNodes   = 300
	idleGossip      = 1.3  // over UDP: probes and announcements
	idleExchange    = 1.5  // over TCP: exchanges of the list of members
	uplinkAtCore    = 0.45 // at a core node, for each of its idle edges
	gossipMembers   = 2048 // the most members that package gossip keeps
	gossipSmallMesh = 24   // beyond it, each node delays the announcement of a changed load by another changeSpacing
	changeSpacing   = 200 * time.Millisecond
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
	return 2*time.Second + time.Duration(max(0, nodes-gossipSmallMesh))*changeSpacing
}

// measuredPage states what the real code has run. Update it from the output of TestWideMesh.
func measuredPage(p func(string, ...any)) {
	p("## Real nodes")
	p("")
	p("`ROTUNDA_THOROUGH=1 go test ./node/meshtest -run TestWideMesh -v -timeout 1h` runs whole nodes in one process, in virtual time: five core nodes, and edges")
	p("in 30 regions. It needs 10 GB of memory, and 20 minutes of a 2 GHz core. The network and the control log are in memory, and no node is short of CPU.")
	p("")
	p("| | 30 nodes | %d nodes |", measuredNodes)
	p("|---|---|---|")
	p("| an idle node receives, mean | 2.2 kB/s | 3.6 kB/s |")
	p("| the busiest idle core node receives | 7 kB/s | 86 kB/s |")
	p("| links of an idle edge, besides its uplink | 0 | 0 |")
	p("| a node receives when an edge joins, mean | 10 kB | 8 kB |")
	p("| a node receives for a ban, mean | 2.1 kB | 0.4 kB |")
	p("")
	p("A core node's traffic is proportional to its edges, and edges that start together spread slowly over the core nodes. A ban costs a core node more")
	p("than an edge, so its mean is lower in the larger mesh.")
	p("")
	p("| scenario with %d nodes | all are healthy after | frames missed, with a listener at each node |", measuredNodes)
	p("|---|---|---|")
	p("| all start at once | 7 s | |")
	p("| 100 edges join a live room | 8 s | 0 |")
	p("| the load changes on every node; a full node is known everywhere after 3 s | 0 s | 0 |")
	p("| a region dies | 17 s | 0 outside that region |")
	p("| all core nodes stall for 10 s | 13 s | 0 at the edges |")
	p("")
	p("As processes on one machine with two cores, 63 nodes that start together are ready within 30 s.")
}

func membershipPage(p func(string, ...any)) {
	p("")
	p("## Membership, and where the design ends")
	p("")
	p("This section extrapolates the gossip of %d real nodes, with %d core nodes that share the edges equally.", measuredNodes, coresPerRegion*RegionsMax)
	p("")
	p("| nodes | gossip into an idle node | idle uplinks into a core node | longest delay of an ordinary change of load |")
	p("|---|---|---|---|")
	for _, n := range []int{measuredNodes, 1000, 2000} {
		const cores = coresPerRegion * RegionsMax
		p("| %s | %.1f kB/s | %.0f kB/s | %.0f s |", thousands(n), idleTraffic(n), uplinkAtCore*float64(n-cores)/cores, loadDelay(n).Seconds())
	}
	p("")
	p("**The design scales to about 1,000 nodes.** Every node keeps and verifies a record of every other, " +
		"and gossip has a fixed capacity. A full node sends its announcement")
	p("within 2 s at any size, but clients are otherwise placed by loads that are minutes old. "+
		"The hard limit is %s members, including those that have just left.", thousands(gossipMembers))
	p("The next step would be a gossip pool for each region and one for the core nodes, which would exchange a summary of each region.")
}
