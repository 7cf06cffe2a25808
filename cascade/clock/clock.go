// Package clock derives a common time of day from the clocks of a mesh's nodes.
//
// A clock is described by its Base, which stays constant while the clock runs and changes when it is stepped. Samples of other
// nodes therefore remain valid when the local clock is stepped, and the step is corrected at once.
//
// The invariant: a node whose clock agrees with the others uses it unchanged. The package is pure. Peers is immutable; a Timeline
// is not safe for concurrent use.
package clock

import (
	"cmp"
	"slices"
	"time"
)

const (
	// SkewMax is the largest skew that is not reported to the operator.
	SkewMax = time.Second
	// tolerance is the largest offset, beyond the error of its measurement, that is not corrected.
	tolerance = 200 * time.Millisecond
	// correctionMax is the largest offset that is corrected. It bounds the effect of a wrong clock on other nodes.
	correctionMax = 10 * time.Minute
)

// Base is the time of day, since 1970, that a clock showed when the local monotonic clock was at zero.
type Base time.Duration

// BaseOf returns the base of a clock that shows wall when the local monotonic clock shows elapsed.
func BaseOf(wall time.Time, elapsed time.Duration) Base {
	return Base(time.Duration(wall.UnixNano()) - elapsed)
}

// Sample is a measurement of another node's clock.
type Sample struct {
	Base  Base
	Error time.Duration // the true base is within this distance
}

// Measure returns the sample for a reply that carries the time remote and arrived at elapsed, rtt after its request was sent.
func Measure(remote time.Time, elapsed, rtt time.Duration) Sample {
	return Sample{Base: BaseOf(remote, elapsed-rtt/2), Error: rtt / 2}
}

// Peers holds one sample for each other node. The zero value is a node without peers.
type Peers struct{ sorted []Sample }

// NewPeers takes ownership of samples.
func NewPeers(samples []Sample) Peers {
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Base, b.Base) })
	return Peers{samples}
}

// Correction returns what to add to the local clock to get the median of all clocks, including the local one. Of two middle clocks
// the later one counts.
func (p Peers) Correction(own Base) time.Duration {
	middle := (len(p.sorted) + 1) / 2
	offset, uncertainty := p.distance(own, middle-1, middle)
	if offset.Abs() <= tolerance+uncertainty || offset.Abs() > correctionMax {
		return 0
	}
	return offset
}

// Skew returns how far the local clock is ahead of the median of the other clocks. It is zero between two middle clocks, so that
// one wrong clock among three is reported only by its own node.
func (p Peers) Skew(own Base) time.Duration {
	offset, _ := p.distance(own, (len(p.sorted)-1)/2, len(p.sorted)/2)
	return -offset
}

// distance returns the offset from own to the range between two samples, and its error. A missing sample leaves that end open.
func (p Peers) distance(own Base, low, high int) (offset, uncertainty time.Duration) {
	if low >= 0 && low < len(p.sorted) && own < p.sorted[low].Base {
		return time.Duration(p.sorted[low].Base - own), p.sorted[low].Error
	}
	if high < len(p.sorted) && own > p.sorted[high].Base {
		return time.Duration(p.sorted[high].Base - own), p.sorted[high].Error
	}
	return 0, 0
}

// Timeline follows a clock forwards, and keeps running at the monotonic rate when the clock is stepped back. The zero value has not
// seen the clock yet.
type Timeline struct{ base Base }

// Lead returns how far the timeline is ahead of a clock that shows wall when the local monotonic clock shows elapsed.
func (t *Timeline) Lead(wall time.Time, elapsed time.Duration) time.Duration {
	base := BaseOf(wall, elapsed)
	t.base = max(t.base, base)
	return time.Duration(t.base - base)
}
