// Package congestion decides how much a link between two nodes may send, and which streams get it.
//
// Loss alone does not show congestion, because long paths also lose packets at random. A Controller suspects congestion when a queue
// stands on the path, or when loss is too high to repair. It then limits the link to what the path delivers, and keeps the limit only
// if sending less has helped. A Demand divides the limit: first copies by rank, then repair, then second paths.
//
// The package is pure. Its types are not safe for concurrent use.
package congestion

import (
	"math"
	"time"

	"rotunda/internal/backoff"
)

const (
	// queueMin is the standing delay from which a path counts as congested. It is above the jitter of a busy machine.
	queueMin = 30 * time.Millisecond
	// shortQueue replaces queueMin if steady loss begins at the same time, as on a path with a short queue.
	shortQueue = 2 * time.Millisecond
	// queueMax is the delay from which a growing queue justifies dropping first copies, although the path loses nothing yet.
	queueMax = 150 * time.Millisecond
	// slopeMin is the growth of the round trip, in seconds per second, from which a queue counts as growing or draining.
	slopeMin = .005
	// feedbackLag is the time, beyond the round trip, until the controller notices that a growing limit has passed the capacity.
	feedbackLag = 500 * time.Millisecond
	// lossMax is the steady loss from which a path without a queue is tested for congestion. A full path soon reaches it,
	// because repair adds traffic. Failing repair is no sign of congestion: random loss also shrinks the windows that copies need.
	lossMax = .2
	// outageLoss is the loss from which a period does not count as usual. Otherwise an outage would inflate the next estimate of the capacity.
	outageLoss = .5
	// drainTime is the time in which a reduction should empty the queue. Each reduction is from drainMin to drainMax below the delivered rate.
	drainTime          = 2 * time.Second
	drainMin, drainMax = .03, .2
	// drainClear is the reduction that a limited link tries before it tolerates a queue. Bursts can hide the effect of a smaller one.
	drainClear = 2 * drainMin
	// headroom is the share of the path's capacity that a settled limit leaves unused.
	headroom = .02
	// A settled limit is held before it grows. The time doubles whenever growth causes congestion.
	holdMin, holdMax = 2 * time.Second, 20 * time.Second
	// A limit first grows by growthMin per second. That rate doubles every growthDoubles, up to growthMax.
	growthMin, growthMax, growthDoubles = .01, .2, 2 * time.Second
	// tolerateFor is how long a delay is ignored after sending less did not reduce it. The route may have changed, or others fill the queue.
	tolerateFor = 2 * baseSpan
	// calmSpan is the time constant of the path's usual loss and round trip.
	calmSpan = 5 * time.Second
)

// Sample describes the time since the previous sample, about 100 ms. Sizes include all headers.
type Sample struct {
	Bytes         float64       // sent
	Packets, Lost float64       // packets whose fate became known, and those that the path lost, before repair
	RTT           time.Duration // the shortest round trip that was measured, or 0
	Delivered     float64       // bytes that the peer has reported to have received
	DeliveredIn   time.Duration // the time in which it received them
	Demand        float64       // bytes per second that the link would send without a limit
	Essential     float64       // bytes per second of first copies, when batched
}

// Limits holds rates in bytes per second. They are infinite if there is no limit.
type Limits struct {
	Total float64
	// Essential limits first copies. It is infinite until loss or a long queue shows that saving everything else is not enough.
	Essential float64
}

// Minus returns what remains of l after traffic that has priority, in bytes per second.
func (l Limits) Minus(rate float64) Limits {
	return Limits{max(l.Total-rate, 1), max(l.Essential-rate, 1)}
}

// Controller finds the capacity of a path. The zero value has no limit.
type Controller struct {
	history
	baseLoss       float64       // the path's loss without congestion
	calmRTT        time.Duration // its mean round trip without congestion, which includes jitter
	tolerated      time.Duration
	toleratedUntil time.Time

	limit       float64 // 0 if there is none
	settled     float64 // the limit before it began to grow
	strict      bool    // the limit applies to first copies
	congestions int     // reductions that helped, since the limit was set
	trial       *trial  // nil unless the effect of a reduction is awaited
	hold        time.Duration
	growFrom    time.Time
	calmFrom    time.Time // when growth was last taken back; earlier packets say nothing about the current limit
}

// trial is a reduction whose effect is not known yet.
type trial struct {
	before   measurement
	from     time.Time // when it took effect
	capacity float64   // the rate that the path delivered
	fallback float64   // the limit to return to if it does not help
	queued   bool      // a queue stood on the path; otherwise loss was the reason
	helped   bool
}

