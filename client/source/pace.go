package source

import "time"

// lagMax is how far a stream may fall behind before the pacer skips the lost time. A laptop that wakes from sleep must
// not send everything that it missed in one burst.
const lagMax = 200 * time.Millisecond

// pacer schedules the packets of a stream. It does not drift, because each due time is relative to the start and not to
// when the previous packet was sent. The zero value starts at its first packet.
type pacer struct {
	next time.Time // when the next packet is due
}

// wait returns how long to wait before sending the next packet, which lasts d. It is 0 when the packet is due or late.
func (p *pacer) wait(now time.Time, d time.Duration) time.Duration {
	if p.next.IsZero() || now.Sub(p.next) > lagMax {
		p.next = now
	}
	w := p.next.Sub(now)
	p.next = p.next.Add(d)
	return max(0, w)
}

// behind returns how much time the pacer is about to skip. It is 0 while the stream keeps up.
func (p *pacer) behind(now time.Time) time.Duration {
	if late := now.Sub(p.next); !p.next.IsZero() && late > lagMax {
		return late
	}
	return 0
}

// due returns when the next packet will be sent.
func (p *pacer) due(now time.Time) time.Time {
	if p.next.After(now) {
		return p.next
	}
	return now
}
