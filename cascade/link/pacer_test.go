package link

import (
	"testing"
	"time"
)

// A writer whose timers fire late still reaches its rate while frames wait. It saves nothing up while none do.
func TestPacerMakesUpForLateTimers(t *testing.T) {
	const size, interval = 1000, 2 * time.Millisecond
	for _, c := range []struct {
		late      time.Duration
		held      bool
		perSecond int // datagrams
		burst     int // after a pause
	}{
		{0, true, 500, 12},
		{8 * time.Millisecond, true, 500, 12},
		{18 * time.Millisecond, true, 500, 12},
		{0, false, 500, 2},
	} {
		now := time.Unix(1e9, 0)
		p := pacer{rate: size / interval.Seconds(), free: now, held: c.held}
		flush := func() (n int) {
			for ; !now.Before(p.next()); n++ {
				p.spend(now, size)
			}
			return n
		}
		sent := 0
		for end := now.Add(time.Second); now.Before(end); now = p.next().Add(c.late) {
			sent += flush()
		}
		if sent < c.perSecond-10 || sent > c.perSecond+2 {
			t.Errorf("%+v: sent %d datagrams in a second", c, sent)
		}
		now = now.Add(time.Second)
		if burst := flush(); burst != c.burst {
			t.Errorf("%+v: sent %d datagrams at once", c, burst)
		}
	}
}
