package egress

import (
	"bytes"
	"slices"
	"time"
)

// restartMin is the smallest backward step in sequence numbers that means a new stream instead of reordering.
const restartMin = 100

// A Reorderer puts packets in order for outputs that have no jitter buffer. Packets that arrive in order are not delayed.
type Reorderer struct {
	// Wait is how long packets wait for an earlier one before it counts as lost.
	Wait time.Duration

	started bool
	next    uint16 // the expected sequence number
	held    []heldPacket
}

type heldPacket struct {
	Packet
	deadline time.Time
}

// A PlayFunc receives the next packet and the number of lost packets before it, or -1 if the packet begins a stream.
type PlayFunc func(now time.Time, p Packet, lost int)

// Reset discards the waiting packets. The next packet begins a stream.
func (r *Reorderer) Reset() { r.started, r.held = false, nil }

// Push adds a packet, and plays those that are due. It drops duplicates, and packets that were given up as lost.
func (r *Reorderer) Push(now time.Time, p Packet, play PlayFunc) {
	switch ahead := int16(p.Sequence - r.next); {
	case !r.started || ahead < -restartMin:
		r.started, r.held, r.next = true, nil, p.Sequence+1
		play(now, p, -1)
	case ahead == 0:
		r.next++
		play(now, p, 0)
	case ahead > 0:
		i, duplicate := slices.BinarySearchFunc(r.held, p.Sequence, func(h heldPacket, sequence uint16) int { return int(int16(h.Sequence - sequence)) })
		if !duplicate {
			p.Payload = bytes.Clone(p.Payload)
			r.held = slices.Insert(r.held, i, heldPacket{p, now.Add(r.Wait)})
		}
	}
	r.Release(now, play)
}

// Release plays the waiting packets that are next in order or have waited long enough.
func (r *Reorderer) Release(now time.Time, play PlayFunc) {
	for len(r.held) > 0 && (r.held[0].Sequence == r.next || len(r.held) > misorderMax || !now.Before(r.NextTimeout())) {
		p, lost := r.held[0].Packet, int(r.held[0].Sequence-r.next)
		r.held, r.next = slices.Delete(r.held, 0, 1), p.Sequence+1
		play(now, p, lost)
	}
}

// NextTimeout returns when Release has work, or the zero time if no packet waits.
func (r *Reorderer) NextTimeout() time.Time {
	if len(r.held) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(r.held, func(a, b heldPacket) int { return a.deadline.Compare(b.deadline) }).deadline
}
