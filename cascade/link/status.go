package link

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/cascade/congestion"
	"rotunda/cascade/wire"
)

const (
	// unrepairedMax is the share of missing frames from which a link is lossy. unrepairedSpan is the time constant of that share.
	unrepairedMax, unrepairedSpan = .01, 2 * time.Second
	// A link must lose frames for lossyAfter, or drop first copies for droppingAfter, before its condition says so.
	lossyAfter, droppingAfter = 5 * time.Second, 2 * time.Second
	// reportRepeats is how often a change is reported in quick succession, because a full path loses packets.
	reportRepeats = 10
	// reportAfter is the number of datagrams with frames after which a report is due.
	reportAfter = 20
)

// Status describes a link. Incoming and Cutoff are reported by the peer, and the other fields concern what this node sends.
type Status struct {
	Condition  wire.Condition
	Limit      float64 // bytes per second that the link allows itself, or 0 if it has no limit
	Sent, Lost uint64  // packets since the link came up; Lost counts them before repair

	Incoming wire.Condition
	Cutoff   wire.Rank // the peer drops the frames of subscriptions with a lower rank
}

// Status returns the link's status.
func (l *Link) Status() Status {
	s := &l.status
	s.mu.Lock()
	defer s.mu.Unlock()
	return Status{
		Condition: s.condition, Limit: s.limit, Sent: uint64(s.sent), Lost: uint64(max(s.lost, 0)), Incoming: s.peer.Condition, Cutoff: s.peer.Cutoff,
	}
}

// status holds what the writer and the readers publish.
type status struct {
	mu         sync.Mutex // guards the rest
	condition  wire.Condition
	limit      float64
	sent, lost float64
	peer       wire.Report
}

func (s *status) publish(f feedback, c wire.Condition, limit float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.condition, s.limit = c, limit; math.IsInf(limit, 1) {
		s.limit = 0
	}
	s.sent, s.lost = s.sent+f.packets, s.lost+f.lost
}

func (s *status) report() wire.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peer
}

// receiveReport processes a datagram of type wire.Status.
func (l *Link) receiveReport(b []byte) error {
	r, err := wire.ParseReport(b)
	if err != nil {
		return err
	}
	s := &l.status
	s.mu.Lock()
	overtaken := r.Micros < s.peer.Micros || r.Expected < s.peer.Expected // Expected also counts packets without a datagram
	changed := !overtaken && r.Cutoff != s.peer.Cutoff
	if !overtaken {
		s.peer = r
	}
	s.mu.Unlock()
	if changed && l.e.cfg.CutoffChanged != nil {
		l.e.cfg.CutoffChanged()
	}
	return nil
}

// arrivals counts the datagrams that a link receives.
type arrivals struct {
	began         time.Time
	bytes, micros atomic.Uint64
	withFrames    atomic.Uint64
}

func (a *arrivals) add(size int, frames bool) {
	a.bytes.Add(uint64(size + congestion.Overhead))
	a.micros.Store(uint64(time.Since(a.began).Microseconds()))
	if frames {
		a.withFrames.Add(1)
	}
}

// reports is the writer's state for sending reports.
type reports struct {
	condition  wire.Condition
	cutoff     wire.Rank
	repeats    int // reports that are still sent without a pause
	sent       time.Time
	withFrames uint64 // arrivals.withFrames at that time
}

func (r *reports) set(c wire.Condition, cutoff wire.Rank) {
	if c != r.condition || cutoff > r.cutoff || cutoff == 0 && r.cutoff != 0 {
		r.repeats = reportRepeats
	}
	r.condition, r.cutoff = c, cutoff
}

// report sends a report if one is due. A link that neither receives frames nor has a problem sends none.
func (w *writer) report(now time.Time) error {
	r, a := &w.reports, &w.l.arrivals
	news := a.withFrames.Load()-r.withFrames >= reportAfter || r.condition != wire.Clear || r.cutoff != 0
	if !w.l.Greeted() || r.repeats == 0 && (!news || now.Sub(r.sent) < measureEvery/2) {
		return nil
	}
	r.sent, r.withFrames, r.repeats = now, a.withFrames.Load(), max(r.repeats-1, 0)
	report := wire.Report{Condition: r.condition, Cutoff: r.cutoff, Bytes: a.bytes.Load(), Micros: a.micros.Load()}
	w.l.protection.addTo(&report)
	last := w.last
	defer func() { w.last = last }() // a report does not replace a heartbeat, which also states the pace
	return w.send(now, wire.AppendReport(w.buf, report))
}

// sustained filters a flag that flickers. The result turns on when the flag has mostly been set for a given time, and off when it
// has mostly been clear for as long.
type sustained struct {
	level time.Duration
	on    bool
}

func (s *sustained) update(elapsed time.Duration, set bool, after time.Duration) bool {
	if !set {
		elapsed = -elapsed
	}
	s.level = min(max(s.level+elapsed, 0), after)
	s.on = s.level == after || s.on && s.level > 0
	return s.on
}

// conditionMeter derives a link's condition from its measurements.
type conditionMeter struct {
	unrepaired      float64
	lossy, dropping sustained
}

type conditionSample struct {
	full, starved   bool
	frames, expired int     // sent, and dropped from the queue
	unrepaired      float64 // share of the sent frames
}

func (m *conditionMeter) update(elapsed time.Duration, s conditionSample) wire.Condition {
	missing := (s.unrepaired*float64(s.frames) + float64(s.expired)) / float64(max(s.frames+s.expired, 1))
	m.unrepaired += (missing - m.unrepaired) * min(elapsed.Seconds()/unrepairedSpan.Seconds(), 1)
	m.unrepaired = min(m.unrepaired, 3*unrepairedMax) // a short, heavy loss must not look like a lasting one
	lossy := m.lossy.update(elapsed, m.unrepaired > unrepairedMax, lossyAfter)
	switch {
	case m.dropping.update(elapsed, s.starved, droppingAfter):
		return wire.Dropping
	case lossy:
		return wire.Lossy
	case s.full:
		return wire.Full
	}
	return wire.Clear
}
