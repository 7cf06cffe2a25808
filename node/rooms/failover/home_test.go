package failover

import (
	"testing"
	"time"

	"rotunda"
)

// clock drives a Home in simulated time. A test advances now directly to simulate a stall.
type clock struct {
	now  time.Time
	home Home
}

// until runs the home until the given time, and calls each with every step.
func (c *clock) until(at time.Duration, watching bool, each func(Step)) {
	for end := time.Unix(1e9, 0).Add(at); c.now.Before(end); {
		s := c.home.Step(c.now, watching)
		each(s)
		if s.Write {
			s.Next = c.now.Add(rotunda.FrameDuration)
			c.home.Due(s.Next)
		}
		c.now = s.Next
	}
}

func newTestClock(home bool) *clock {
	now := time.Unix(1e9, 0)
	return &clock{now, New(now, 4, home, tenureMin)}
}

// A standby writes nothing while the home's frames arrive, and takes over when they stop. It suppresses silence at
// first.
func TestStandbyTakesOver(t *testing.T) {
	c := newTestClock(false)
	for at := time.Duration(0); at < time.Second; at += rotunda.FrameDuration {
		c.home.Receive(c.now, 3, true)
		c.until(at, true, func(s Step) {
			if s.Claim || s.Write {
				t.Fatalf("%v: %+v while the home's frames arrive", at, s)
			}
		})
	}
	heard, claimed := c.now, time.Time{}
	c.until(2*time.Second, true, func(s Step) {
		if s.Claim {
			if !claimed.IsZero() {
				t.Fatal("claimed twice")
			}
			claimed = c.now
		}
		if s.Write && claimed.IsZero() {
			t.Fatal("written before it was claimed")
		}
	})
	if after := claimed.Sub(heard); after < 200*time.Millisecond || after > 300*time.Millisecond {
		t.Errorf("taken over %v after the last frame", after)
	}
	if c.home.ShouldWrite(claimed.Add(suppressSilenceMax-1), true) || !c.home.ShouldWrite(claimed.Add(suppressSilenceMax), true) {
		t.Error("want silence suppressed for exactly hushMax")
	}
	c.home.Receive(c.now, 3, true) // a frame of the old home that was in flight
	if !c.home.Lingers(5) {
		t.Error("a home stops for an older one")
	}
	c.home.Receive(c.now, 5, true)
	if c.home.ShouldWrite(c.now, false) {
		t.Error("a home keeps writing beside a newer one")
	}
}

// A stalled home writes nothing until the log confirms it or a timeout passes. After repeated stalls, even while it is
// suspended, it hands the room over.
func TestStalledHome(t *testing.T) {
	c := newTestClock(true)
	wrote := 0
	c.until(6*time.Second, true, func(s Step) {
		if wrote++; s.Verify || !s.Write {
			t.Fatalf("%+v from a healthy home", s)
		}
	})
	c.now = c.now.Add(150 * time.Millisecond)
	stood := c.now
	if s := c.home.Step(c.now, true); !s.Verify || s.HandOver || !c.home.Watches(5) || c.home.Watches(3) {
		t.Fatalf("%+v after 150 ms, watches the next %v and the last %v", s, c.home.Watches(5), c.home.Watches(3))
	}
	var again time.Time
	c.until(7*time.Second, true, func(s Step) {
		if s.Write && again.IsZero() {
			again = c.now
		}
	})
	if after := again.Sub(stood); after != suspendMax {
		t.Errorf("written again after %v, want %v", after, suspendMax)
	}
	c.now = c.now.Add(150 * time.Millisecond)
	c.home.Step(c.now, true)
	c.home.Trust(c.now)
	if s := c.home.Step(c.now, true); !s.Drop {
		t.Errorf("%+v after the log says that it is home", s)
	}
	c.home.Step(c.now, true)
	c.home.Due(c.now.Add(rotunda.FrameDuration))
	c.now = c.now.Add(150 * time.Millisecond)
	if s := c.home.Step(c.now, true); !s.HandOver {
		t.Errorf("%+v after another stall", s)
	}
	c.now = c.now.Add(rotunda.FrameDuration + StallMax + 1) // while it is suspended
	if s := c.home.Step(c.now, true); !s.Verify {
		t.Errorf("%+v: a stall while suspended was not detected", s)
	}
}

func TestRetryDelays(t *testing.T) {
	for n, want := range map[int]time.Duration{1: 100 * time.Millisecond, 2: 200 * time.Millisecond, 99: 2 * time.Second} {
		if got := ClaimWait(n); got != want {
			t.Errorf("claim %d after %v, want %v", n, got, want)
		}
	}
	if first, later := ReportWait(1, .5), ReportWait(99, .5); first != 1500*time.Millisecond || later != reportWaitMax {
		t.Errorf("reported after %v, later %v", first, later)
	}
}

// A stall stops a home only while a standby could have taken over.
func TestAHomeWithoutStandbyWritesThroughStalls(t *testing.T) {
	c := newTestClock(true)
	c.until(time.Second, false, func(Step) {})
	for _, alone := range []bool{true, true, false} {
		c.home.Alone(alone)
		c.now = c.now.Add(3 * StallMax)
		late := c.home.Late(c.now)
		if s := c.home.Step(c.now, false); late == alone || s.Verify == alone || s.Write != alone {
			t.Errorf("alone %t: after a stall Late = %t and Step = %+v", alone, late, s)
		}
		c.home.Due(c.now.Add(rotunda.FrameDuration))
	}
}
