package link

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"rotunda/cascade/congestion"
	"rotunda/cascade/wire"
	"rotunda/internal/instant"
	"rotunda/metrics"
)

const (
	// lookEvery is how often it asks its connections at most.
	lookEvery = time.Millisecond
	// fullFor is after what time a writer that was held back looks again.
	fullFor = 2 * time.Millisecond
	// bundleFor is the least time between two datagrams that are not full, if the link is busy or short of congestion window.
	bundleFor = 5 * time.Millisecond
	// blockedMin is from when SendDatagram counts as having waited.
	blockedMin = time.Millisecond
	// frameGrace is the least time between a frame and a heartbeat. It is longer than the interval between frames, so
	// that a frame that is slightly late does not cause a heartbeat.
	frameGrace = 30 * time.Millisecond
)

// writer is the one sender of a link's datagrams, owned by its goroutine.
type writer struct {
	l                         *Link
	datagrams, frames, copies *metrics.Counter
	repeated                  *metrics.Counter // octets
	asked, answered           *metrics.Counter // frames that were missing here, and at the peer

	buf      []byte
	last     time.Time   // when a datagram left
	framesAt time.Time   // when a datagram with frames left
	deferred beat        // the heartbeat that waits for frameGrace
	grace    *time.Timer // fires when deferred is due
	looked   time.Time
	lanes    lanes

	interval   interval
	regulation regulation
	plan       repairPlan
	repair     repairBudget
	pacer      pacer
	parity     *paritySender // nil unless plan.parity is set
	batchFor   time.Duration // least time between two datagrams that are not full
	reports    reports
	floods     floodCopies
}

// writeFrames sends frames as they come, and those that went before again when the link loses some. When QUIC's congestion
// window is full, first the copies are left out; then frames wait in the ring, and those that are late are lost.
func (l *Link) writeFrames(ctx context.Context) error {
	m := l.e.cfg.Metrics
	w := writer{
		l: l, datagrams: m.CascadeDatagrams.With("out"), frames: m.CascadeFrames.With("out"),
		asked: m.CascadeRerequested.With("out"), answered: m.CascadeRerequested.With("in"),
		copies: m.CascadeRepeatedFrames, repeated: m.CascadeRepeatedBytes, buf: make([]byte, 0, wire.DatagramMax),
	}
	w.lanes.open = m.CascadeLanes.With("out")
	w.lanes.sent = l.e.meter(l.Peer)
	w.lanes.add(time.Now(), l.conn)
	defer w.lanes.close()
	w.regulation.measured, w.repair.rate, w.pacer.rate = time.Now(), math.Inf(1), math.Inf(1)
	defer w.useParity(false)
	due := time.NewTimer(time.Hour)
	defer due.Stop()
	w.grace = time.NewTimer(time.Hour)
	defer w.grace.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return ctx.Err()
		case b := <-l.beats:
			err = w.beat(time.Now(), b)
		case <-w.grace.C:
			err = w.beat(time.Now(), w.deferred)
		case conn := <-l.grown:
			w.lanes.dialled(time.Now(), conn)
			err = w.flush(true)
		case <-l.questions.wake:
			b, n := l.questions.take(w.buf)
			w.asked.Add(float64(n))
			err = w.send(time.Now(), b)
		case m := <-l.floodsToCopy:
			w.floods.add(time.Now(), m)
		case <-due.C:
			err = w.flush(true)
		case <-l.ring.wake:
			err = w.flush(false)
		}
		if err := cmp.Or(err, w.sendFloodCopies(time.Now())); err != nil {
			return err
		}
		w.sendParity(time.Now())
		if next := w.floods.before(w.next()); !next.IsZero() {
			due.Reset(time.Until(next))
		}
	}
}

// beat does the writer's periodic work, and sends a heartbeat if b asks for one.
func (w *writer) beat(now time.Time, b beat) error {
	w.look(now)
	w.lanes.shrink(now)
	if err := w.report(now); err != nil {
		return err
	}
	switch {
	case !b.send || now.Sub(w.last) < b.gap:
		return nil
	case b.gap > 0 && now.Sub(w.framesAt) < frameGrace:
		w.deferred = b
		w.grace.Reset(frameGrace - now.Sub(w.framesAt))
		return nil
	case b.promise:
		return w.send(now, wire.AppendHeartbeatHeard(w.buf, b.silence))
	}
	return w.send(now, wire.AppendHeartbeat(w.buf))
}