// Limits returns the current limits.
func (c *Controller) Limits() Limits {
	l := Limits{math.Inf(1), math.Inf(1)}
	if c.limit > 0 {
		if l.Total = c.limit; c.strict {
			l.Essential = c.limit
		}
	}
	return l
}

// Full reports whether the path is known to carry less than the link would send. One congestion is not enough, because it may have ended by itself.
func (c *Controller) Full() bool { return c.congestions > 1 }

// Congested reports whether current losses are probably caused by congestion, so that more repair would be harmful.
func (c *Controller) Congested(now time.Time) bool {
	return c.trial != nil || c.n > 0 && c.back(0).rtt > c.usualRTT(now)+queueMin
}

// Capacity returns the limit, or what the path delivers while a queue stands on it and no limit is set yet. Otherwise it is infinite.
func (c *Controller) Capacity(now time.Time) float64 {
	if c.limit == 0 && c.Congested(now) {
		return max(c.delivered(0, 1), 1)
	}
	return c.Limits().Total
}

// RandomLoss returns the share of packets that the path loses without congestion.
func (c *Controller) RandomLoss() float64 { return c.baseLoss }

func (c *Controller) usualRTT(now time.Time) time.Duration {
	if now.Before(c.toleratedUntil) {
		return max(c.tolerated, c.base())
	}
	return c.base()
}

// excessLoss returns the loss from which random loss does not explain it.
func (c *Controller) excessLoss() float64 { return 1.5*c.baseLoss + .02 }

// Update processes a sample. It reports whether a reduction has ended a congestion, in which case the losses before it were not random.
func (c *Controller) Update(now time.Time, s Sample) (relieved bool) {
	if s.Demand == 0 {
		c.lift()
	}
	if !c.add(now, s) || c.n < steady || s.Demand == 0 {
		return false
	}
	m := c.measure()
	if c.calmRTT = max(c.calmRTT, c.base()); m.standing < c.base()+queueMin/2 {
		c.toleratedUntil = time.Time{}
	}
	queued, excess := m.standing > c.usualRTT(now)+queueMin, c.excessLoss()
	overflows := c.steadyLoss(recent) > excess ||
		queued && (m.standing > c.base()+queueMax && m.slope > slopeMin || c.meanLoss(recent) > max(excess, lossMax))
	if c.trial != nil {
		return c.evaluate(now, m, queued, overflows || c.strict && c.meanLoss(recent-1) > excess)
	}
	if c.limit == 0 {
		excess = max(excess, lossMax)
	}
	switch last := c.back(0); {
	case c.growing(now) && c.overshot(now, m):
		c.congestions++
		before := c.limit / (1 + c.growth(now)*(m.rtt+feedbackLag).Seconds())
		c.limit = max(c.settled, min(before, m.rate*(1-max(m.slope, 0)))*(1-headroom))
		c.holdLonger()
		c.settled, c.growFrom, c.calmFrom = c.limit, now.Add(c.hold), now
	case m.sentFrom.Before(c.calmFrom):
	case queued || c.steadyLoss(steady) > excess || overflows && m.standing > c.calmRTT+shortQueue:
		if c.holdLonger(); !queued && c.limit == 0 {
			c.baseLoss = 0 // it includes the losses that led here
		}
		c.reduce(now, m, overflows, c.limit)
	default:
		elapsed := last.to.Sub(last.from).Seconds()
		if !c.Congested(now) && !c.growing(now) && last.loss() < outageLoss {
			weight := min(elapsed/calmSpan.Seconds(), 1)
			c.baseLoss += (last.loss() - c.baseLoss) * weight
			c.calmRTT += time.Duration(float64(last.rtt-c.calmRTT) * weight)
		}
		c.grow(now, elapsed, s)
	}
	return false
}

// overshot reports the first signs that a growing limit has passed the capacity. Taking growth back is cheap, so little evidence is enough.
// But random loss must not count, or the limit would outlast the congestion.
func (c *Controller) overshot(now time.Time, m measurement) bool {
	random := 1.5 * c.baseLoss
	if m.standing <= c.calmRTT+shortQueue {
		random = max(random, c.baseLoss+deviations*math.Sqrt(c.baseLoss/max(c.total(steady).packets, 1)))
	}
	return m.rtt > c.usualRTT(now)+queueMin/2 && m.slope > 0 || c.steadyLoss(2) > 1.5*c.baseLoss+.004 && c.meanLoss(steady) > random
}

func (c *Controller) holdLonger() { c.hold = backoff.Policy{Min: holdMin, Max: holdMax}.After(c.hold) }

