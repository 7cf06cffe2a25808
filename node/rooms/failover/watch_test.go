package failover

import (
	"testing"
	"time"
)

func TestWatch(t *testing.T) {
	type step struct {
		at time.Duration // "frame": a voice; "still": silence; "broken", "works": the way; "": only look
		do string
	}
	const ms = time.Millisecond
	for _, c := range []struct {
		name  string
		steps []step
		want  time.Duration // when it has stopped, looked at every 20 ms
	}{
		{"in the middle of a word", []step{{0, "frame"}, {20 * ms, "frame"}}, 280 * ms},
		{"in silence", []step{{0, "frame"}, {20 * ms, "still"}, {420 * ms, "still"}}, 1080 * ms},
		{"its ways are broken", []step{{0, "frame"}, {20 * ms, "broken"}}, 180 * ms},
		{"no way is heard of while home's process stands still", []step{{0, "frame"}, {80 * ms, "broken"}, {160 * ms, "works"}, {160 * ms, "frame"}, {180 * ms, "still"}}, 840 * ms},
		{"in silence too", []step{{0, "still"}, {200 * ms, "broken"}}, 200 * ms},
		{"mended in time", []step{{0, "frame"}, {20 * ms, "broken"}, {80 * ms, "works"}}, 260 * ms},
		{"never heard", []step{{0, "broken"}}, 3020 * ms},
		{"this process stood still", []step{{0, "frame"}, {120 * ms, "stall"}, {900 * ms, "wake"}}, 1160 * ms},
	} {
		start := time.Unix(1e9, 0)
		var w Watch
		w.Begin(start)
		stalled := false
		var got time.Duration
		for at := time.Duration(0); got == 0 && at < 5*time.Second; at += 20 * ms {
			for _, s := range c.steps {
				if s.at != at {
					continue
				}
				switch s.do {
				case "frame", "still":
					w.Frame(start.Add(at), s.do == "frame")
				case "broken", "works":
					w.Path(s.do == "works")
				case "stall", "wake":
					stalled = s.do == "stall"
				}
			}
			if !stalled && w.Stopped(start.Add(at)) {
				got = at
			}
		}
		if got != c.want {
			t.Errorf("%s: after %v, want %v", c.name, got, c.want)
		}
	}
}

// A standby that is short of processor time believes home dead later, by the measure of what it lacks itself: a home whose
// frames it reads in heaps is not dead.
func TestWatchIsShortOfTimeItself(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		every, frames, want time.Duration // between two looks; between two heaps of frames, 0: none comes; when it has stopped, 0: never
	}{
		{25 * ms, 0, 250 * ms},
		{50 * ms, 0, 250 * ms},
		{60 * ms, 0, 300 * ms},
		{100 * ms, 0, 500 * ms},
		{90 * ms, 360 * ms, 0},
		{25 * ms, 360 * ms, 250 * ms}, // who looks in time knows better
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
			t.Errorf("looks every %v, frames every %v: stopped after %v, want %v", c.every, c.frames, got, c.want)
		}
	}
}

// A home gives the room away when its process has stood still twice within two seconds, and not within its first five.
func TestStrain(t *testing.T) {
	const second = time.Second
	for _, c := range []struct {
		stood []time.Duration // since it is home
		want  bool            // the last time
	}{
		{[]time.Duration{10 * second}, false},
		{[]time.Duration{10 * second, 10*second + 300*time.Millisecond}, true},
		{[]time.Duration{10 * second, 12 * second}, false},
		{[]time.Duration{10 * second, 12 * second, 13 * second}, true},
		{[]time.Duration{3 * second, 4 * second}, false},
		{[]time.Duration{4 * second, 5 * second}, true},
	} {
		start := time.Unix(1e9, 0)
		var s Strain
		s.Begin(start.Add(-time.Hour), termMin)
		s.Stood(start.Add(-time.Millisecond))
		s.Begin(start, termMin) // of the room's time before it knows nothing
		var got bool
		for _, at := range c.stood {
			got = s.Stood(start.Add(at))
		}
		if got != c.want {
			t.Errorf("stood still at %v: gives the room away %t, want %t", c.stood, got, c.want)
		}
	}
}

// Where every node is short of time a room goes round less and less often, and as at first after five calm minutes.
func TestTerms(t *testing.T) {
	var terms Terms
	now := time.Unix(1e9, 0)
	for i, want := range []time.Duration{5, 10, 20, 40, 80, 160, 300, 300} {
		if got := terms.Least(now); got != want*time.Second {
			t.Errorf("term %d lasts %v at least, want %v", i, got, want*time.Second)
		}
		terms.Gave(now)
		now = now.Add(time.Minute)
	}
	if got := terms.Least(now.Add(termMax)); got != termMin {
		t.Errorf("after calm minutes a term lasts %v at least, want %v", got, termMin)
	}
}
