package congestion

import (
	"cmp"
	"math"
	"slices"
	"time"

	"rotunda/cascade/wire"
)

const (
	// Overhead is the size of the IP, UDP and QUIC headers of a datagram, in bytes.
	Overhead = 28 + 30
	// BatchFor is the longest time for which a full link holds a frame, so that it shares a datagram with others.
	BatchFor = 10 * time.Millisecond

	// batchedCost is the number of bytes on the network for each byte of a frame, in datagrams of about 1,100 bytes.
	batchedCost = 1 + Overhead/1100.
	// guaranteed is the rate that streams get whatever the limit is, in bytes per second. It is enough for five, so that a wrong
	// estimate never silences or delays a quiet link.
	guaranteed = 32_000
	// demandSpan is the time constant of the rates.
	demandSpan = 500 * time.Millisecond
	// paceFactor leaves room for streams whose rate varies.
	paceFactor = 1.1
	// When a dropped stream is admitted again, half of its rate must stay free, so that it does not flap. That margin is from readmitMin to
	// readmitMax of the limit. One frame more or less within demandSpan changes a rate by 4 %.
	readmitMin, readmitMax = .01, .05
)

// Demand measures the rates of a link's streams by rank. The zero value is ready for use.
type Demand struct {
	byRank map[wire.Rank]*class
	ranked []*class // highest rank first, if sorted is set
	sorted bool
	frames float64 // since the last Tick

	frameRate        float64
	total, essential float64 // bytes per second, without the headers of datagrams
}

type class struct {
	rank  wire.Rank
	bytes float64 // since the last Tick
	rate  float64
}

// Add counts a frame, whether it is sent or not.
func (d *Demand) Add(rank wire.Rank, size int) {
	c := d.byRank[rank]
	if c == nil {
		if d.byRank == nil {
			d.byRank = map[wire.Rank]*class{}
		}
		c = &class{rank: rank}
		d.byRank[rank], d.ranked, d.sorted = c, append(d.ranked, c), false
	}
	c.bytes += float64(size)
	d.frames++
}

// Tick updates the rates. elapsed is the time since the previous call.
func (d *Demand) Tick(elapsed time.Duration) {
	weight := min(elapsed.Seconds()/demandSpan.Seconds(), 1)
	d.frameRate += (d.frames/elapsed.Seconds() - d.frameRate) * weight
	d.frames, d.total, d.essential = 0, 0, 0
	d.ranked = slices.DeleteFunc(d.ranked, func(c *class) bool {
		c.rate += (c.bytes/elapsed.Seconds() - c.rate) * weight
		if c.bytes = 0; c.rate < 1 {
			delete(d.byRank, c.rank)
			return true
		}
		if d.total += c.rate; !c.rank.Spare() {
			d.essential += c.rate
		}
		return false
	})
}

// Frames returns the number of frames per second.
func (d *Demand) Frames() float64 { return d.frameRate }

// Unbatched returns the bytes per second of all streams if each frame has its own datagram.
func (d *Demand) Unbatched() float64 {
	if d.total == 0 {
		return 0
	}
	return d.total + Overhead*d.frameRate
}

// Batched returns the bytes per second of all streams, and of the first copies, in shared datagrams.
func (d *Demand) Batched() (all, essential float64) {
	return d.total * batchedCost, d.essential*batchedCost + d.partial()
}

// partial returns the bytes per second that the headers of partly filled datagrams add. A datagram leaves every BatchFor, full or not.
func (d *Demand) partial() float64 { return Overhead * min(d.frameRate, 1/BatchFor.Seconds()) }

// Allocation divides a limit.
type Allocation struct {
	Cutoff wire.Rank // frames of a lower rank are dropped
	Repair float64   // bytes per second for copies and parity
	Pace   float64   // bytes per second that the link must not exceed even briefly, because the path's queue may be short
	// Starved is set if first copies are dropped.
	Starved bool
}

// Allocate gives the limit to first copies, then to their repair, then to second paths. repair is the wanted number of bytes of
// repair for each byte of a frame, and previous is the current cutoff.
func (d *Demand) Allocate(l Limits, repair float64, previous wire.Rank) Allocation {
	a := Allocation{Repair: math.Inf(1), Pace: math.Inf(1)}
	if math.IsInf(l.Total, 1) {
		return a
	}
	if !d.sorted {
		slices.SortFunc(d.ranked, func(a, b *class) int { return cmp.Compare(b.rank, a.rank) })
		d.sorted = true
	}
	partial := d.partial()
	used := 0.
	for _, c := range d.ranked {
		limit := l.Essential - partial
		if c.rank.Spare() {
			limit = (l.Total - partial) / (1 + repair)
		}
		if c.rank < previous {
			limit *= 1 - min(max(c.rate/2/limit, readmitMin), readmitMax)
		}
		if used >= guaranteed && used+c.rate*batchedCost > limit {
			a.Cutoff, a.Starved = c.rank+1, !c.rank.Spare() // the highest rank is admitted first, so this does not overflow
			break
		}
		used += c.rate * batchedCost
	}
	a.Pace = paceFactor * max(l.Total, used+partial, guaranteed)
	if a.Repair = max(l.Total-partial-used, 0); a.Starved {
		a.Repair = 0
	}
	return a
}
