package link

import (
	"math"
	"time"

	"rotunda/cascade/congestion"
	"rotunda/cascade/parity"
	"rotunda/cascade/wire"
	"rotunda/internal/instant"
)

const (
	// measureEvery is how often a link measures its loss and its demand, and decides what to send.
	measureEvery = 100 * time.Millisecond
	// udpOverhead is the size of the IPv4 and UDP headers.
	udpOverhead = 28
	// windowShare is the share of the congestion windows that frames can use without waiting.
	windowShare = .8
	// congestedFor is how long the peer is warned after a sign of congestion.
	congestedFor = time.Second
	// narrowAfter is how long frames may expire in the queue before the link drops its smallest rooms instead. Until then, new
	// connections and slow start may still enlarge the windows.
	narrowAfter = 2 * time.Second
)

// interval holds the writer's counts since the last measurement.
type interval struct {
	bytes, datagrams int // bytes include all headers
	frames, copies   int
	lost             int           // packets, according to QUIC
	rtt              time.Duration // the shortest, or 0
}

// feedback holds delivery and loss counts for the packets that the link has sent.
type feedback struct {
	packets, lost float64 // in one interval
	unrepaired    float64 // those of lost that parity did not rebuild
	delivered     float64 // bytes
	deliveredIn   time.Duration
}

// regulation is the writer's state between measurements.
type regulation struct {
	measured time.Time
	report   wire.Report // the peer's, at the last measurement
	packets  float64     // total of feedback.packets
	lost     float64     // total of feedback.lost, without the losses during congestion

	loss        loss
	controller  congestion.Controller
	expiring    sustained // frames expire in the queue
	narrow      bool      // the congestion windows limit the link
	cutoff      wire.Rank
	congestedAt time.Time
	condition   conditionMeter
}

// regulate measures the last interval, and sets the repair, the batching and the cutoff for the next one.
func (w *writer) regulate(now time.Time) {
	r, in, elapsed := &w.regulation, w.interval, now.Sub(w.regulation.measured)
	r.measured, w.interval = now, interval{}
	f := w.feedback(in)
	d := w.l.ring.measure(elapsed)
	cost := w.plan.cost(float64(in.datagrams) / elapsed.Seconds())
	unlimited := d.unbatched
	if d.frames >= busyFrom {
		unlimited = d.batched
	}
	sample := congestion.Sample{
		Bytes: float64(in.bytes), Packets: f.packets, Lost: f.lost, RTT: in.rtt, Delivered: f.delivered, DeliveredIn: f.deliveredIn,
		Demand: unlimited * (1 + cost), Essential: d.essential,
	}
	if w.l.Greeted() && r.controller.Update(now, sample) {
		r.loss.restart(r.controller.RandomLoss())
	}
	if !r.controller.Congested(now) {
		r.packets, r.lost = r.packets+f.packets, r.lost+f.lost
		r.loss.sample(now, uint64(r.packets), uint64(int64(r.lost)))
	}
	w.plan = w.plan.next(&r.loss, d.frames, len(w.lanes.all), w.l.Greeted())
	w.useParity(w.plan.parity)

	limits, floods := r.controller.Limits(), w.floods.measure(elapsed)
	streams := limits.Minus(floods)
	a := w.l.ring.allocate(streams, w.windowLimit(now, elapsed, d), cost, r.cutoff)
	w.repair.rate, w.pacer.rate = a.Repair, a.Pace+floods
	w.batchFor = w.batching(d, streams.Total/(1+cost))
	condition := r.condition.update(elapsed, conditionSample{
		full: r.controller.Full(), starved: a.Starved, frames: in.frames, expired: d.expired, unrepaired: w.unrepaired(in, f),
	})
	w.l.status.publish(f, condition, limits.Total)
	if r.cutoff = a.Cutoff; r.controller.Congested(now) || !math.IsInf(limits.Total, 1) {
		r.congestedAt = now
	}
	if now.Sub(r.congestedAt) < congestedFor {
		a.Cutoff = max(a.Cutoff, wire.CutoffCongested)
	}
	if w.plan != (repairPlan{}) || f.lost > 0 || r.controller.Congested(now) && !r.controller.Full() {
		w.floods.lossyAt = now
	}
	w.l.impaired.Store(w.plan != repairPlan{} || now.Sub(r.congestedAt) < congestedFor)
	w.reports.set(condition, a.Cutoff)
}