// reduce sets the limit below the delivered rate, so that the queue drains.
func (c *Controller) reduce(now time.Time, m measurement, strict bool, fallback float64) {
	capacity := max(m.delivered, c.deliveredBehind(c.usualRTT(now)+queueMin))
	// QUIC's own reaction to the losses may have left the path underused. A queue shows that it has not.
	excess := max(c.excessLoss(), m.losses.loss()/2) // periods with only random loss are from before the path shrank
	for i := 1; m.standing < c.usualRTT(now)+queueMin && i+recent <= min(c.n, periodsMax) && c.steadyLoss(i+recent) > excess; i++ {
		capacity = max(capacity, .95*c.delivered(i, recent))
	}
	if capacity /= 1 - min(c.baseLoss, outageLoss); c.limit > 0 {
		capacity = min(capacity, c.limit)
	}
	if m.standing > c.usualRTT(now)+queueMin {
		most := m.rate
		if c.limit > 0 { // a path that drains a burst, such as a handshake, delivers more than the link sends
			most = max(most, m.delivered)
		}
		capacity = min(capacity, most)
	}
	drain := min(max((m.rtt-c.usualRTT(now)).Seconds()/drainTime.Seconds(), drainMin), drainMax)
	c.trial = &trial{before: m, from: now, capacity: capacity, fallback: fallback, queued: m.standing > c.usualRTT(now)+queueMin}
	c.limit, c.strict = max(capacity*(1-drain), 1), c.strict || strict
}

// evaluate decides whether the last reduction has helped.
func (c *Controller) evaluate(now time.Time, m measurement, queued, overflows bool) (relieved bool) {
	t := c.trial
	if overflows && !c.strict { // first copies were exempt so far, so the trial starts again
		c.strict, t.from = true, now
	}
	if m.sentFrom.Before(t.from) {
		return false
	}
	cut := 1 - m.rate/t.before.rate
	// A few hundred packets often lose less by chance, which must not establish a limit.
	significant := t.queued || t.fallback > 0
	if queued && max(t.before.slope, -m.slope) <= slopeMin && m.rtt > t.before.rtt-shortQueue {
		significant = false // the delay has neither grown before nor fallen since, so the route may be longer
	}
	significant = significant || t.before.losses.exceeds(c.total(recent-1))
	if !t.helped && significant && cut > .01 && (t.before.shortfall()-m.shortfall() >= max(cut/3, .01) || !queued && !overflows) {
		t.helped, c.toleratedUntil = true, time.Time{}
		c.congestions++
	}
	switch {
	case t.helped && !queued && !overflows:
		c.settle(now, max(c.limit, t.capacity*(1-headroom)))
		return true
	case t.helped && queued && m.slope < -slopeMin: // the queue drains
	case t.helped:
		c.congestions-- // the next trial continues this one
		c.reduce(now, m, overflows, max(c.limit, t.capacity*(1-headroom)))
	case queued && !c.strict && m.slope > slopeMin: // the queue grows, and will become long enough to act on
	case queued && t.fallback > 0 && c.limit > t.capacity*(1-drainClear):
		c.limit, t.from = t.capacity*(1-drainClear), now
	default:
		if queued {
			c.tolerated, c.toleratedUntil = m.rtt, now.Add(tolerateFor)
		}
		if c.settle(now, t.fallback); c.limit == 0 {
			c.lift()
		}
		return c.limit > 0
	}
	return false
}

func (c *Controller) settle(now time.Time, limit float64) {
	c.trial, c.limit, c.settled, c.baseLoss, c.growFrom = nil, limit, limit, c.meanLoss(recent-1), now.Add(c.hold)
}

// growing reports whether the limit is above the one that was last known to work.
func (c *Controller) growing(now time.Time) bool { return c.limit > 0 && now.After(c.growFrom) }

// growth returns the share by which the limit grows per second.
func (c *Controller) growth(now time.Time) float64 {
	return min(growthMin*math.Exp2(min(now.Sub(c.growFrom).Seconds()/growthDoubles.Seconds(), 10)), growthMax)
}

// grow raises the limit to find out whether the path can carry more, and removes it when it is well above the demand.
func (c *Controller) grow(now time.Time, elapsed float64, s Sample) {
	if !c.growing(now) {
		return
	}
	if c.limit *= 1 + elapsed*c.growth(now); c.limit > 1.1*s.Essential {
		c.strict = false
	}
	if c.limit > 1.5*s.Demand {
		c.lift()
	}
}

func (c *Controller) lift() { c.limit, c.strict, c.congestions, c.trial, c.hold = 0, false, 0, nil, 0 }
