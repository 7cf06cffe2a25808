package sim

import (
	"fmt"
	"slices"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// The workload of the control plane. The size of the nth largest room is proportional to 1/n, and all rooms are equally busy.
const (
	controlRooms       = 5000
	decisionsPerSecond = 1000
	coresPerRegion     = 2
	logNodes           = 5 // the first core nodes store the log, and watch all of it
)

// The bytes of one decision on the wire, measured with edits of titles between real nodes.
const (
	summaryBytes = 700  // from etcd to every core node, for the lobby
	watchBytes   = 1000 // from etcd to a core node that watches the room
	feedBytes    = 1700 // from a core node to an edge that serves the room
)

// ControlReport is the traffic that decisions cause when the listeners are spread over many rooms.
type ControlReport struct {
	Cores           int     `json:"core_nodes"`
	Edges           int     `json:"edges"`
	EdgesPerRoom    float64 `json:"edges_per_room"`
	EtcdMB          float64 `json:"etcd_sends_mb_per_s"`
	EtcdWithoutMB   float64 `json:"etcd_sends_without_edges_mb_per_s"` // at least, if every node were a core node
	BusiestUpdates  float64 `json:"busiest_core_updates_per_s"`
	BusiestMB       float64 `json:"busiest_core_sends_mb_per_s"`
	BusiestReceives float64 `json:"busiest_core_receives_mb_per_s"`
}

// controlLoad places the listeners of many rooms on random edges, and counts the messages that decisions cause.
func controlLoad(cfg Large) ControlReport {
	r := ControlReport{Cores: coresPerRegion * cfg.Regions, EtcdWithoutMB: float64(cfg.Nodes) * decisionsPerSecond * summaryBytes / 1e6}
	r.Edges = cfg.Nodes - r.Cores
	coreOf := make([]int, r.Edges)
	for e := range coreOf {
		coreOf[e] = preferredCore(e, e%cfg.Regions)
	}
	harmonic := 0.0
	for n := range controlRooms {
		harmonic += 1 / float64(n+1)
	}
	const rate = float64(decisionsPerSecond) / controlRooms // of one room
	updates, watches := make([]float64, r.Cores), make([]float64, r.Cores)
	edgeSeen, coreSeen := make([]int, r.Edges), make([]int, r.Cores) // the last room that each was counted for
	d := dice{cfg.Seed}
	for n := 1; n <= controlRooms && r.Edges > 0; n++ {
		for range int(float64(cfg.Listeners) / harmonic / float64(n)) {
			e := d.n(r.Edges)
			if core := coreOf[e]; edgeSeen[e] != n {
				r.EdgesPerRoom += 1.0 / controlRooms
				if edgeSeen[e], updates[core] = n, updates[core]+rate; coreSeen[core] != n {
					coreSeen[core], watches[core] = n, watches[core]+rate
				}
			}
		}
	}
	receives := make([]float64, r.Cores)
	for core, watched := range watches {
		if core < logNodes {
			watched = decisionsPerSecond
		}
		receives[core] = (decisionsPerSecond*summaryBytes + watched*watchBytes) / 1e6
		r.EtcdMB += receives[core]
	}
	r.BusiestUpdates = slices.Max(updates)
	r.BusiestMB = r.BusiestUpdates * feedBytes / 1e6
	r.BusiestReceives = slices.Max(receives)
	return r
}

// preferredCore returns the index of the core node that an edge chooses in its region.
func preferredCore(edge, region int) int {
	cores := make([]rotunda.NodeID, coresPerRegion)
	for i := range cores {
		cores[i] = rotunda.NodeID(fmt.Sprint("core-", region, "-", i))
	}
	ranked := slices.Clone(cores)
	rendezvous.Sort(fmt.Sprint("edge-", edge), ranked)
	return coresPerRegion*region + slices.Index(cores, ranked[0])
}

func (r ControlReport) page(p func(string, ...any)) {
	p("")
	p("## Control plane")
	p("")
	p("This section counts messages, and does not run the control plane. The listeners are in %s rooms, of which the nth largest has a share proportional to 1/n.", thousands(controlRooms))
	p("Each listener uses a random edge. The rooms share %s decisions a second equally. Message sizes were measured by editing room titles on real nodes.", thousands(decisionsPerSecond))
	p("Every core node receives a summary of %d bytes, and %s bytes more if it stores the log or one of its edges serves the room. Such an edge receives %s bytes.", summaryBytes, thousands(watchBytes), thousands(feedBytes))
	p("")
	p("| | |")
	p("|---|---|")
	p("| core nodes and edges | %d and %s |", r.Cores, thousands(r.Edges))
	p("| edges that serve a room, mean | %.0f |", r.EdgesPerRoom)
	p("| etcd sends | %.0f MB/s |", r.EtcdMB)
	p("| etcd would send if every node were a core node | at least %s MB/s |", thousands(int(r.EtcdWithoutMB)))
	p("| the busiest core node receives from etcd | %.1f MB/s |", r.BusiestReceives)
	p("| the busiest core node sends to its edges | %s updates a second, %.1f MB/s |", thousands(int(r.BusiestUpdates)), r.BusiestMB)
}
