package memnet

import (
	"math/rand/v2"
	"time"
)

// Disorder describes how a link delays, reorders and duplicates UDP packets. The zero value does none of that.
type Disorder struct {
	// Detour is added to the delay of every packet. If it shrinks, the next packets overtake those in flight.
	Detour time.Duration
	// Late is the share of packets that take up to LateMax longer than the others.
	Late    float64
	LateMax time.Duration
	// Duplicate is the share of packets that arrive twice. The copy follows within LateMax.
	Duplicate float64
	// Random chooses the packets. It may be nil if both shares are 0, and must not be used elsewhere.
	Random *rand.Rand
}

// Disturbed counts the packets that a link has delayed singly, and those that it has duplicated.
type Disturbed struct{ Late, Duplicated int }

// SetDisorder replaces the link's disorder.
func (l *Link) SetDisorder(d Disorder) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	l.disorder = d
}

// Disturbed returns the link's counts.
func (l *Link) Disturbed() Disturbed {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	return l.disturbed
}

// disturb applies the link's disorder to the arrival times of a packet and its copies. The caller holds net.mu.
func (l *Link) disturb(arrivals []time.Time) []time.Time {
	d := &l.disorder
	later := func(t time.Time) time.Time { return t.Add(time.Duration(d.Random.Float64() * float64(d.LateMax))) }
	for i := range arrivals {
		arrivals[i] = arrivals[i].Add(d.Detour)
	}
	if d.Duplicate > 0 && d.Random.Float64() < d.Duplicate {
		arrivals = append(arrivals, later(arrivals[0]))
		l.disturbed.Duplicated++
	}
	if d.Late > 0 && d.Random.Float64() < d.Late {
		arrivals[0] = later(arrivals[0])
		l.disturbed.Late++
	}
	return arrivals
}
