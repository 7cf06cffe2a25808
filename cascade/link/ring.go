package link

import (
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade/congestion"
	"rotunda/cascade/wire"
	"rotunda/internal/wait"
	"rotunda/metrics"
)

const (
	// ringMin and ringMax bound the number of slots. A ring doubles when its frames of the last ageMax do not fit, so ringMax is enough for
	// 3,000 streams. When that is full, the oldest frame is dropped, so that a slow peer harms only itself.
	ringMin, ringMax = 512, 16384
	// ageMax is how long a frame may wait to be sent: past it the receiver has concealed the gap already, and sending it
	// would only make the next ones late too.
	ageMax = 100 * time.Millisecond
	// slotCap is what a slot can hold at first: the usual frame of 20 ms at 40 kbit/s with its header and a few sources.
	slotCap = 192
)

// ring holds encoded frames between those who forward and the one goroutine that sends, and behind them those that it has
// sent, for as long as nothing else needs their slots: see again. Positions count from the first frame of all; the slot of
// one is its position modulo the number of slots.
type ring struct {
	dropped *metrics.CounterVec
	wake    chan struct{} // capacity 1; a token when there is something to send. Never closed

	mu     sync.Mutex // guards what follows
	slots  []slot
	next   uint64                  // where the next frame goes
	first  uint64                  // of the frames that wait, or next
	wanted [wire.MissingMax]uint64 // frames that the peer asks for
	wants  int                     // how many they are
	copied [copiesMax]uint64       // the first frame whose so-manieth copy has not gone yet; at most first

	demand  congestion.Demand
	late    time.Duration // the previous interval, if it ended late and has not been counted
	cutoff  wire.Rank     // frames of a lower rank are dropped
	expired int           // frames that were dropped from the queue since the last call of measure
}

type slot struct {
	at      time.Time // when it was put in; from when it went on, that time; zero when it was dropped
	encoded []byte
	missed       // of the frame
	asked   bool // the peer has asked for it
}

func newRing(dropped *metrics.CounterVec) *ring {
	return &ring{dropped: dropped, wake: make(chan struct{}, 1), slots: newSlots(ringMin)}
}

func newSlots(n int) []slot {
	slots, block := make([]slot, n), make([]byte, n*slotCap)
	for i := range slots {
		slots[i].encoded = block[i*slotCap : i*slotCap : (i+1)*slotCap]
	}
	return slots
}

// size returns the number of slots. The caller holds r.mu.
func (r *ring) size() uint64 { return uint64(len(r.slots)) }

// slot returns the slot of a position. The caller holds r.mu.
func (r *ring) slot(position uint64) *slot { return &r.slots[position&(r.size()-1)] }

// grow doubles the number of slots. The caller holds r.mu.
func (r *ring) grow() {
	n := r.size()
	r.slots = append(r.slots, newSlots(int(n))...)
	for c := r.next - n; c < r.next; c++ {
		if c&n != 0 {
			r.slots[c%n], r.slots[c%n+n] = r.slots[c%n+n], r.slots[c%n]
		}
	}
}

// push encodes f into the ring, unless its rank is below the cutoff. It never blocks.
func (r *ring) push(now time.Time, a wire.Alias, rank wire.Rank, f *rotunda.Frame) {
	r.mu.Lock()
	if r.demand.Add(rank, wire.FrameSize(a, f)); rank < r.cutoff {
		r.mu.Unlock()
		if rank.Spare() {
			r.dropped.With(dropSpare).Inc()
		} else {
			r.dropped.With(dropCongested).Inc()
		}
		return
	}
	if oldest := r.slot(r.next).at; r.size() < ringMax && !oldest.IsZero() && now.Sub(oldest) < ageMax {
		r.grow()
	}
	full := r.next-r.first == r.size()
	if full {
		r.first++
		r.expired++
	}
	s := r.slot(r.next)
	s.at, s.missed, s.asked = now, missed{a, f.Seq}, false
	s.encoded = wire.AppendFrame(s.encoded[:0], a, f)
	r.next++
	r.mu.Unlock()
	if full {
		r.dropped.With(dropQueueFull).Inc()
	}
	wait.Notify(r.wake)
}

// demand describes the frames that were pushed. Rates are per second, and sizes are bytes with headers.
type demand struct {
	frames                        float64
	unbatched, batched, essential float64
	expired                       int
}

// measure updates the demand. elapsed is the time since the previous call. A late interval is counted together with the next one,
// because the frames of a stalled process arrive after the stall. Alone, it would readmit dropped streams just before that backlog.
func (r *ring) measure(elapsed time.Duration) demand {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.late == 0 && elapsed > measureEvery*3/2 {
		r.late = elapsed
	} else {
		r.demand.Tick(r.late + elapsed)
		r.late = 0
	}
	d := demand{frames: r.demand.Frames(), unbatched: r.demand.Unbatched(), expired: r.expired}
	d.batched, d.essential = r.demand.Batched()
	r.expired = 0
	return d
}

// allocate divides the path's limits, and applies the cutoff. windows is a further limit for streams. It does not limit repair, because
// parity is outside the congestion windows, and copies yield to frames anyway.
func (r *ring) allocate(l congestion.Limits, windows, repair float64, previous wire.Rank) congestion.Allocation {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.demand.Allocate(l, repair, previous)
	if narrow := r.demand.Allocate(congestion.Limits{Total: windows, Essential: windows}, 0, previous); narrow.Cutoff > a.Cutoff {
		a.Cutoff, a.Starved = narrow.Cutoff, narrow.Starved
	}
	r.cutoff = a.Cutoff
	return a
}

// waits reports whether frames wait.
func (r *ring) waits() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first < r.next
}

// fills reports whether the frames that wait fill a datagram of sizeMax octets.
func (r *ring) fills(sizeMax int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := r.first; c < r.next; c++ {
		if sizeMax -= len(r.slot(c).encoded); sizeMax <= 0 {
			return true
		}
	}
	return false
}

// fill appends as many waiting frames to b as fit into a datagram of sizeMax octets, oldest first, and returns how many.
// Frames that have waited too long are dropped.
func (r *ring) fill(now time.Time, b []byte, sizeMax int) (_ []byte, frames int) {
	late := 0
	r.mu.Lock()
	for ; r.first < r.next; r.first++ {
		s := r.slot(r.first)
		if now.Sub(s.at) > ageMax {
			late++
			s.at = time.Time{}
			continue
		}
		if len(b)+len(s.encoded) > sizeMax {
			break
		}
		b = append(b, s.encoded...)
		frames++
		s.at = now
	}
	r.expired += late
	r.mu.Unlock()
	if late > 0 {
		r.dropped.With(dropLate).Add(float64(late))
	}
	return b, frames
}
