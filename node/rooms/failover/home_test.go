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

// A standby writes nothing while the home's frames arrive, and takes over when they stop. Immediately after the
// takeover, it withholds silent frames.
func TestStandbyTakesOver(t *testing.T) {
	c := newTestClock(false)
	for at := time.Duration(0); at < time.Second; at += rotunda.FrameDuration {
		c.home.Receive(c.now, 3, true)
		c.until(at, true, func(s Step) {
			if s.Claim || s.Write {
				t.Fatalf("at %v: got %+v, want no claim or write while the home's frames arrive", at, s)
			}
		})
	}
	lastFrame, claimed := c.now, time.Time{}
	c.until(2*time.Second, true, func(s Step) {
		if s.Claim {
			if !claimed.IsZero() {
				t.Fatal("claimed twice")
			}
			claimed = c.now
		}
		if s.Write && claimed.IsZero() {
			t.Fatal("the standby wrote before claiming the room")
		}
	})
	if after := claimed.Sub(lastFrame); after < 200*time.Millisecond || after > 300*time.Millisecond {
		t.Errorf("took over %v after the last frame, want 200 to 300 ms", after)
	}
	if c.home.ShouldWrite(claimed.Add(suppressSilenceMax-1), true) || !c.home.ShouldWrite(claimed.Add(suppressSilenceMax), true) {
		t.Error("want silence suppressed for exactly suppressSilenceMax")
	}
	c.home.Receive(c.now, 3, true) // a frame of the old home that was in flight
	if !c.home.Lingers(5) {
		t.Error("the home stopped after a frame of an older epoch")
	}
	c.home.Receive(c.now, 5, true)
	if c.home.ShouldWrite(c.now, false) {
		t.Error("the home kept writing after a frame of a newer epoch")
	}
}

// After a stall, a home writes nothing until the log confirms that it is still the home, or a timeout passes. After
// repeated stalls it hands the room over, even if the later stall occurs while it is suspended.
func TestStalledHome(t *testing.T) {
	c := newTestClock(true)
	wrote := 0
	c.until(6*time.Second, true, func(s Step) {
		if wrote++; s.Verify || !s.Write {
			t.Fatalf("healthy home: got %+v, want Write without Verify", s)
		}
	})
	c.now = c.now.Add(150 * time.Millisecond)
	stalledAt := c.now
	if s := c.home.Step(c.now, true); !s.Verify || s.HandOver || !c.home.Watches(5) || c.home.Watches(3) {
		t.Fatalf("after a 150 ms stall: got %+v, Watches(5) = %v, Watches(3) = %v; want Verify without HandOver, true, false", s, c.home.Watches(5), c.home.Watches(3))
	}
	var resumed time.Time
	c.until(7*time.Second, true, func(s Step) {
		if s.Write && resumed.IsZero() {
			resumed = c.now
		}
	})
	if after := resumed.Sub(stalledAt); after != suspendMax {
		t.Errorf("writing resumed after %v, want %v", after, suspendMax)
	}
	c.now = c.now.Add(150 * time.Millisecond)
	c.home.Step(c.now, true)
	c.home.Confirm(c.now)
	if s := c.home.Step(c.now, true); !s.Drop {
		t.Errorf("after the log confirmed the home: got %+v, want Drop", s)
	}
	c.home.Step(c.now, true)
	c.home.Due(c.now.Add(rotunda.FrameDuration))
	c.now = c.now.Add(150 * time.Millisecond)
	if s := c.home.Step(c.now, true); !s.HandOver {
		t.Errorf("after another stall: got %+v, want HandOver", s)
	}
	c.now = c.now.Add(rotunda.FrameDuration + StallMax + 1) // while it is suspended
	if s := c.home.Step(c.now, true); !s.Verify {
		t.Errorf("%+v: a stall while suspended was not detected", s)
	}
}

func TestRetryDelays(t *testing.T) {
	for n, want := range map[int]time.Duration{1: 100 * time.Millisecond, 2: 200 * time.Millisecond, 99: 2 * time.Second} {
		if got := ClaimWait(n, 0); got != want {
			t.Errorf("ClaimWait(%d) = %v, want %v", n, got, want)
		}
	}
	if least, most := ReportWait(1, 1), ReportWait(1, 0); least != ReportAfter || most != 1500*time.Millisecond {
		t.Errorf("the first ReportWait is %v to %v, want %v to 1.5s", least, most, ReportAfter)
	}
	if claim, report := ClaimWait(99, .75), ReportWait(99, .75); claim != 1500*time.Millisecond || report != 6*time.Second {
		t.Errorf("at the limit, with jitter: ClaimWait = %v and ReportWait = %v, want 1.5s and 6s", claim, report)
	}
}

// A home without a standby keeps writing after a stall, because no other node can have taken over.
func TestAHomeWithoutStandbyWritesThroughStalls(t *testing.T) {
	c := newTestClock(true)
	c.until(time.Second, false, func(Step) {})
	for _, alone := range []bool{true, true, false} {
		c.home.SetAlone(alone)
		c.now = c.now.Add(3 * StallMax)
		late := c.home.Late(c.now)
		if s := c.home.Step(c.now, false); late == alone || s.Verify == alone || s.Write != alone {
			t.Errorf("alone %t: after a stall Late = %t and Step = %+v", alone, late, s)
		}
		c.home.Due(c.now.Add(rotunda.FrameDuration))
	}
}
