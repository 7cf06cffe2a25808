package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"rotunda/internal/dependency"
)

var (
	dependencyFailingDesc = prometheus.NewDesc("rotunda_dependency_failing",
		"Outside services of each kind that are failing for this node, by likely cause. A series exists only while some do.", []string{"kind", "cause"}, nil)
	dependencySuccessDesc = prometheus.NewDesc("rotunda_dependency_success_timestamp_seconds",
		"When an outside service of each kind last worked for this node.", []string{"kind"}, nil)
)

// dependencyCollector exports a dependency.Board.
type dependencyCollector struct {
	board atomic.Pointer[dependency.Board]
}

// SetDependencies selects the board that is exported.
func (h *Health) SetDependencies(b *dependency.Board) { h.dependencies.board.Store(b) }

func (c *dependencyCollector) Describe(out chan<- *prometheus.Desc) {
	out <- dependencyFailingDesc
	out <- dependencySuccessDesc
}

func (c *dependencyCollector) Collect(out chan<- prometheus.Metric) {
	failing, succeeded := map[[2]string]int{}, map[dependency.Kind]int64{}
	for _, s := range c.board.Load().All() {
		if s.Failing() {
			failing[[2]string{string(s.Kind), string(s.Cause)}]++
		}
		if !s.LastSuccess.IsZero() {
			succeeded[s.Kind] = max(succeeded[s.Kind], s.LastSuccess.Unix())
		}
	}
	for labels, n := range failing {
		out <- prometheus.MustNewConstMetric(dependencyFailingDesc, prometheus.GaugeValue, float64(n), labels[:]...)
	}
	for kind, at := range succeeded {
		out <- prometheus.MustNewConstMetric(dependencySuccessDesc, prometheus.GaugeValue, float64(at), string(kind))
	}
}
