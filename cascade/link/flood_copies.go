package link

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"rotunda/cascade/wire"
)

// A flood may be a mute, which must not wait for QUIC to retransmit it. A link that loses packets or is congested therefore also sends
// each short flood in datagrams. The receiver passes on whichever arrives first.

const (
	// floodCopyRate and floodCopyBurst limit the floods that get copies, because the copies are exempt from the link's limit.
	floodCopyRate, floodCopyBurst = 10, 10
	// floodsRemembered is how many floods the receiver recognizes. The mesh discards any duplicate that comes later.
	floodsRemembered = 64
)

// floodCopyDelays separate the copies from the original and from each other, so that one overflow of a queue rarely drops all.
var floodCopyDelays = [...]time.Duration{4 * time.Millisecond, 8 * time.Millisecond, 12 * time.Millisecond, 16 * time.Millisecond, 20 * time.Millisecond}

// floodCopy is a datagram that waits to be sent.
type floodCopy struct {
	due      time.Time
	datagram []byte
}

// floodCopies holds the sender's copies. It is owned by the writer.
type floodCopies struct {
	limit   *rate.Limiter
	waiting []floodCopy // earliest first
}

func (c *floodCopies) add(now time.Time, m wire.Flood) {
	if c.limit == nil {
		c.limit = rate.NewLimiter(floodCopyRate, floodCopyBurst)
	}
	if !c.limit.AllowN(now, 1) {
		return
	}
	datagram := wire.AppendFloodCopy(nil, m)
	for _, delay := range floodCopyDelays {
		c.waiting = append(c.waiting, floodCopy{now.Add(delay), datagram})
	}
	slices.SortStableFunc(c.waiting, func(a, b floodCopy) int { return a.due.Compare(b.due) })
}

// before returns the time of the next copy if that is earlier than at, where the zero time means never.
func (c *floodCopies) before(at time.Time) time.Time {
	if len(c.waiting) > 0 && (at.IsZero() || c.waiting[0].due.Before(at)) {
		return c.waiting[0].due
	}
	return at
}

// sendFloodCopies sends the copies that are due.
func (w *writer) sendFloodCopies(now time.Time) error {
	for c := &w.floods; len(c.waiting) > 0 && !now.Before(c.waiting[0].due); c.waiting = slices.Delete(c.waiting, 0, 1) {
		if err := w.send(now, c.waiting[0].datagram); err != nil {
			return err
		}
	}
	return nil
}

// queueFloodCopies passes m to the writer if it needs copies. It does not block.
func (l *Link) queueFloodCopies(m wire.Flood) {
	if !l.impaired.Load() || !l.modern.Load() || len(m.Payload) > wire.FloodCopyMax {
		return
	}
	select {
	case l.floodsToCopy <- m:
	default:
	}
}

// receivedFloods remembers the floods that have arrived.
type receivedFloods struct {
	mu     sync.Mutex // guards the fields, and serializes the calls of Handler.Control
	recent [floodsRemembered]receivedFlood
	next   int
}

type receivedFlood struct {
	hash   uint64
	asCopy bool
}

var floodSeed = maphash.MakeSeed()

// deliver passes a control message to h, unless it is a flood that has already arrived in another form.
func (r *receivedFloods) deliver(h Handler, m wire.Message, asCopy bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if flood, ok := m.(wire.Flood); ok {
		hash := maphash.Bytes(floodSeed, flood.Payload) + uint64(flood.Kind)
		if slices.ContainsFunc(r.recent[:], func(f receivedFlood) bool { return f.hash == hash && (asCopy || f.asCopy) }) {
			return nil
		}
		r.recent[r.next], r.next = receivedFlood{hash, asCopy}, (r.next+1)%floodsRemembered
	}
	return h.Control(m)
}

// receiveFloodCopy handles the body of a datagram with a flood. A copy that overtakes the peer's hello is ignored.
func (l *Link) receiveFloodCopy(b []byte, h Handler) error {
	m, err := wire.ParseFloodCopy(b)
	if err != nil || !l.Greeted() {
		return err
	}
	return l.floods.deliver(h, m, true)
}