// feedback returns the counts for the last interval. QUIC does not see the losses that parity repairs, so the peer reports those.
func (w *writer) feedback(in interval) feedback {
	r, report := &w.regulation, w.l.status.report()
	before := r.report
	r.report = report
	f := feedback{delivered: float64(int64(report.Bytes - before.Bytes)), deliveredIn: time.Duration(report.Micros-before.Micros) * time.Microsecond}
	if w.parity == nil { // QUIC's own packet count includes acknowledgements, whose loss it never detects
		f.packets, f.lost = float64(in.datagrams), float64(in.lost)
		return f
	}
	f.packets = float64(report.Expected - before.Expected)
	f.lost = min(f.packets-float64(int64(report.Received-before.Received)), f.packets)
	f.unrepaired = f.lost - float64(int64(report.Rebuilt-before.Rebuilt))
	return f
}

// unrepaired estimates the share of an interval's frames that the peer does not get. Errors of single intervals cancel out.
func (w *writer) unrepaired(in interval, f feedback) float64 {
	if w.parity != nil {
		return f.unrepaired / max(f.packets, parity.GroupMax)
	}
	return math.Pow(w.regulation.loss.quick, 1+float64(in.copies)/float64(max(in.frames, 1)))
}

// windowLimit returns the rate that the congestion windows carry, if they have been too small for a while. Otherwise it is infinite.
func (w *writer) windowLimit(now time.Time, elapsed time.Duration, d demand) float64 {
	r, rate := &w.regulation, windowShare*w.lanes.rate()
	expiring := r.expiring.update(elapsed, d.expired > 0, narrowAfter)
	if r.narrow = (r.narrow || expiring) && rate < d.batched; !r.narrow {
		return math.Inf(1)
	}
	w.press(now)
	return rate
}

// batching returns how long a frame may wait for others to share its datagram. That is the shortest delay that keeps the traffic within limit.
func (w *writer) batching(d demand, limit float64) (wait time.Duration) {
	many := d.frames*bundleFor.Seconds() >= 2
	if d.frames >= busyFrom || w.plan.parity || many && w.plan.copies > 0 && len(w.lanes.all) > 1 { // each lost packet shrinks a window, whatever its size
		wait = bundleFor
	}
	if limit >= d.unbatched {
		return wait
	}
	datagrams := max(d.frames-(d.unbatched-limit)/congestion.Overhead, 1/congestion.BatchFor.Seconds())
	return max(wait, time.Duration(float64(time.Second)/datagrams))
}

// pacer spaces the packets of a link that has a limit.
type pacer struct {
	rate float64   // bytes per second; may be infinite
	free time.Time // earliest time of the next send
	held bool      // a full datagram has been waiting since the last send
}

const (
	// paceBurst is the pacer's burst allowance. It matches the timer resolution.
	paceBurst = 2 * time.Millisecond
	// catchUpMax is the delay that a writer may make up for if it wakes late while frames wait. Otherwise the late timers of a busy
	// machine would keep the link below its limit, and frames would expire in the queue.
	catchUpMax = 20 * time.Millisecond
)

func (p *pacer) spend(now time.Time, bytes int) {
	if p.held {
		now = now.Add(-catchUpMax)
	}
	p.free = instant.Later(p.free, now).Add(time.Duration(float64(bytes) / p.rate * float64(time.Second)))
}

// next returns when the next datagram with frames may leave.
func (p *pacer) next() time.Time { return p.free.Add(-paceBurst) }
