package media

import (
	"time"

	"rotunda"
	"rotunda/node/media/egress"
	"rotunda/node/media/rtp"
)

// cname is the canonical name of all that this process sends (RFC 7022: it says nothing about anybody).
const cname = "rotunda"

// reportMax is the room for one of our RTCP packets.
const reportMax = 128

const (
	// ownLossFor is how long after the node has lost packets itself a report cannot worsen a listener's state. Clients report every 7.5 s
	// at least (RFC 3550 §6.3.1). Otherwise every listener would get redundancy after an overload, and prolong it.
	ownLossFor = 8 * time.Second
	// againMax is how many packets a session may have resent within a second.
	againMax = 50
)

// quality is what a session's reports say about its reception. Session.mu guards it.
type quality struct {
	meters   []egress.LossMeter // by track; nil before the first report
	downlink egress.Downlink
	second   int64 // the second that again counts
	again    int
}

// reported handles an RTP or RTCP packet from a session's client. It decrypts b in place.
func (n *Session) reported(now time.Time, b []byte) {
	if b[1] < 192 || b[1] > 223 { // RFC 5761 §4: audio
		if n.mic != nil {
			n.spoken(now, b)
		}
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.secrets == nil {
		return
	}
	compound, ok := n.secrets.receiver.RTCP(b)
	if !ok {
		return
	}
	n.markHeard(now)
	for p, rest, ok := rtp.Next(compound); ok; p, rest, ok = rtp.Next(rest) {
		if n.mic != nil {
			n.mic.reported(now, p)
			continue
		}
		for i := range 31 {
			r, ok := p.Report(i)
			if !ok {
				break
			}
			if track := n.trackOf(r.SSRC); track >= 0 {
				n.report(now, track, r)
			}
		}
		n.missing(now, p)
	}
}

// trackOf is the index of the track with an SSRC, -1 for none. SSRCs never change.
func (n *Session) trackOf(ssrc uint32) int {
	for i := range n.tracks {
		if n.tracks[i].ssrc == ssrc {
			return i
		}
	}
	return -1
}

// report handles one report block (RFC 3550 §6.4.1) about a track. The caller holds n.mu.
func (n *Session) report(now time.Time, track int, r rtp.Report) {
	q := &n.quality
	if q.meters == nil {
		q.meters = make([]egress.LossMeter, len(n.tracks))
		n.loss.CompareAndSwap(0, 1)
	}
	rtt, ok := roundTrip(now, r.LastReport, r.SinceReport)
	if ok {
		n.rtt.Store(int64(rtt))
		q.downlink.RoundTrip(r.LastReport, rtt)
	}
	t := &n.tracks[track]
	from := q.meters[track].Since()
	sample, complete := q.meters[track].Report(now, egress.Totals{Highest: r.HighestIndex, Lost: r.LostInAll, Skipped: t.skipped.Load(), Resent: t.resent.Load()})
	if !complete {
		return
	}
	n.loss.Store(uint32(min(255, sample.Loss()*256)) + 1)
	n.server.losses.report(n, from, now, sample)
	if ok {
		n.server.metrics.EgressRTT.Observe(rtt.Seconds())
	}
	n.server.metrics.EgressJitter.Observe(float64(r.Jitter) / rotunda.ClockRate)
	if track > 0 { // only the first track carries the program
		return
	}
	sample.Unreliable = n.server.losesItself(now) || n.server.bandwidth.lostSince(from)
	was := q.downlink.State()
	if state := q.downlink.Update(now, sample); state != was {
		n.lossy.Store(state == egress.Lossy)
		n.congested.Store(state == egress.Congested)
		n.seats.room.changes.Add(1)
	}
	if n.lossy.Load() && !sample.Unreliable && sample.Loss() >= heavyLoss {
		n.seats.room.heavyLossUntil.Store(n.server.clock.nanos(now.Add(heavyLossFor)))
	}
}

// losesItself reports whether listeners' reports may include packets that the node has dropped.
func (s *Server) losesItself(now time.Time) bool {
	return s.behind() || s.clock.nanos(now)-s.lostAt.Load() < int64(ownLossFor)
}

// missing resends the packets that a NACK asks for, within bounds. The caller holds n.mu.
func (n *Session) missing(now time.Time, p rtp.Packet) {
	for i := 0; ; i++ {
		ssrc, m, ok := p.Missing(i)
		if !ok {
			return
		}
		track := n.trackOf(ssrc)
		if second := n.server.clock.nanos(now) / int64(time.Second); second != n.quality.second {
			n.quality.second, n.quality.again = second, 0
		}
		n.quality.again++
		for also := m.Also; also != 0; also &= also - 1 {
			n.quality.again++
		}
		if track < 0 || n.quality.again > againMax || n.server.Uplink().Losing {
			return
		}
		n.shard.order(order{kind: orderAgain, session: n, track: track, missing: m})
	}
}

// A track's first sender reports go out soon, so that a new listener learns the clock; later ones follow RFC 3550 §6.2.
const (
	reportFirst = time.Second
	reportEvery = 5 * time.Second
)

// senderClock makes one track's sender reports. They tie the RTP timestamp to the clock of the node where the sound entered
// the stream, not of this node. So a listener can tell how old the sound is, including its way through the mesh. The zero
// value is ready.
type senderClock struct {
	packets, octets uint32
	next            time.Time // when a report is due; zero: nothing has been sent
}

// sent counts an outgoing packet and returns a report if one is due. The caller fills in the SSRC. origin is when the sound
// entered the stream, in µs since 1970; 0: it begins here.
func (c *senderClock) sent(now time.Time, timestamp uint32, origin int64, octets int) (r rtp.SenderReport, due bool) {
	c.packets++
	c.octets += uint32(octets)
	if c.next.IsZero() {
		c.next = now.Add(reportFirst)
	}
	if now.Before(c.next) {
		return rtp.SenderReport{}, false
	}
	c.next = now.Add(reportEvery)
	var age time.Duration
	if origin != 0 {
		age = now.Sub(time.UnixMicro(origin))
	}
	return rtp.SenderReport{
		NTP: ntpTime(now), Timestamp: timestamp + uint32(rotunda.TicksIn(age)), Packets: c.packets, Octets: c.octets,
	}, true
}

// ntpEpoch is 1900 in Unix seconds, negated.
const ntpEpoch = 2208988800

// ntpTime is t as NTP counts: seconds since 1900 and a fraction of 32 bits (RFC 3550 §4).
func ntpTime(t time.Time) uint64 {
	return uint64(t.Unix()+ntpEpoch)<<32 | uint64(t.Nanosecond())<<32/uint64(time.Second)
}

// ntpShort is the middle 32 bits of an NTP time: seconds modulo 65,536 and a fraction (RFC 3550 §4).
func ntpShort(t time.Time) uint32 { return uint32(ntpTime(t) >> 16) }

// roundTrip is A - LSR - DLSR of RFC 3550 §6.4.1. ok is false if the peer has received no sender report yet, or claims
// something impossible.
func roundTrip(now time.Time, lastReport, delay uint32) (rtt time.Duration, ok bool) {
	if lastReport == 0 {
		return 0, false
	}
	ticks := int32(ntpShort(now) - lastReport - delay) // of 1/65536 s
	if ticks < 0 {
		return 0, ticks > -65 // a millisecond of rounding counts as no delay
	}
	return time.Duration(ticks) * time.Second / 65536, true
}
