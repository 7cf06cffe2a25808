package link

import (
	"math"
	"time"

	"rotunda/cascade/parity"
)

const (
	// busyFrom is the number of frames per second from which a link is busy: 60 streams. A group of packets then fills quickly enough for
	// parity to cost much less than copies.
	busyFrom = 3000
	// parityFrom is the share of lost packets from which a busy link uses parity. It is far below lossNone, because this loss already
	// keeps the congestion windows too small for a thousand streams.
	parityFrom = 1e-4
	// crowdedFrom is the number of connections from which a link that is nearly busy prefers parity against independent loss. Its copies
	// would outgrow the windows of lanesMax connections.
	crowdedFrom = lanesMax / 3
	// creditMax is the time for which an unused repair budget is saved.
	creditMax = 100 * time.Millisecond
)

// repairPlan is the way in which a link repairs losses. The zero value repairs none.
type repairPlan struct {
	copies int     // of each frame
	parity bool    // if set, copies is 0
	bursts bool    // losses come in bursts
	loss   float64 // share of packets that the parity is sized for
}

// next returns the plan for a link with the given loss, frames per second and connections. canParity is whether the peer accepts parity.
func (p repairPlan) next(l *loss, frames float64, lanes int, canParity bool) repairPlan {
	framesMin, lossMin := float64(busyFrom), parityFrom
	if p.parity || lanes >= crowdedFrom && l.burst() < burstMany {
		framesMin, lossMin = framesMin*lossEase, lossMin/4
	}
	if !canParity || frames < framesMin || l.ratio() < lossMin {
		return repairPlan{copies: l.copies}
	}
	return repairPlan{parity: true, bursts: l.burst() >= burstMany, loss: 1.1*l.ratio() + .002} // the margin covers the error of the estimate
}

// parityFor returns the number of parity packets for a group of n packets. A burst can take a whole group.
func (p repairPlan) parityFor(n int) int {
	if p.bursts {
		return max(n, parity.Count(n, p.loss))
	}
	return parity.Count(n, p.loss)
}

// cost returns the bytes of repair for each byte of a frame, on a link that sends the given packets per second.
func (p repairPlan) cost(packets float64) float64 {
	if !p.parity {
		return float64(p.copies)
	}
	n := int(min(max(packets*parity.Span.Seconds(), 1), parity.GroupMax))
	return 1.1 * float64(p.parityFor(n)) / float64(n) // a parity packet is as long as the longest of its group
}

// repairBudget is a token bucket for copies and parity, in bytes.
type repairBudget struct {
	rate   float64 // per second; may be infinite
	credit float64
	at     time.Time
}

func (b *repairBudget) available(now time.Time) float64 {
	if math.IsInf(b.rate, 1) {
		b.credit, b.at = 0, now
		return b.rate
	}
	if b.rate > 0 {
		b.credit = min(b.credit+b.rate*now.Sub(b.at).Seconds(), max(b.rate*creditMax.Seconds(), parityCost))
	} else {
		b.credit = 0
	}
	b.at = now
	return b.credit
}

func (b *repairBudget) spend(n int) { b.credit -= float64(n) }
