package congestion

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"rotunda/cascade/wire"
	"rotunda/internal/seed"
)

const tick = 100 * time.Millisecond

// path is a fluid model of a bottleneck. The sender has first copies of 700 kB/s, and 300 kB/s that it can save.
type path struct {
	capacity float64       // bytes per second
	queue    time.Duration // its length
	loss     float64       // at random
	rtt      time.Duration
	packet   float64 // size in bytes; a larger one models a link with fewer packets, whose loss rate is noisier
	unused   float64 // share of the limit that no whole stream fits into

	Controller
	now      time.Time
	random   *rand.Rand
	queued   float64
	feedback []Sample // on the way back
}

const demand, essential = 1e6, 7e5

type outcome struct {
	overflow, dropped float64 // shares of the first copies that the queue and the sender dropped
	delay             time.Duration
}

func newPath(seed uint64) *path {
	p := &path{capacity: math.Inf(1), queue: 100 * time.Millisecond, rtt: 250 * time.Millisecond, now: time.Unix(0, 0), random: rand.New(rand.NewPCG(seed, 0))}
	p.packet = 1200
	p.run(10 * time.Second)
	return p
}

func (p *path) run(d time.Duration) (o outcome) {
	ticks := float64(d / tick)
	for range d / tick {
		p.now = p.now.Add(tick)
		l := p.Limits()
		first := min(essential, l.Essential*(1-p.unused))
		sent := max(min(demand, l.Total*(1-p.unused)), first) * tick.Seconds()
		delivered := min(p.queued+sent, p.capacity*tick.Seconds())
		overflow := max(p.queued+sent-delivered-p.capacity*p.queue.Seconds(), 0)
		p.queued += sent - delivered - overflow
		delay, packets := time.Duration(p.queued/p.capacity*float64(time.Second)), sent/p.packet
		lost := max(packets*p.loss+p.random.NormFloat64()*math.Sqrt(packets*p.loss), 0)
		p.feedback = append(p.feedback, Sample{
			Packets: packets, Lost: lost + overflow/p.packet, RTT: p.rtt + delay, Delivered: delivered - p.packet*lost, DeliveredIn: tick,
		})
		var s Sample
		if len(p.feedback) > 2 {
			s, p.feedback = p.feedback[0], p.feedback[1:]
		}
		s.Bytes, s.Demand, s.Essential = sent, demand, essential
		p.Update(p.now, s)
		o = outcome{o.overflow + overflow/sent/ticks, o.dropped + (1-first/essential)/ticks, max(o.delay, delay)}
	}
	return o
}

func TestFindsTheCapacityAndItsReturn(t *testing.T) {
	for _, queue := range []time.Duration{0, 20 * time.Millisecond, 100 * time.Millisecond, time.Second} {
		for _, capacity := range []float64{7.5e5, 5e5} {
			p := newPath(1)
			p.capacity, p.queue = capacity, queue
			p.run(10 * time.Second)
			o, unavoidable := p.run(time.Minute), max(1-capacity/essential, 0)
			if o.overflow > .005 || o.dropped > 1.15*unavoidable || o.delay > 60*time.Millisecond || !p.Full() {
				t.Errorf("capacity %g, queue %v: %+v, full %t", capacity, queue, o, p.Full())
			}
			p.capacity = math.Inf(1)
			if p.run(40 * time.Second); p.Full() || !math.IsInf(p.Limits().Total, 1) {
				t.Errorf("capacity %g, queue %v: the limit is %g after the congestion", capacity, queue, p.Limits().Total)
			}
		}
	}
}

func TestRandomLossIsNotCongestion(t *testing.T) {
	seed.Each(t, 20, 200, func(t *testing.T, seed uint64) {
		p := newPath(seed)
		p.loss = .01 + .1*p.random.Float64()
		for range 600 {
			if p.run(tick); !math.IsInf(p.Limits().Total, 1) {
				t.Fatalf("seed %d: a limit at %.1f %% of random loss", seed, 100*p.loss)
			}
		}
	})
}

// fewPackets is the packet size that gives 30 packets per sample, as on a link with 50 streams.
const fewPackets = 3300

// Heavy loss starts a trial, during which the loss is often lower by chance. A significance test lets few such cases pass.
func TestChanceRarelyConfirmsALimit(t *testing.T) {
	kept := 0
	for seed := range uint64(50) {
		p := newPath(seed)
		p.loss, p.packet = .25, fewPackets
		if p.run(8 * time.Second); p.limit > 0 && p.trial == nil {
			kept++
		}
	}
	if kept > 2 {
		t.Errorf("%d of 50 links kept a limit", kept)
	}
}

func TestLimitEndsInSpiteOfRandomLoss(t *testing.T) {
	seed.Each(t, 20, 100, func(t *testing.T, seed uint64) {
		p := newPath(seed)
		p.loss, p.packet = .02, fewPackets
		p.run(10 * time.Second)
		p.capacity = 5e5
		p.run(10 * time.Second)
		p.capacity = math.Inf(1)
		if p.run(time.Minute); p.limit > 0 {
			t.Errorf("the limit is %g a minute after the congestion", p.limit)
		}
	})
}

func TestFindsAPolicerOnALossyPath(t *testing.T) {
	seed.Each(t, 10, 100, func(t *testing.T, seed uint64) {
		p := newPath(seed)
		p.loss = .05
		p.run(10 * time.Second)
		p.capacity, p.queue = 5e5, 0
		p.run(3 * time.Second)
		if o := p.run(5 * time.Second); o.overflow > .01 {
			t.Errorf("%+v, limit %g", o, p.limit)
		}
	})
}

