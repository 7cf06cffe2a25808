package source

import "time"

// lagMax is how far a stream may fall behind before the pacer gives up the lost time. A laptop that slept must not send everything
// it missed at once.
const lagMax = 200 * time.Millisecond

// pacer says when the packets of a stream are due. It does not drift, because it counts each due time from the start and not from
// the packet before. The zero pacer starts with its first packet.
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

// behind returns how much time the pacer is about to give up. It is 0 while the stream keeps up.
func (p *pacer) behind(now time.Time) time.Duration {
	if late := now.Sub(p.next); !p.next.IsZero() && late > lagMax {
		return late
	}
	return 0
}
