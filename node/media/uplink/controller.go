package uplink

import (
	"math"
	"slices"
	"time"

	"rotunda/internal/backoff"
)

const (
	// lossFirst is the shared loss at which the uplink is suspected to be full. Once its capacity is known, lossAgain is enough.
	lossFirst, lossAgain = .02, .01
	// headroom is the share of the capacity that the peak traffic leaves unused.
	headroom = .05
	// If writes block for at least blockedMax of the time, the local interface is the bottleneck.
	blockedMax = .8
	// historyLen is the number of samples over which the peak demand is taken, so that pauses in speech do not lift a restriction.
	historyLen = 60
	// easeMax is the share by which the traffic may grow with each sample.
	easeMax = .02
	// calmFor is the time without loss that ends an episode.
	calmFor = 15 * time.Second
	// The capacity is held before it grows. The time doubles with each episode.
	holdMin, holdMax = 10 * time.Second, 160 * time.Second
	// The capacity first grows by growthMin with each sample. That rate doubles every growthDoubles samples, up to growthMax.
	growthMin, growthMax, growthDoubles = .005, .015, 20
	// usedMin is the share of the capacity that must be in use for it to grow. Low traffic does not test the estimate.
	usedMin = .7
	// forgetAfter is how long a capacity is kept while it restricts no listener.
	forgetAfter = time.Minute
	// tolerateFor is how long a loss is ignored after sending less did not reduce it.
	tolerateFor = 10 * time.Minute
)

// Sample describes the last second. Rates are bytes per second, with all headers.
type Sample struct {
	Rate      float64
	Listeners int
	Limit     float64  // configured by the operator, or 0
	Blocked   float64  // share of the time in which the socket accepted no packets
	Reports   []Report // at most one for each listener
}

// State is the decision of a Controller.
type State struct {
	Restriction Restriction
	Capacity    float64 // the lower of the limit and the estimate, or 0 if there is neither
	Limited     bool    // Capacity is the configured limit
	Utilization float64 // unrestricted peak traffic over Capacity, from 0 to 1
	Losing      bool    // listeners lose packets that are probably dropped by the uplink
}

// Controller finds the capacity of a node's uplink. The zero value has no estimate.
type Controller struct {
	history     []second // oldest first
	restriction Restriction
	estimate    float64 // the estimated capacity, or 0
	neededAt    time.Time
	episode     *episode // nil while there is no loss
	hold        time.Duration
	growFrom    time.Time
	grown       int // samples in which the estimate has grown since then

	tolerated      float64 // random loss
	toleratedUntil time.Time
}

// second is a sample's traffic, and the restriction that was in effect.
type second struct {
	end         time.Time
	rate        float64
	restriction Restriction
	listeners   int
}

// episode is a period of shared loss.
type episode struct {
	began, lostAt time.Time
	estimate      float64 // the estimate before the episode
	worst         float64 // the highest loss
	// loss and delivered are from the first reports whose intervals start after the episode began. They are 0 until then.
	loss, delivered float64
}

// Update processes a sample. Call it once a second.
func (c *Controller) Update(now time.Time, s Sample) State {
	if len(c.history) == historyLen {
		c.history = slices.Delete(c.history, 0, 1)
	}
	ease := 1 + easeMax
	if n := len(c.history); n > 0 && c.history[n-1].listeners > s.Listeners { // the others can have the traffic of those who left
		ease *= float64(c.history[n-1].listeners) / float64(max(s.Listeners, 1))
	}
	c.history = append(c.history, second{now, s.Rate, c.restriction, s.Listeners})
	loss := measure(now, s.Reports)
	losing := loss.share > c.threshold(now) && c.respond(now, loss)
	switch {
	case losing:
	case s.Blocked >= blockedMax:
		c.lower(now, s.Rate)
		losing = true
	default:
		c.recover(now, s.Rate)
	}
	state := State{Capacity: c.estimate, Losing: losing}
	if s.Limit > 0 && (c.estimate == 0 || s.Limit < c.estimate) {
		state.Capacity, state.Limited = s.Limit, true
	}
	demand := c.demand(s.Listeners)
	if state.Capacity == 0 || demand == 0 {
		c.restriction = Restriction(Unrestricted)
		return state
	}
	fits := (1 - headroom) * state.Capacity / demand
	c.restriction = restrictionFor(min(fits, ease*c.restriction.cost()))
	switch {
	case state.Limited && !losing:
	case losing || fits < costs[Unrestricted]: // if redundancy returned for some listeners, the next loss would multiply the traffic
		c.restriction, c.neededAt = max(c.restriction, Restriction(NoRedundancy)), now
	}
	state.Restriction, state.Utilization = c.restriction, min(demand*costs[Unrestricted]/state.Capacity, 1)
	return state
}

