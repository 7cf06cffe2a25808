package failover

import (
	"testing"
	"time"
)

func TestWatch(t *testing.T) {
	type step struct {
		at time.Duration // time of the step
		do string        // "frame" (speech), "silence", "congested", "direct" or "relayed", "stall" or "wake" (this process)
	}
	const ms = time.Millisecond
	for _, c := range []struct {
		name  string
		steps []step
		want  time.Duration // when Stopped first returns true, checked every 20 ms
	}{
		{"in the middle of a word", []step{{0, "frame"}, {20 * ms, "frame"}}, 280 * ms},
		{"in silence", []step{{0, "frame"}, {20 * ms, "silence"}, {420 * ms, "silence"}}, 1080 * ms},
		{"the link to the home works", []step{{0, "direct"}, {20 * ms, "frame"}}, 680 * ms},
		{"the link to the home fails", []step{{0, "direct"}, {20 * ms, "frame"}, {160 * ms, "relayed"}}, 280 * ms},
		{"a link is congested", []step{{0, "frame"}, {200 * ms, "congested"}, {400 * ms, "congested"}}, 1060 * ms},
		{"the program returns after congestion", []step{{800 * ms, "congested"}, {820 * ms, "frame"}}, 1080 * ms},
		{"no frame ever arrives", nil, 3020 * ms},
		{"no frame ever arrives over a working link", []step{{0, "direct"}}, 3020 * ms},
		{"this process stalled", []step{{0, "frame"}, {120 * ms, "stall"}, {900 * ms, "wake"}}, 1000 * ms},
		{"this process stalled before the last frame", []step{{120 * ms, "stall"}, {900 * ms, "wake"}, {900 * ms, "frame"}}, 1160 * ms},
		{"this process stalled before the first check", []step{{0, "frame"}, {0, "stall"}, {900 * ms, "wake"}}, 1100 * ms},
	} {
		start := time.Unix(1e9, 0)
		h := New(start, 1, false, tenureMin)
		w := &h.watch
		stalled := false
		var got time.Duration
		for at := time.Duration(0); got == 0 && at < 5*time.Second; at += 20 * ms {
			for _, s := range c.steps {
				if s.at != at {
					continue
				}
				switch s.do {
				case "frame", "silence":
					w.Frame(start.Add(at), s.do == "frame")
				case "congested":
					h.Congested(start.Add(at))
				case "direct", "relayed":
					w.Direct(s.do == "direct")
				case "stall", "wake":
					stalled = s.do == "stall"
				}
			}
			if !stalled && w.Stopped(start.Add(at)) {
				got = at
			}
		}
		if got != c.want {
			t.Errorf("%s: stopped after %v, want %v", c.name, got, c.want)
		}
	}
}

// An overloaded standby reads the home's frames late and in bursts. It extends its timeout by its own delay, so that it
// does not mistake the gaps between bursts for a dead home.
func TestWatchOnOverloadedStandby(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		every, frames, want time.Duration // check interval; burst interval (0: no frames); time until Stopped (0: never)
	}{
		{25 * ms, 0, 250 * ms},
		{50 * ms, 0, 250 * ms},
		{60 * ms, 0, 300 * ms},
		{100 * ms, 0, 500 * ms},
		{90 * ms, 360 * ms, 0},
		{25 * ms, 360 * ms, 250 * ms}, // a standby that checks on time detects the gap
	} {
		start := time.Unix(1e9, 0)
		var w Watch
		w.Begin(start)
		w.Frame(start, true)
		var got time.Duration
		for at := c.every; got == 0 && at < 5*time.Second; at += c.every {
			if c.frames > 0 && at%c.frames == 0 {
				w.Frame(start.Add(at), true)
			}
			if w.Stopped(start.Add(at)) {
				got = at
			}
		}
		if got != c.want {
			t.Errorf("checks every %v, frames every %v: stopped after %v, want %v", c.every, c.frames, got, c.want)
		}
	}
}

// A home hands the room over after two stalls within two seconds, but not during its first five seconds.
func TestStallDetector(t *testing.T) {
	const second = time.Second
	for _, c := range []struct {
		stalls []time.Duration // times of the stalls, since the node became the home
		want   bool            // result of the last stall
	}{
		{[]time.Duration{10 * second}, false},
		{[]time.Duration{10 * second, 10*second + 300*time.Millisecond}, true},
		{[]time.Duration{10 * second, 12 * second}, false},
		{[]time.Duration{10 * second, 12 * second, 13 * second}, true},
		{[]time.Duration{3 * second, 4 * second}, false},
		{[]time.Duration{4 * second, 5 * second}, true},
	} {
		start := time.Unix(1e9, 0)
		var s StallDetector
		s.Begin(start.Add(-time.Hour), tenureMin)
		s.Stalled(start.Add(-time.Millisecond))
		s.Begin(start, tenureMin) // forgets earlier stalls
		var got bool
		for _, at := range c.stalls {
			got = s.Stalled(start.Add(at))
		}
		if got != c.want {
			t.Errorf("stalls at %v: hand over = %t, want %t", c.stalls, got, c.want)
		}
	}
}

// The time between handovers doubles while all nodes are overloaded, and resets after five minutes without one.
func TestHandoverBackoff(t *testing.T) {
	var backoff HandoverBackoff
	now := time.Unix(1e9, 0)
	for i, want := range []time.Duration{5, 10, 20, 40, 80, 160, 300, 300} {
		if got := backoff.MinTenure(now); got != want*time.Second {
			t.Errorf("after %d handovers: got minimum tenure %v, want %v", i, got, want*time.Second)
		}
		backoff.Record(now)
		now = now.Add(time.Minute)
	}
	if got := backoff.MinTenure(now.Add(tenureMax)); got != tenureMin {
		t.Errorf("after a calm period the minimum is %v, want %v", got, tenureMin)
	}
}

func TestHomeDiesDuringSilence(t *testing.T) {
	const suspectAfter = 100 * time.Millisecond
	var w Watch
	died := time.Unix(1e9, 0)
	w.Begin(died)
	w.Frame(died, false)
	var took time.Duration
	for ; !w.Stopped(died.Add(took)); took += CheckEvery {
		w.Direct(took < suspectAfter)
	}
	if want := 350 * time.Millisecond; took != want {
		t.Errorf("the standby takes over after %v, want %v", took, want)
	}
}
