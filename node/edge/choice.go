package edge

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/rendezvous"
)

const (
	// nearerBy is the gain in round-trip time for which an edge moves within a tier.
	nearerBy = 40 * time.Millisecond
	// distanceStep is the resolution at which round-trip times are compared.
	distanceStep = 20 * time.Millisecond
)

// tier ranks a core node by its state and its region. Lower is better.
func (u *Uplink) tier(m rotunda.Member) (tier int) {
	for i, bad := range []bool{m.Region != u.self.Region, m.Health.NoLog, m.State != rotunda.Alive || m.Health.NotReady} {
		if bad {
			tier |= 1 << i
		}
	}
	return tier
}

// distance is equal for core nodes that are comparably near, and for those that gossip has not measured yet.
func (u *Uplink) distance(m rotunda.Member) time.Duration {
	if m.Region == u.self.Region {
		return 0
	}
	return cmp.Or(m.RoundTrip, rotunda.DistanceMax).Truncate(distanceStep)
}

// best returns the core node to use. Edges spread by hash over the core nodes of the same tier and distance.
func (u *Uplink) best(members []rotunda.Member) (rotunda.Member, bool) {
	var cores []rotunda.Member
	for i := range members {
		if m := &members[i]; !m.Edge && m.State.Up() {
			cores = append(cores, *m)
		}
	}
	if len(cores) == 0 {
		return rotunda.Member{}, false
	}
	failedAt := func(m rotunda.Member) time.Time {
		if time.Since(u.failed[m.ID]) > avoidFor {
			delete(u.failed, m.ID)
		}
		return u.failed[m.ID]
	}
	return slices.MinFunc(cores, func(a, b rotunda.Member) int {
		return cmp.Or(failedAt(a).Compare(failedAt(b)), cmp.Compare(u.tier(a), u.tier(b)), cmp.Compare(u.distance(a), u.distance(b)),
			cmp.Compare(rendezvous.Weight(u.self.ID, b.ID), rendezvous.Weight(u.self.ID, a.ID)))
	}), true
}

// better returns a core node that is in a better tier than the current one or much nearer. roundTrip is the uplink's own measurement.
// An idle edge also moves to the node that its hash prefers at the same distance, because edges that start with the mesh all connect
// to its first core node.
func (u *Uplink) better(members []rotunda.Member, current rotunda.Member, roundTrip time.Duration, idle bool) (rotunda.Member, bool) {
	best, ok := u.best(members)
	if !ok || current.State == rotunda.Suspect {
		return best, false
	}
	nearer := best.RoundTrip > 0 && best.RoundTrip+nearerBy < cmp.Or(current.RoundTrip, roundTrip) && best.Region != current.Region
	if gain := u.tier(current) - u.tier(best); gain > 0 || gain == 0 && nearer {
		return best, true
	}
	var peers []rotunda.Member
	for i := range members {
		if m := &members[i]; !m.Edge && u.tier(*m) == u.tier(current) && u.distance(*m) == u.distance(current) {
			peers = append(peers, *m)
		}
	}
	best, ok = u.best(peers)
	return best, idle && ok && best.ID != current.ID && u.failed[best.ID].IsZero() && u.failed[current.ID].IsZero()
}
