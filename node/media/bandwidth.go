package media

import (
	"math"
	"sync/atomic"
	"time"

	"rotunda/node/media/uplink"
)

const (
	// udpOverhead is the size of the IPv4 and UDP headers.
	udpOverhead = 28
	// lowRate is the traffic of a listener at the low bitrate, in bytes per second, with a margin for consent checks and reports.
	lowRate = 25_000 / 8
	// paceMargin is how much faster than its mean rate a node sends, at least, if the capacity is only an estimate.
	paceMargin = 1.25
	// paceBurst is the pacer's burst allowance. It matches the timer resolution.
	paceBurst = 2 * time.Millisecond
)

// bandwidth keeps a server's traffic within its uplink. Package uplink makes the decisions.
type bandwidth struct {
	clock  monotonic
	limit  atomic.Int64 // configured, in bytes per second; 0 means none
	sent   atomic.Int64 // bytes since the last measurement
	state  atomic.Pointer[uplink.State]
	lostAt atomic.Int64 // when the uplink was last losing packets, by clock
	pace   atomic.Int64 // bytes per second; 0 means unpaced
	free   atomic.Int64 // earliest time of the next send, by clock

	// The remaining fields are used only by controlBandwidth.
	controller uplink.Controller
	measured   time.Time
	reports    []uplink.Report
}

// SetBandwidth limits the traffic to WebRTC clients, in bytes per second. 0 removes the limit.
func (s *Server) SetBandwidth(limit int64) { s.bandwidth.limit.Store(limit) }

// Uplink returns what the server knows about its uplink, and how far it restricts its listeners.
func (s *Server) Uplink() uplink.State { return *s.bandwidth.state.Load() }

// controlBandwidth measures the traffic and applies the controller's decision. Run calls it about once a second.
func (s *Server) controlBandwidth(now time.Time) {
	b := &s.bandwidth
	elapsed := now.Sub(b.measured).Seconds()
	b.measured = now
	sample := uplink.Sample{Rate: float64(b.sent.Swap(0)) / elapsed, Limit: float64(b.limit.Load())}
	for _, sh := range s.shards {
		sample.Blocked = max(sample.Blocked, time.Duration(sh.blocked.Swap(0)).Seconds()/elapsed)
	}
	s.mu.RLock()
	sample.Listeners = len(s.sessions) - s.speakers
	s.mu.RUnlock()
	b.reports = s.losses.appendTo(b.reports[:0])
	sample.Reports = b.reports
	state := b.controller.Update(now, sample)
	if state.Losing {
		b.lostAt.Store(b.clock.nanos(now))
	}
	pace := state.Capacity
	if pace > 0 && !state.Limited {
		pace = max(pace, paceMargin*sample.Rate)
	}
	b.pace.Store(int64(pace))
	if was := b.state.Swap(&state); was.Restriction != state.Restriction {
		for _, sh := range s.shards {
			sh.budget.changes.Add(1)
		}
		if was.Restriction == 0 {
			s.logger.Warn("the uplink is full; sending less to listeners", "mbps", math.Round(state.Capacity*8/1e5)/10)
		} else if state.Restriction == 0 {
			s.logger.Info("the uplink is no longer full")
		}
	}
	s.metrics.UplinkRestriction.Set(float64(state.Restriction))
	s.metrics.UplinkCapacity.Set(state.Capacity)
}

// lostSince reports whether the uplink has lost packets since a time. The controller notices a loss late, so its end is late too.
func (b *bandwidth) lostSince(t time.Time) bool { return b.lostAt.Load() >= b.clock.nanos(t) }

// listeners returns how many listeners the configured limit can serve at the low bitrate.
func (b *bandwidth) listeners() int64 {
	if limit := b.limit.Load(); limit > 0 {
		return limit / lowRate
	}
	return math.MaxInt32
}

// spend counts bytes that were sent, and returns how long the sender should pause.
func (b *bandwidth) spend(bytes int) time.Duration {
	b.sent.Add(int64(bytes))
	pace := b.pace.Load()
	if pace == 0 {
		return 0
	}
	now, takes := b.clock.nanos(time.Now()), int64(bytes)*int64(time.Second)/pace
	for {
		was := b.free.Load()
		// Senders that cannot pause must not build up a debt for the others.
		if free := min(max(was, now)+takes, now+int64(staleAfter)); b.free.CompareAndSwap(was, free) {
			return time.Duration(free-now) - paceBurst
		}
	}
}

// step returns how far the uplink restricts a session. The SSRC is random, so it decides who is restricted first.
func (n *Session) step() uplink.Step {
	return n.server.Uplink().Restriction.For(float64(n.tracks[0].ssrc) / (1 << 32))
}
