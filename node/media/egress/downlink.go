package egress

import (
	"math"
	"time"

	"rotunda/internal/backoff"
)

// A sample covers at least samplePackets packets or sampleInterval. Clients that send a report with each NACK would
// otherwise produce samples too small to interpret.
const (
	samplePackets  = 50
	sampleInterval = 4 * time.Second
)

// Sample is the loss on a listener's downlink between two receiver reports.
type Sample struct {
	Sent, Lost int  // packets; Sent is positive
	Unreliable bool // the node may have lost or delayed the packets itself
}

// Loss returns the share of packets that were lost.
func (s Sample) Loss() float64 { return float64(s.Lost) / float64(s.Sent) }

// exceeds reports whether the loss is more than two standard deviations above a given rate.
func (s Sample) exceeds(rate float64) bool {
	n := float64(s.Sent)
	return float64(s.Lost) > n*rate+2*math.Sqrt(n*rate*(1-rate))
}

// Totals are the running totals of one track at the time of a receiver report.
type Totals struct {
	Highest, Lost uint32 // from the report: the highest extended sequence number, and the loss in 24 bits (RFC 3550 §6.4.1)
	Skipped       int32  // sequence numbers that the node did not send, because their frames never reached it
	Resent        int32  // retransmissions
}

// LossMeter derives samples from the receiver reports about one track. A listener reports skipped sequence numbers as
// lost, and a retransmitted packet as received even if it arrived too late to play. The meter corrects for both. The
// zero value is ready to use.
type LossMeter struct {
	since      time.Time // when the sample began
	start      Totals
	unreported int // skipped numbers that the listener had not noticed at that time
}

// Report records a receiver report. ok is true if it completes a sample.
func (m *LossMeter) Report(now time.Time, t Totals) (s Sample, ok bool) {
	expected := int(int32(t.Highest - m.start.Highest))
	if m.since.IsZero() || expected < 0 || expected > jumpMax {
		*m = LossMeter{since: now, start: t}
		return Sample{}, false
	}
	skipped, resent := int(t.Skipped-m.start.Skipped), int(t.Resent-m.start.Resent)
	upstream := skipped + m.unreported
	if sent := expected - upstream; sent <= 0 || sent < samplePackets && now.Sub(m.since) < sampleInterval {
		return Sample{}, false
	}
	lost := int(int32((t.Lost-m.start.Lost)<<8)>>8) + resent - upstream
	*m = LossMeter{since: now, start: t, unreported: max(0, min(-lost, skipped))}
	s.Sent = expected - upstream + resent
	s.Lost = max(0, min(lost, s.Sent))
	return s, true
}

// Since returns when the next sample begins.
func (m *LossMeter) Since() time.Time { return m.since }

// LinkState is the condition of a listener's downlink.
type LinkState uint8

// The states.
const (
	Clear     LinkState = iota
	Lossy               // it loses packets regardless of the bitrate, so redundancy helps
	Congested           // it is too narrow for the program, so the listener needs fewer bytes
)

const (
	// A downlink is lossy from a mean loss of lossyFrom until the mean falls below lossyTo.
	lossyFrom, lossyTo = 0.03, 0.01
	// A sample has a weight in the mean of its packets divided by meanPackets, but at most weightMax.
	meanPackets, weightMax = 250, 0.4
	// heavyLoss is the loss above which a sample indicates congestion. Redundancy doubles the bitrate, so a bottleneck
	// that drops a few of the plain packets drops half of the redundant ones, whereas random loss stays the same.
	heavyLoss = 0.25
	// randomMargin is how far loss must exceed a known rate of random loss to indicate congestion.
	randomMargin = 0.15
	// queueDelay is the rise of the round-trip time above its minimum that indicates a full queue.
	queueDelay = 300 * time.Millisecond
	// confirmations is the number of consecutive measurements that must agree. One outage affects only one sample.
	confirmations = 2
	// unchangedLoss is the share of the earlier loss that must remain at the low bitrate for the loss to count as random.
	unchangedLoss = 0.7
	// A congested listener returns to the normal bitrate after probeAfterMin. Each failed attempt doubles that, up to probeAfterMax.
	probeAfterMin, probeAfterMax = time.Minute, 8 * time.Minute
	// trialPackets is the length of such an attempt: 30 s of speech. One bad sample during that time makes it fail.
	trialPackets = 1500
)

