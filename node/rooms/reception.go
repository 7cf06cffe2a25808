package rooms

import (
	"maps"
	"slices"
	"time"

	"rotunda/control/room"
	"rotunda/node/internal/outcome"
)

// A program counts as choppy if its gaps add up to choppyGaps in the last choppySeconds. Each second counts with at most
// gapPerSecondMax, so that a single interruption does not suffice.
const (
	choppySeconds   = 15
	choppyGaps      = choppySeconds * time.Second / 10
	gapPerSecondMax = choppyGaps / 4
)

// recentGaps holds the length of a program's gaps in each recent second, the current one first.
type recentGaps [choppySeconds]time.Duration

// advance begins the next second, and reports whether the program is choppy.
func (g *recentGaps) advance() (choppy bool) {
	var sum time.Duration
	for _, gap := range g {
		sum += min(gap, gapPerSecondMax)
	}
	copy(g[1:], g[:])
	g[0] = 0
	return sum >= choppyGaps
}

// MeasureReception counts the listeners of live rooms, and those whose program is choppy. Call it once a second, after MeasureSilence.
func (rs *Rooms) MeasureReception() (a outcome.Audio) {
	rs.mu.Lock()
	servers := slices.Collect(maps.Values(rs.served))
	rs.mu.Unlock()
	for _, r := range servers {
		listeners, choppy := r.measureReception()
		a.Listeners, a.Choppy, a.ChoppyRooms = a.Listeners+listeners, a.Choppy+choppy, a.ChoppyRooms+min(choppy, 1)
	}
	return a
}

func (r *server) measureReception() (listeners, choppy int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == nil || r.state.Phase != room.Live {
		return 0, 0
	}
	for _, d := range *r.receivers.deliveries.Load() {
		d.mu.Lock()
		if listeners += d.listeners; d.gaps.advance() && r.wait.listeners == 0 {
			choppy += d.listeners
		}
		d.mu.Unlock()
	}
	return max(listeners, r.wait.listeners), choppy
}
