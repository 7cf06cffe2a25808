package wire

import "math"

// Rank orders the subscriptions of a link. A full link drops the lowest ranks first.
//
//	bits  field
//	1     set unless the subscription is spare
//	6     the room's audience, in steps of a third of an octave, from 1
//	9     a hash of the room, so that all streams of a room are dropped together
type Rank uint16

// RankMax is the rank of a subscription whose subscriber has sent none. Such a subscription is never dropped.
const RankMax Rank = math.MaxUint16

// CutoffCongested is a cutoff below every rank. It shows that the path is congested, so that frames may be lost although none is dropped yet.
const CutoffCongested Rank = 1

const rankNeeded Rank = 1 << 15

// RankOf returns the rank of a needed stream of a room. It is above CutoffCongested, also as a spare one.
func RankOf(listeners int, roomHash uint64) Rank {
	audience := min(1+math.Round(3*math.Log2(1+float64(max(listeners, 0)))), 62)
	return rankNeeded | Rank(audience)<<9 | Rank(roomHash%(1<<9))
}

// Spare reports whether the subscriber can do without the frames, because it receives them on another path too or discards them.
func (r Rank) Spare() bool { return r&rankNeeded == 0 }

// AsSpare returns the same room's rank for a spare subscription, or for a needed one.
func (r Rank) AsSpare(spare bool) Rank {
	if spare {
		return r &^ rankNeeded
	}
	return r | rankNeeded
}
