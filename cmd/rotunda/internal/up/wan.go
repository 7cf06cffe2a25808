package up

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/sim"
)

// wanRegions are the regions whose distances are known: those of the simulator, which has them from measurements.
var wanRegions = func() (regions []rotunda.Region) {
	for _, p := range sim.Places {
		regions = append(regions, p.Region)
	}
	return regions
}()

// OneWay is how long a packet takes between two regions: half the round trip; nothing within a region.
// ok is false where the distance is not known.
func OneWay(a, b rotunda.Region) (d time.Duration, ok bool) {
	i, j := slices.Index(wanRegions, a), slices.Index(wanRegions, b)
	if i < 0 || j < 0 {
		return 0, false
	}
	if i == j {
		return 0, true
	}
	return sim.OneWay(i, j), true
}

// wanFrom are the one-way delays from a region to the others, as a node's configuration wants them.
func wanFrom(from rotunda.Region, to []rotunda.Region) map[rotunda.Region]time.Duration {
	delays := map[rotunda.Region]time.Duration{}
	for _, r := range to {
		if d, ok := OneWay(from, r); ok && d > 0 {
			delays[r] = d
		}
	}
	return delays
}
