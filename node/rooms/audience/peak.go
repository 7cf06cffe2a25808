package audience

import (
	"slices"
	"time"
)

// peakHold is how long the mesh's listener count must last to become the peak. During a move, two nodes count the same listener,
// and duplicates can be recognized only within the sample.
const peakHold = 5 * time.Second

// peak tracks a room's highest listener count. The zero value is empty.
type peak struct {
	highest int
	pending []level // the counts that have not lasted peakHold yet, in ascending order of count and time
}

// level says since when the count has been at least n.
type level struct {
	n     int
	since time.Time
}

// raise records a count that has no duplicates.
func (p *peak) raise(n int) { p.highest = max(p.highest, n) }

// observe records the mesh's current count.
func (p *peak) observe(now time.Time, n int) {
	p.at(now)
	current := level{n, now}
	if i := slices.IndexFunc(p.pending, func(l level) bool { return l.n >= n }); i >= 0 {
		current.since, p.pending = p.pending[i].since, p.pending[:i]
	}
	p.pending = append(p.pending, current)
}

// at returns the peak up to now.
func (p *peak) at(now time.Time) int {
	for len(p.pending) > 0 && now.Sub(p.pending[0].since) >= peakHold {
		p.raise(p.pending[0].n)
		p.pending = p.pending[1:]
	}
	return p.highest
}
