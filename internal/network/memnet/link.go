package memnet

import (
	"time"

	"rotunda/internal/instant"
)

// Sizes in bytes.
const (
	udpOverhead = 28   // IPv4 and UDP headers
	tcpOverhead = 40   // IPv4 and TCP headers
	segmentMax  = 1460 // TCP payload of one packet on a link with a rate
)

// Limits describes the capacity of a link. Sizes include the IP and transport headers. A zero field sets no limit.
type Limits struct {
	Rate  int // bits per second
	Queue int // bytes that may wait or be in transmission; a UDP packet that does not fit is dropped
	MTU   int // a larger UDP packet is dropped, without an ICMP error
}

// Link is a first-in, first-out bottleneck in one direction. It has no effect until it is limited, stalled or given a Disorder.
//
// A packet's fate is decided when it is sent, so a change affects only later packets. A packet that crosses several links
// waits for the slowest one, and then takes Config.Delay. TCP data shares the rate and the queue, but is never dropped
// and has no congestion control. Dial ignores links.
type Link struct {
	net *Net

	// The remaining fields are guarded by net.mu.
	limits    Limits
	disorder  Disorder
	busyUntil time.Time // when the next packet can start
	downUntil time.Time
	queue     []queuedPacket
	queued    int // bytes in queue
	dropped   int
	disturbed Disturbed
}

type queuedPacket struct {
	size      int
	departure time.Time
}

// linkEnds identifies a link. A nil host stands for all other hosts.
type linkEnds struct{ from, to *Host }

// Uplink returns the link that carries everything that h sends to other hosts.
func (h *Host) Uplink() *Link { return h.net.link(linkEnds{from: h}) }

// Downlink returns the link that carries everything that other hosts send to h.
func (h *Host) Downlink() *Link { return h.net.link(linkEnds{to: h}) }

// LinkTo returns the link that carries what h sends to peer.
func (h *Host) LinkTo(peer *Host) *Link { return h.net.link(linkEnds{h, peer}) }

func (n *Net) link(ends linkEnds) *Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.links[ends] == nil {
		n.links[ends] = &Link{net: n}
	}
	return n.links[ends]
}

// SetLimits replaces the link's limits.
func (l *Link) SetLimits(limits Limits) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	l.limits = limits
}

// Stall holds the packets of the next d in the queue, as a mobile network does during a handover. It returns immediately.
func (l *Link) Stall(d time.Duration) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	l.busyUntil = instant.Later(l.busyUntil, time.Now().Add(d))
}

// Interrupt is like Stall, but drops the UDP packets.
func (l *Link) Interrupt(d time.Duration) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	l.downUntil = instant.Later(l.downUntil, time.Now().Add(d))
	l.busyUntil = instant.Later(l.busyUntil, l.downUntil)
}

// Dropped returns how many packets the link has dropped.
func (l *Link) Dropped() int {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	return l.dropped
}

// enqueue returns when a packet will have left the link, or false if it is dropped. The caller holds net.mu.
func (l *Link) enqueue(now time.Time, size int, reliable bool) (departure time.Time, ok bool) {
	for len(l.queue) > 0 && !l.queue[0].departure.After(now) {
		l.queued -= l.queue[0].size
		l.queue = l.queue[1:]
	}
	tooLarge, full := l.limits.MTU > 0 && size > l.limits.MTU, l.limits.Queue > 0 && l.queued+size > l.limits.Queue
	if !reliable && (tooLarge || full || now.Before(l.downUntil)) {
		l.dropped++
		return time.Time{}, false
	}
	l.busyUntil = instant.Later(l.busyUntil, now)
	if l.limits.Rate > 0 {
		l.busyUntil = l.busyUntil.Add(time.Duration(8*size) * time.Second / time.Duration(l.limits.Rate))
	}
	l.queue, l.queued = append(l.queue, queuedPacket{size, l.busyUntil}), l.queued+size
	return l.busyUntil, true
}

// linksTo returns the links on the way to peer. Those that were never requested are nil. The caller holds net.mu.
func (h *Host) linksTo(peer *Host) [3]*Link {
	if h == peer {
		return [3]*Link{}
	}
	links := h.net.links
	return [3]*Link{links[linkEnds{from: h}], links[linkEnds{h, peer}], links[linkEnds{to: peer}]}
}

// transmit is like Link.enqueue, for all links on the way to peer.
func (h *Host) transmit(peer *Host, size int, reliable bool) (departure time.Time, ok bool) {
	now := time.Now()
	departure = now
	for _, l := range h.linksTo(peer) {
		if l == nil {
			continue
		}
		left, ok := l.enqueue(now, size, reliable)
		if !ok {
			return time.Time{}, false
		}
		departure = instant.Later(departure, left)
	}
	return departure, true
}

// segmentSize returns how many bytes of a TCP stream to peer may arrive at once. The caller holds net.mu.
func (h *Host) segmentSize(peer *Host) int {
	for _, l := range h.linksTo(peer) {
		if l != nil && l.limits.Rate > 0 {
			return segmentMax
		}
	}
	return window
}