// The losses of an outage must not be added to what a full path delivers.
func TestOutageDoesNotRaiseTheCapacity(t *testing.T) {
	p := newPath(1)
	p.loss = .9
	p.run(5 * tick)
	p.loss = 0
	p.run(time.Second)
	for p.capacity = 5e5; p.trial == nil; {
		p.run(tick)
	}
	if p.trial.capacity > 1.03*p.capacity {
		t.Errorf("the estimate is %.0f %% of the capacity", 100*p.trial.capacity/p.capacity)
	}
}

// Handshakes and gossip are outside the limit, and fill the queue of a small path for a moment.
func TestBurstDoesNotLowerTheCapacity(t *testing.T) {
	p := newPath(1)
	p.capacity, p.unused = 5e5, .1
	p.run(3 * time.Second)
	p.queued = p.capacity * p.queue.Seconds()
	if p.run(3 * time.Second); p.limit < .93*p.capacity {
		t.Errorf("the limit is %.0f %% of the capacity", 100*p.limit/p.capacity)
	}
}

// A link that tolerated its own queue would raise the limit until the queue overflows.
func TestSmallReductionDoesNotExcuseAQueue(t *testing.T) {
	p := newPath(1)
	p.capacity = 5e5
	p.run(3 * time.Second)
	for p.queued = .7 * p.capacity * p.queue.Seconds(); p.trial == nil; {
		p.run(tick)
	}
	p.unused = -drainMin // traffic beyond the limit hides the reduction
	if p.run(1500 * time.Millisecond); p.now.Before(p.toleratedUntil) {
		t.Errorf("a round trip of %v is tolerated", p.tolerated)
	}
}

// The controller tries a limit, and removes it because sending less does not help.
func TestLimitThatDoesNotHelpIsRemoved(t *testing.T) {
	for name, change := range map[string]func(*path){
		"heavy loss":   func(p *path) { p.loss = .28 },
		"longer route": func(p *path) { p.rtt += 200 * time.Millisecond },
	} {
		p := newPath(1)
		change(p)
		o := p.run(5 * time.Second)
		if later := p.run(3 * time.Minute); o.dropped > .01 || later.dropped > 0 || p.Full() || !math.IsInf(p.Limits().Total, 1) {
			t.Errorf("%s: %+v at first and %+v later, limit %g", name, o, later, p.Limits().Total)
		}
	}
}

// Random loss often falls by chance during a trial. That must not confirm a queue that has neither grown nor drained.
func TestLongerRouteOnALossyPathSetsNoLimit(t *testing.T) {
	kept := 0
	for seed := range uint64(50) {
		p := newPath(seed)
		p.loss, p.packet = .05, fewPackets
		p.run(10 * time.Second)
		p.rtt += 40 * time.Millisecond
		if p.run(5 * time.Second); p.limit > 0 {
			kept++
		}
	}
	if kept > 2 {
		t.Errorf("%d of 50 links kept a limit", kept)
	}
}

func TestAllocate(t *testing.T) {
	var d Demand
	rank := func(listeners int, spare bool) wire.Rank { return wire.RankOf(listeners, 0).AsSpare(spare) }
	for _, r := range []wire.Rank{rank(1000, true), rank(1, false), rank(100, false), rank(10, false), rank(1, true)} {
		d.Add(r, 100_000)
	}
	d.Tick(time.Second)
	const stream = 100_000 * batchedCost
	inf := math.Inf(1)
	for _, c := range []struct {
		name             string
		total, essential float64 // in streams
		repair           float64
		lowest           wire.Rank // that is sent
		repairMin        float64   // in streams
		starved          bool
	}{
		{"no limit", inf, inf, .2, rank(1, true), inf, false},
		{"second paths go first, the smallest room's first", 4.1, inf, 0, rank(1000, true), 0, false},
		{"repair outranks second paths", 4.1, inf, .2, rank(1, false), .6, false},
		{"first copies stay without proof of overflow", 1.5, inf, .2, rank(1, false), 0, false},
		{"the smallest room goes first", 2.1, 2.1, .2, rank(10, false), 0, true},
		{"the largest room stays", .01, .01, .2, rank(100, false), 0, true},
	} {
		a := d.Allocate(Limits{c.total * stream, c.essential * stream}, c.repair, 0)
		lowest := wire.RankMax
		for r := range d.byRank {
			if r >= a.Cutoff {
				lowest = min(lowest, r)
			}
		}
		if lowest != c.lowest || a.Starved != c.starved || a.Repair < c.repairMin*stream || c.starved && a.Repair > 0 {
			t.Errorf("%s: %+v, the lowest rank is %d, want %d", c.name, a, lowest, c.lowest)
		}
	}
	for range 100 {
		d.Tick(tick)
	}
	if len(d.byRank) > 0 || d.Unbatched() > 0 {
		t.Errorf("%d ranks are kept after their streams have ended", len(d.byRank))
	}
}

// The measured rate of a stream lags behind its start, and a link sends heartbeats whenever frames wait. A pace that only matched
// that rate would keep the frames waiting for as long as the limit lasts.
func TestOldLimitDoesNotDelayAQuietLink(t *testing.T) {
	const frames, size = 50, 145 // of one stream, in a second
	var d Demand
	for range 5 {
		d.Add(wire.RankOf(1, 0), size)
	}
	d.Tick(tick)
	if a, want := d.Allocate(Limits{7500, math.Inf(1)}, 0, 0), float64(frames*(size+2*Overhead)); a.Pace < want {
		t.Errorf("the pace is %.0f bytes a second, want at least %.0f", a.Pace, want)
	}
}
