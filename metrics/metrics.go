// Package metrics holds every series that a node exports: its name, its help text, its unit and the closed set of values
// that each label may take. It is the only importer of the Prometheus client.
//
// The invariant: no label value ever comes from outside the source code of Rotunda (except for up to regionsMax
// regions and peersMax failed nodes), so the number of series of a node has a bound that rooms, users and attackers
// cannot raise.
// A value outside the declared set counts as "other". Large families create most of their series at first use, so that an idle
// node exports fewer than 500.
//
// All methods may be called concurrently. A nil series counts nothing, and Discard makes a set that nobody scrapes, so
// that tests and clients need no metrics to run.
package metrics

import (
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Counter is a number that only grows.
type Counter struct{ c prometheus.Counter }

// Inc adds one.
func (c *Counter) Inc() { c.Add(1) }

// Add adds n, which must not be negative.
func (c *Counter) Add(n float64) {
	if c != nil {
		c.c.Add(n)
	}
}

// Gauge is a number that goes up and down.
type Gauge struct{ g prometheus.Gauge }

// Set makes v the value.
func (g *Gauge) Set(v float64) {
	if g != nil {
		g.g.Set(v)
	}
}

// Add changes the value by d.
func (g *Gauge) Add(d float64) {
	if g != nil {
		g.g.Add(d)
	}
}

// Histogram counts observations by size, in buckets.
type Histogram struct{ h prometheus.Observer }

// Observe counts one observation, in the base unit of the series.
func (h *Histogram) Observe(v float64) {
	if h != nil {
		h.h.Observe(v)
	}
}

// vec is a family with one label, which has a closed set of values. Each function creates its series when it is first called.
type vec[T any] struct {
	known map[string]func() T
	other func() T
}

// newVec exports all declared values from the start. Use it for series that a rule or a dashboard reads, because rate misses
// the first increment of a new series, and for those that are updated per packet.
func newVec[T any](values []string, create func(string) T) *vec[T] {
	v := newLazyVec(values, create)
	for _, value := range values {
		v.With(value)
	}
	return v
}

// newSparseVec exports the first value from the start, so that the family exists, and each other value from its first use.
func newSparseVec[T any](values []string, create func(string) T) *vec[T] {
	v := newLazyVec(values, create)
	v.With(values[0])
	return v
}

// newLazyVec exports each value from its first use.
func newLazyVec[T any](values []string, create func(string) T) *vec[T] {
	once := func(value string) func() T { return sync.OnceValue(func() T { return create(value) }) }
	v := &vec[T]{known: make(map[string]func() T, len(values)), other: once("other")}
	for _, value := range values {
		v.known[value] = once(value)
	}
	return v
}

// With returns the series of one label value. Once the series exists, With neither locks nor allocates. A value that was not
// declared counts as "other".
func (v *vec[T]) With(value string) T {
	if v == nil {
		var none T
		return none
	}
	if series, ok := v.known[value]; ok {
		return series()
	}
	return v.other()
}

// The labelled series, by one label whose values are declared in series.go.
type (
	CounterVec   = vec[*Counter]
	GaugeVec     = vec[*Gauge]
	HistogramVec = vec[*Histogram]
)

// regionsMax bounds the regions that are told apart in labels; later ones count as "other".
const regionsMax = 64

// byRegion is a family of series whose label is a region: open in name, bounded in number.
type byRegion[T any] struct {
	mu   sync.Mutex // guards seen
	seen map[string]T
	make func(string) T
}

func (b *byRegion[T]) with(region string) T {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s, ok := b.seen[region]; ok {
		return s
	}
	if len(b.seen) >= regionsMax {
		region = "other"
		if s, ok := b.seen[region]; ok {
			return s
		}
	}
	s := b.make(region)
	b.seen[region] = s
	return s
}

// Handler serves /metrics in the text and OpenMetrics formats.
func (s *Set) Handler() http.Handler {
	return promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{EnableOpenMetrics: true, MaxRequestsInFlight: 4})
}

func newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}