// flush sends the frames that wait, with copies of others where there is room; with alone, copies by themselves too.
func (w *writer) flush(alone bool) error {
	for first := true; ; first = false {
		now := time.Now()
		if (first && !alone || w.plan.copies == 0) && !w.l.ring.asked() && w.gathers(now) || now.Before(w.pacer.next()) {
			return nil
		}
		w.look(now)
		if w.lanes.best(now).budget.full() {
			w.press(now)
			return nil
		}
		b, n := w.l.ring.fill(now, wire.AppendFramesHeader(w.buf), wire.DatagramMax)
		if n == 0 && !alone && !w.l.ring.asked() && !w.copiesOverdue(now) {
			return nil
		}
		answered, m, fresh, copies := 0, 0, len(b), len(b)
		if w.repeats(now) {
			b, answered = w.l.ring.answer(b, wire.DatagramMax)
			copies = len(b)
			b, m = w.l.ring.again(now, b, wire.DatagramMax, w.windows())
		}
		if w.plan != (repairPlan{}) && w.lanes.strained() {
			w.press(now)
		}
		if n+answered+m == 0 {
			return nil
		}
		if err := w.send(now, b); err != nil {
			return err // DatagramMax fits any path, so it is never the size
		}
		w.framesAt, w.pacer.held = w.last, w.l.ring.fills(wire.DatagramMax-1)
		if w.repair.spend(len(b) - fresh); n > 0 {
			w.l.signals.sentFrames()
		} else {
			w.repair.spend(congestion.Overhead)
		}
		w.interval.frames, w.interval.copies = w.interval.frames+n, w.interval.copies+m
		w.frames.Add(float64(n))
		w.answered.Add(float64(answered))
		w.copies.Add(float64(m))
		w.repeated.Add(float64(len(b) - copies))
	}
}

// copiesOverdue reports whether copies are past their window. On a busy link, new frames would otherwise postpone them until they expire.
func (w *writer) copiesOverdue(now time.Time) bool {
	due := w.l.ring.due(w.windows())
	return !due.IsZero() && now.Sub(due) >= w.batchFor/2
}

// gathers reports whether frames should wait for others to share their datagram.
func (w *writer) gathers(now time.Time) bool {
	return now.Sub(w.framesAt) < w.batchFor && !w.l.ring.fills(wire.DatagramMax-1)
}

// repeats reports whether the congestion windows and the repair budget have room for copies.
func (w *writer) repeats(now time.Time) bool {
	return w.repair.available(now) > 0 && w.lanes.repeats(now)
}

// send gives a datagram to the lane that takes most. SendDatagram waits while QUIC holds all the datagrams it can.
func (w *writer) send(now time.Time, b []byte) error {
	lane := w.lanes.best(now)
	for {
		err := lane.conn.SendDatagram(b)
		if err == nil {
			break
		}
		i := slices.Index(w.lanes.all, lane)
		if i == 0 {
			return err
		}
		w.lanes.remove(i)
		lane = w.lanes.best(now)
	}
	w.last = time.Now()
	lane.last = w.last
	lane.budget.spend(len(b), w.last.Sub(now) >= blockedMin)
	w.pacer.spend(now, len(b)+congestion.Overhead)
	w.interval.datagrams++
	w.interval.bytes += len(b) + congestion.Overhead
	w.datagrams.Inc()
	return nil
}

// look takes the connections' measures.
func (w *writer) look(now time.Time) {
	if now.Sub(w.looked) < lookEvery {
		return
	}
	w.looked = now
	s := w.lanes.look(now)
	w.interval.lost += s.lost
	if s.acked {
		w.l.signals.laneAck.Store(true)
	}
	if s.rtt > 0 && (w.interval.rtt == 0 || s.rtt < w.interval.rtt) {
		w.interval.rtt = s.rtt
	}
	if now.Sub(w.regulation.measured) >= measureEvery {
		w.regulate(now)
	}
}

// next is when there is something to do that nobody wakes the writer for; zero when there is nothing.
func (w *writer) next() time.Time {
	now := time.Now()
	if w.lanes.best(now).budget.full() {
		return now.Add(fullFor)
	}
	at, batched := w.l.ring.due(w.windows()), instant.Later(w.framesAt.Add(w.batchFor), w.pacer.next())
	switch {
	case w.l.ring.waits() && w.l.ring.fills(wire.DatagramMax-1):
		at = w.pacer.next()
	case w.l.ring.waits():
		at = batched
	case at.IsZero():
	case !w.repeats(now):
		at = instant.Later(at, now.Add(fullFor))
	default:
		at = instant.Later(at, batched)
	}
	if w.parity != nil && (at.IsZero() || w.parity.next(now).Before(at)) {
		return w.parity.next(now)
	}
	return at
}

// windows says when the frames go again at present.
func (w *writer) windows() []window { return copyWindows[w.plan.copies] }
