package ingest

import (
	"bytes"
	"time"

	"rotunda"
)

const (
	// backlogMax bounds the memory of the waiting packets, in bytes. It holds LateMax at the highest bitrate of Opus.
	backlogMax = 3 << 19
	// packetOverhead is the size of a Packet without its payload.
	packetOverhead = 96

	// A burst leaves at 20 times real time and at most 1 Mbit/s, so that it neither overflows the links between nodes nor
	// blocks the socket reader. The first 50 frames of speech leave at once.
	paceFrame, paceByte, paceBurst = time.Millisecond, 8 * time.Microsecond, 50 * time.Millisecond

	// A probe needs probeMin to detect a pause. It ends if no packet arrives for probeIdle, which covers a DTX interval.
	probeMin, probeIdle = 100 * time.Millisecond, 500 * time.Millisecond
	// Delays are steady if they differ by at most 1/steadyRatio of the probe's duration, and unsteady if they differ by more than spreadMax.
	steadyRatio, spreadMax = 16, 100 * time.Millisecond
)

// backlog holds the packets that wait for a probe or for pacing, in order of arrival.
type backlog struct {
	packets []Packet
	size    int
}

// push copies p, and reports whether there was room for it.
func (b *backlog) push(p Packet) bool {
	if b.size+packetOverhead+len(p.Payload) > backlogMax {
		return false
	}
	p.Payload = bytes.Clone(p.Payload)
	b.packets, b.size = append(b.packets, p), b.size+packetOverhead+len(p.Payload)
	return true
}

func (b *backlog) pop() {
	b.size -= packetOverhead + len(b.packets[0].Payload)
	if b.packets = b.packets[1:]; len(b.packets) == 0 {
		b.packets = nil
	}
}

// probe finds out why the first packet is suddenly late. After a stall of the network, the next packets catch up. After a pause
// in which the sender's timestamps did not advance, they all have the same delay.
//
// It returns the length of the pause, which is zero for a stall. If it cannot decide yet, it returns the retry time.
func (b *backlog) probe(now time.Time, late time.Duration) (pause time.Duration, retry time.Time) {
	if len(b.packets) == 0 {
		return 0, now.Add(probeIdle)
	}
	first, least, most := &b.packets[0], late, late
	var elapsed time.Duration
	for i := range b.packets {
		p := &b.packets[i]
		elapsed = p.Arrival.Sub(first.Arrival)
		delay := late + elapsed - rotunda.DurationOf(int32(p.Timestamp-first.Timestamp))
		least, most = min(least, delay), max(most, delay)
		switch {
		case most-least > spreadMax || i > 4*misorderMax:
			return 0, time.Time{}
		case elapsed >= probeMin && most-least <= elapsed/steadyRatio:
			return least, time.Time{}
		}
	}
	if retry = first.Arrival.Add(elapsed + probeIdle); retry.After(now) {
		return 0, retry
	}
	return 0, time.Time{}
}