// threshold returns the loss above which the uplink is suspected.
func (c *Controller) threshold(now time.Time) float64 {
	switch {
	case now.Before(c.toleratedUntil):
		return 1.5*c.tolerated + lossFirst
	case c.estimate > 0:
		return lossAgain
	}
	return lossFirst
}

// demand returns the recent peak of the traffic that single frames would need, without the listeners who have left since.
func (c *Controller) demand(listeners int) (peak float64) {
	for _, s := range c.history {
		rate := s.rate
		if listeners < s.listeners {
			rate *= float64(listeners) / float64(s.listeners)
		}
		peak = max(peak, rate/s.restriction.cost())
	}
	return peak
}

// respond lowers the estimate after a loss. It returns false if the loss has turned out to be random.
func (c *Controller) respond(now time.Time, loss sharedLoss) bool {
	span := c.span(loss)
	peak, lowest := 0.0, true
	for _, s := range span {
		peak, lowest = max(peak, s.rate), lowest && s.restriction == Restriction(LowBitrate)
	}
	if peak == 0 {
		return false
	}
	if c.episode == nil {
		c.episode, c.hold = &episode{began: now, estimate: c.estimate}, backoff.Policy{Min: holdMin, Max: holdMax}.After(c.hold)
	}
	e := c.episode
	e.worst, e.lostAt = max(e.worst, loss.share), now
	capacity := capacityFor(span, peak, loss.median)
	if !loss.from.Before(e.began) && (e.loss == 0 || loss.share > 1.5*e.loss+lossFirst) {
		e.loss, e.delivered = loss.share, capacity
	}
	if peak <= .9*e.delivered && loss.share >= e.loss/2 || lowest && loss.share >= .85*e.worst { // sending less has not helped
		c.estimate, c.episode, c.tolerated, c.toleratedUntil = e.estimate, nil, e.worst, now.Add(tolerateFor)
		return false
	}
	c.lower(now, capacity) // stale reports can lower it too far, which is preferable to more loss
	return true
}

// span returns the seconds that overlap the interval of a loss.
func (c *Controller) span(loss sharedLoss) []second {
	return slices.DeleteFunc(slices.Clone(c.history), func(s second) bool { return !s.end.After(loss.from) || s.end.Sub(loss.to) >= time.Second })
}

// capacityFor returns the capacity at which a path would have dropped the given share of the traffic.
func capacityFor(span []second, peak, loss float64) float64 {
	low, high := 0.0, peak
	for range 16 {
		capacity, excess := (low+high)/2, 0.0
		for _, s := range span {
			excess += max(s.rate-capacity, 0) - loss*s.rate
		}
		if excess > 0 {
			low = capacity
		} else {
			high = capacity
		}
	}
	return high
}

func (c *Controller) lower(now time.Time, capacity float64) {
	if c.estimate == 0 || capacity < c.estimate {
		c.estimate = capacity
	}
	c.growFrom, c.grown, c.neededAt = now.Add(max(c.hold, holdMin)), 0, now
}

// recover raises the estimate, to find out whether the uplink carries more, and forgets it when it is no longer needed.
func (c *Controller) recover(now time.Time, rate float64) {
	if c.episode != nil && now.Sub(c.episode.lostAt) > calmFor {
		c.episode = nil
	}
	switch {
	case now.Sub(c.neededAt) > forgetAfter:
		c.estimate, c.hold = 0, 0
	case c.restriction > 0 && now.After(c.growFrom) && rate >= usedMin*c.estimate:
		c.estimate *= 1 + min(growthMin*math.Exp2(float64(c.grown)/growthDoubles), growthMax)
		c.grown++
	}
}