// Downlink distinguishes congestion from random loss on one listener's downlink. It suspects congestion if the loss is
// heavy or the round-trip time has risen. If the low bitrate then does not reduce the loss, the loss was random. The
// zero value is a clear downlink.
type Downlink struct {
	state  LinkState
	mean   float64 // smoothed loss
	random float64 // a loss rate that the low bitrate did not reduce; 0: none
	streak int     // consecutive samples that contradict the state

	rttMin   time.Duration
	rttID    uint32 // identifies the last measurement; 0: none
	inflated int    // consecutive measurements that showed a queue

	before float64       // the loss that led to Congested; 1 if there was a queue
	until  time.Time     // when to try the normal bitrate again
	hold   time.Duration // the last wait for that; 0 after a successful attempt
	trial  int           // packets until the current attempt has succeeded
}

// State returns the current state.
func (d *Downlink) State() LinkState { return d.state }

// RoundTrip records a round-trip time. id identifies the sender report that it was measured with; all receiver reports
// that refer to the same sender report count as one measurement.
func (d *Downlink) RoundTrip(id uint32, rtt time.Duration) {
	if id == d.rttID {
		return
	}
	if d.rttID == 0 || rtt < d.rttMin {
		d.rttMin = rtt
	}
	d.rttID = id
	if d.inflated++; rtt-d.rttMin < queueDelay {
		d.inflated = 0
	}
}

// Update adds a sample and returns the new state.
func (d *Downlink) Update(now time.Time, s Sample) LinkState {
	if s.Unreliable {
		if d.inflated = 0; s.Loss() > d.mean {
			return d.state
		}
	}
	if d.state == Congested {
		d.updateCongested(now, s)
		return d.state
	}
	heavy := s.exceeds(min(1, max(heavyLoss, d.random+randomMargin)))
	if d.streak++; !heavy {
		d.streak = 0
	}
	queue := d.inflated >= confirmations || d.inflated > 0 && (d.trial > 0 || s.exceeds(lossyFrom))
	if queue || d.streak >= confirmations || d.trial > 0 && s.exceeds(lossyFrom) {
		d.hold = backoff.Policy{Min: probeAfterMin, Max: probeAfterMax}.After(d.hold)
		d.state, d.streak, d.before, d.until = Congested, 0, s.Loss(), now.Add(d.hold)
		if queue {
			d.before = 1
		}
		return d.state
	}
	if d.trial = max(0, d.trial-s.Sent); d.trial == 0 && d.state == Clear {
		d.hold = 0
	}
	if heavy { // wait for the next sample, because redundancy would make congestion worse
		return d.state
	}
	d.mean += min(weightMax, float64(s.Sent)/meanPackets) * (s.Loss() - d.mean)
	switch {
	case d.mean > lossyFrom:
		d.state = Lossy
	case d.mean < lossyTo:
		d.state, d.random = Clear, 0
	}
	return d.state
}

func (d *Downlink) updateCongested(now time.Time, s Sample) {
	if d.streak++; d.inflated > 0 || s.Loss() < unchangedLoss*d.before {
		d.streak = 0
	}
	switch {
	case d.streak > confirmations: // one more, because the first sample includes packets at the old bitrate
		d.state, d.streak, d.trial, d.mean, d.random = Lossy, 0, 0, s.Loss(), d.before
	case !now.Before(d.until):
		d.state, d.streak, d.trial, d.mean = Clear, 0, trialPackets, 0
		if d.inflated > 0 { // the delay does not depend on the bitrate, so the path has become longer
			d.rttID, d.inflated = 0, 0
		}
	}
}
