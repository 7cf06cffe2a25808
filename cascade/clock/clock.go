// Package clock derives a common time of day from the clocks of a mesh's nodes.
//
// A clock is described by its Base, which stays constant while the clock runs and changes when it is stepped. Samples
// of other nodes therefore remain valid when the local clock is stepped, and the step is corrected at once.
//
// A node whose clock agrees with the other nodes' clocks uses it unchanged. The package is pure. Peers is immutable; a
// Timeline is not safe for concurrent use.
package clock

import (
	"cmp"
	"slices"
	"time"
)

const (
	// SkewMax is the largest skew that is not reported to the operator.
	SkewMax = time.Second
	// tolerance is the largest clock offset that is left uncorrected, in addition to the measurement error.
	tolerance = 200 * time.Millisecond
	// PairMax is the largest offset by which one of only two clocks follows the other. It bounds the effect of a wrong clock.
	PairMax = 10 * time.Minute
)

// Base is the wall-clock time, since 1970, that a clock showed when the local monotonic clock was zero.
type Base time.Duration

// BaseOf returns the base of a clock that shows wall when the local monotonic clock shows elapsed.
func BaseOf(wall time.Time, elapsed time.Duration) Base {
	return Base(time.Duration(wall.UnixNano()) - elapsed)
}

func (b Base) distance(other Base) time.Duration { return time.Duration(b - other).Abs() }

// Sample is a measurement of another node's clock.
type Sample struct {
	Base  Base
	Error time.Duration // maximum measurement error of the base
}

// Measure returns the sample for a ping reply. remote is the peer's time in the reply, elapsed is the local monotonic
// time at which the reply arrived, and rtt is the round-trip time.
func Measure(remote time.Time, elapsed, rtt time.Duration) Sample {
	return Sample{Base: BaseOf(remote, elapsed-rtt/2), Error: rtt / 2}
}

// Peers holds one sample for each other node. The zero value is a node without peers.
type Peers struct {
	sorted   []Sample
	previous Base // of the mesh's time before these samples
}

// Next returns the Peers that replace p. own is the current base of the local clock. Next takes ownership of samples.
func (p Peers) Next(own Base, samples []Sample) Peers {
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Base, b.Base) })
	return Peers{samples, own + Base(p.Correction(own))}
}

// Correction returns the duration to add to the local clock to get the median of all clocks, including the local one.
// With an even number of clocks, the median is the later of the two middle clocks. The result is 0 if the offset is
// within tolerance.
//
// Two clocks that are more than PairMax apart have no majority. The one that is nearer to the mesh's previous time is then right.
func (p Peers) Correction(own Base) time.Duration {
	middle := (len(p.sorted) + 1) / 2
	offset, uncertainty := p.distance(own, middle-1, middle)
	if len(p.sorted) == 1 && own.distance(p.sorted[0].Base) > PairMax {
		if other := p.sorted[0].Base; other.distance(p.previous) < own.distance(p.previous) {
			return time.Duration(other - own)
		}
		return 0
	}
	if offset.Abs() <= tolerance+uncertainty {
		return 0
	}
	return offset
}

// Skew returns how far the local clock is ahead of the median of the other clocks. The skew is zero if the local clock
// lies between the two middle clocks. If one of three clocks is wrong, only that clock's node therefore reports a skew.
func (p Peers) Skew(own Base) time.Duration {
	offset, _ := p.distance(own, (len(p.sorted)-1)/2, len(p.sorted)/2)
	return -offset
}

// distance returns how far the base own must move to lie between the sorted samples at the indexes low and high, and
// the measurement error of that offset. If an index is out of range, that side has no bound.
func (p Peers) distance(own Base, low, high int) (offset, uncertainty time.Duration) {
	if low >= 0 && low < len(p.sorted) && own < p.sorted[low].Base {
		return time.Duration(p.sorted[low].Base - own), p.sorted[low].Error
	}
	if high < len(p.sorted) && own > p.sorted[high].Base {
		return time.Duration(p.sorted[high].Base - own), p.sorted[high].Error
	}
	return 0, 0
}

// Timeline is a time source that never goes backwards. It follows a clock, but keeps advancing at the monotonic rate
// when that clock is stepped back. The zero value is ready to use.
type Timeline struct{ base Base }

// Lead returns how far the timeline is ahead of a clock that shows wall when the local monotonic clock shows elapsed.
func (t *Timeline) Lead(wall time.Time, elapsed time.Duration) time.Duration {
	base := BaseOf(wall, elapsed)
	t.base = max(t.base, base)
	return time.Duration(t.base - base)
}
