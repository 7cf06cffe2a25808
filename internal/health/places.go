package health

import (
	"fmt"
	"maps"
	"slices"

	"rotunda"
)

// Places counts the places for listeners in one region.
type Places struct {
	Region  rotunda.Region `json:"region"`
	Used    int            `json:"used"`
	Free    int            `json:"free"` // for WebRTC listeners
	Waiting int            `json:"waiting"`
}

func (p Places) String() string {
	return fmt.Sprintf("places in %s: %d used, %d free, %d awaited", p.Region, p.Used, p.Free, p.Waiting)
}

// PlacesOf returns a member's places. A member that accepts no new clients has no free ones, and one that is not running has none at all.
func PlacesOf(m rotunda.Member) Places {
	p := Places{Region: m.Region}
	if m.State.Up() {
		p.Used, p.Waiting = int(m.Load.Listeners), int(m.Load.Waiting)
	}
	if m.State == rotunda.Alive && !m.Health.NotReady {
		p.Free = int(m.Load.Free)
	}
	return p
}

// PlacesByRegion sums the places of the running members, in the order of their regions' names.
func PlacesByRegion(members []rotunda.Member) (all []Places) {
	sums := map[rotunda.Region]Places{}
	for _, m := range members {
		if sum, own := sums[m.Region], PlacesOf(m); m.State.Up() {
			sums[m.Region] = Places{m.Region, sum.Used + own.Used, sum.Free + own.Free, sum.Waiting + own.Waiting}
		}
	}
	for _, region := range slices.Sorted(maps.Keys(sums)) {
		all = append(all, sums[region])
	}
	return all
}
