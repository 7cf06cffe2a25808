package metrics

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Probe holds the metrics of `rotunda probe`. They are separate from a node's Set, because the probe is a process of
// its own. A scrape always sees the results of one complete round.
type Probe struct {
	registry *prometheus.Registry
	rounds   *Counter
	last     lastRound
}

// ProbeRegion is the probe's result for one region.
type ProbeRegion struct {
	Success     bool
	Join, Delay time.Duration // exported only if Success is set
}

// NewProbe returns the probe's metrics in a registry of their own.
func NewProbe() *Probe {
	p := &Probe{registry: newRegistry()}
	p.rounds = factory{p.registry}.counter("rotunda_probe_rounds_total", "Rounds that the probe has completed.")
	p.registry.MustRegister(&p.last)
	return p
}

// Record replaces the exported results with those of a new round.
func (p *Probe) Record(spoke bool, regions map[string]ProbeRegion) {
	var all []prometheus.Metric
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		if m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, v, labels...); err == nil { // fails only for a name that is not UTF-8
			all = append(all, m)
		}
	}
	value := map[bool]float64{true: 1}
	gauge(probeSpeaker, value[spoke])
	for region, r := range regions {
		gauge(probeSuccess, value[r.Success], region)
		if r.Success {
			gauge(probeJoin, r.Join.Seconds(), region)
			gauge(probeDelay, r.Delay.Seconds(), region)
		}
	}
	p.last.metrics.Store(&all)
	p.rounds.Inc()
}

// Handler serves /metrics in the text and OpenMetrics formats.
func (p *Probe) Handler() http.Handler {
	return promhttp.HandlerFor(p.registry, promhttp.HandlerOpts{EnableOpenMetrics: true, MaxRequestsInFlight: 4})
}

var (
	probeSpeaker = prometheus.NewDesc("rotunda_probe_speaker_success", "1 if the probe could speak in the last round, otherwise 0.", nil, nil)
	probeSuccess = prometheus.NewDesc("rotunda_probe_success", "1 if a listener in the region heard the tone in the last round, otherwise 0.", []string{"region"}, nil)
	probeJoin    = prometheus.NewDesc("rotunda_probe_join_seconds", "Time from the listener's session request to its first audio packet.", []string{"region"}, nil)
	probeDelay   = prometheus.NewDesc("rotunda_probe_delay_seconds", "Median time from sending the tone to receiving it through the region.", []string{"region"}, nil)
)

// lastRound is a collector that exports the results of the newest round.
type lastRound struct {
	metrics atomic.Pointer[[]prometheus.Metric] // nil before the first round
}

func (*lastRound) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{probeSpeaker, probeSuccess, probeJoin, probeDelay} {
		to <- d
	}
}

func (l *lastRound) Collect(to chan<- prometheus.Metric) {
	if all := l.metrics.Load(); all != nil {
		for _, m := range *all {
			to <- m
		}
	}
}
