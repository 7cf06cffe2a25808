package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"rotunda/internal/jobstatus"
	"rotunda/internal/problem"
)

// Health holds the metrics that reveal outages: silence, readiness, and this node's view of the other nodes.
type Health struct {
	Ready           *Gauge
	Isolated        *Gauge
	LogAtRisk       *Gauge
	SilentListeners *Gauge
	Silence         *Counter
	SilentJoins     *Counter

	droppedLines *func() uint64
	problems     *GaugeVec
	view         *viewCollector
	dependencies *dependencyCollector
}

func newHealth(f factory) Health {
	h := Health{
		Ready:           f.gauge("rotunda_ready", "1 if this node accepts new clients, 0 if it is starting, draining, unhealthy or cut off.", nil),
		Isolated:        f.gauge("rotunda_isolated", "1 if this node cannot reach most of the mesh, otherwise 0.", nil),
		LogAtRisk:       f.gauge("rotunda_log_at_risk", "1 if control nodes are missing and one more failure would stop the control log, otherwise 0.", nil),
		SilentListeners: f.gauge("rotunda_listeners_silent", "Listeners on this node whose live room has not reached it for 5 s. A room in which nobody speaks does not count.", nil),
		Silence:         f.counter("rotunda_listener_silence_seconds_total", "Time that listeners have spent in rotunda_listeners_silent, summed over listeners. It grows while the silence lasts."),
		SilentJoins:     f.counter("rotunda_joins_silent_total", "Listeners who joined successfully but did not receive the room within 5 s. They also count as ok in rotunda_joins_total."),
		droppedLines:    new(func() uint64),
		view:            &viewCollector{},
		dependencies:    &dependencyCollector{},
	}
	var kinds []string
	for _, kind := range problem.Kinds {
		kinds = append(kinds, string(kind))
	}
	h.problems = f.gauges("rotunda_problems", "Problems that `rotunda health` lists for this node, by kind.", "kind", kinds)
	dropped := prometheus.CounterOpts{Name: "rotunda_logger_dropped_lines_total", Help: "Lines of log output that were dropped because their reader was too slow."}
	f.r.MustRegister(h.view, h.dependencies, prometheus.NewCounterFunc(dropped, func() float64 {
		if count := *h.droppedLines; count != nil {
			return float64(count())
		}
		return 0
	}))
	return h
}

// SetDroppedLogLines sets the source of rotunda_logger_dropped_lines_total, which may be nil. Call it before the first scrape.
func (h *Health) SetDroppedLogLines(count func() uint64) { *h.droppedLines = count }

// SetProblems exports the number of problems of each kind.
func (h *Health) SetProblems(all []problem.Problem) {
	counts := map[problem.Kind]float64{}
	for _, p := range all {
		counts[p.Kind]++
	}
	for _, kind := range problem.Kinds {
		h.problems.With(string(kind)).Set(counts[kind])
	}
}

// View is a node's view of the mesh.
type View struct {
	Cores   int // core nodes that the observer reaches, including itself
	Regions []RegionView
	Failed  []FailedPeer
	Links   []ImpairedLink
}

// ImpairedLink is a link from the observer that is full or loses audio.
type ImpairedLink struct{ Peer, Region, Condition string }

// RegionView summarizes the nodes of one region.
type RegionView struct {
	Region    string
	Reachable int // nodes that the observer can exchange audio with, including itself
	Silent    int // silent listeners that the observer attributes to this region
}

// FailedPeer is a node that is missing or unreachable.
type FailedPeer struct {
	ID, Region string
	Control    bool // it stores the control log
	Missing    bool // it stopped responding without leaving the mesh; otherwise it runs but is unreachable
}

// peersMax limits the failed nodes that are exported.
const peersMax = 256

// SetView replaces the exported view of the mesh. Regions and node IDs must be unique, and v must not change afterwards.
func (h *Health) SetView(v View) {
	v.Regions, v.Failed = v.Regions[:min(len(v.Regions), regionsMax)], v.Failed[:min(len(v.Failed), peersMax)]
	v.Links = v.Links[:min(len(v.Links), peersMax)]
	h.view.current.Store(&v)
}

// viewCollector exports the latest View. Its labels are peer and peer_region, because service discovery sets the target
// labels node and region, and Prometheus renames a metric's labels if they collide with those.
type viewCollector struct{ current atomic.Pointer[View] }

var (
	peerLabels = []string{"peer", "peer_region", "role"}

	reachableDesc   = prometheus.NewDesc("rotunda_region_reachable_nodes", "Nodes in each region that this node can reach, including itself.", []string{"peer_region"}, nil)
	coresDesc       = prometheus.NewDesc("rotunda_reachable_core_nodes", "Core nodes that this node can reach, including itself.", nil, nil)
	silentDesc      = prometheus.NewDesc("rotunda_region_silent_listeners", "Silent listeners of this node and of the nodes that it cannot reach, by the region at fault: that of the room's home if the home has failed, otherwise that of the listeners' node.", []string{"peer_region"}, nil)
	missingDesc     = prometheus.NewDesc("rotunda_peer_missing", "1 for each node that stopped responding without leaving the mesh, and each control node that has been stopped for 30 s, until it returns or is forgotten. An isolated node lists only nodes that it knows to be down.", peerLabels, nil)
	unreachableDesc = prometheus.NewDesc("rotunda_peer_unreachable", "1 for each node that is running but cannot exchange audio with this node. An isolated node lists none.", peerLabels, nil)
	linkDesc        = prometheus.NewDesc("rotunda_cascade_link_impaired",
		"1 for each link from this node that is `full`, is `lossy` in spite of repair, or is `dropping` its smallest rooms.",
		[]string{"peer", "peer_region", "condition"}, nil)
)

func (c *viewCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{reachableDesc, coresDesc, silentDesc, missingDesc, unreachableDesc, linkDesc} {
		out <- d
	}
}

func (c *viewCollector) Collect(out chan<- prometheus.Metric) {
	v := c.current.Load()
	if v == nil {
		return
	}
	out <- prometheus.MustNewConstMetric(coresDesc, prometheus.GaugeValue, float64(v.Cores))
	for _, r := range v.Regions {
		out <- prometheus.MustNewConstMetric(reachableDesc, prometheus.GaugeValue, float64(r.Reachable), r.Region)
		out <- prometheus.MustNewConstMetric(silentDesc, prometheus.GaugeValue, float64(r.Silent), r.Region)
	}
	for _, l := range v.Links {
		out <- prometheus.MustNewConstMetric(linkDesc, prometheus.GaugeValue, 1, l.Peer, l.Region, l.Condition)
	}
	for _, p := range v.Failed {
		desc, role := unreachableDesc, "edge"
		if p.Missing {
			desc = missingDesc
		}
		if p.Control {
			role = "control"
		}
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, 1, p.ID, p.Region, role)
	}
}

func jobNames() (names []string) {
	for _, job := range jobstatus.Jobs {
		names = append(names, string(job))
	}
	return names
}
