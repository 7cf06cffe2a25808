package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/timing"
	"rotunda/node/client/bench/stall"
)

const (
	// trialsMax is the maximum number of attempts of a timed scenario on a machine that stalls.
	trialsMax = 5
	// brokenBy is the excess over a bound that fails a test even when timing is not enforced. A slow machine does not explain it.
	brokenBy = 2 * time.Second
)

// trial is one attempt of a timed scenario. It collects the bounds that were missed.
type trial struct {
	late    []string
	excess  time.Duration // the largest amount by which a bound was exceeded
	starved time.Duration // see listening
	machine *stall.Watch
}

// stood returns the longest time that the machine stalled in any two seconds of this attempt.
func (r *trial) stood() time.Duration { return max(r.machine.Worst(), r.starved) }

// within records a miss if took exceeds most. It prints the result as `name value target`.
func (r *trial) within(name string, took, most time.Duration) {
	fmt.Printf("%s_ms %d %d\n", name, took.Milliseconds(), most.Milliseconds())
	if took > most {
		r.miss(took-most, "%s: %v, want %v at most", name, took.Round(time.Millisecond), most)
	}
}

// miss records a missed bound. excess is how long a stall of the machine would have to be to explain it.
func (r *trial) miss(excess time.Duration, format string, args ...any) {
	r.late = append(r.late, fmt.Sprintf(format, args...))
	r.excess = max(r.excess, excess)
}

// complete records a miss if any packet is missing. each is the duration of one packet.
func (r *trial) complete(name string, missing, expected int, each time.Duration) {
	fmt.Printf("%s_missing_of_%d %d 0\n", name, expected, missing)
	if missing > 0 {
		r.miss(time.Duration(missing)*each, "%s: %d of %d packets are missing", name, missing, expected)
	}
}

// whole records a miss if a listener lost a packet, or if fewer than least packets were due.
func (r *trial) whole(t *testing.T, name string, h listened, least int) {
	t.Helper()
	r.complete(name, h.Missing, h.Expected, rotunda.FrameDuration)
	if h.Expected == 0 {
		t.Errorf("%s: no packet arrived", name)
	} else if h.Expected < least {
		r.miss(time.Duration(least-h.Expected)*rotunda.FrameDuration, "%s: %d packets were due, want at least %d", name, h.Expected, least)
	}
}

// listening watches the run queue until done is called. A wait for a core counts as a stall where it outlasts the listener's buffer.
func (r *trial) listening() (done func()) {
	const buffer = 60 * time.Millisecond // of rotunda listen
	stop := watchRunQueue()
	return func() { r.starved = max(r.starved, stop()-buffer) }
}

// gap is the longest silence that was heard.
func (h listened) gap() time.Duration {
	return time.Duration(h.LongestGapMS * float64(time.Millisecond))
}

// heard records a miss if a listener lost a packet or heard a silence longer than gapMax.
func (r *trial) heard(name string, h listened, gapMax time.Duration) {
	r.complete(name, h.Missing, h.Expected, rotunda.FrameDuration)
	r.within(name+"_longest_gap", h.gap(), gapMax)
}

// trials runs a timed scenario. If it misses a bound by no more than the machine stalled (package stall) or our processes
// waited for a core, trials runs it again. One of trialsMax attempts must meet every bound, so a fault that occurs each time
// fails the test on any machine. When timing is not enforced, a miss of less than brokenBy is only logged.
func trials(t *testing.T, try func(t *testing.T, r *trial)) {
	t.Helper()
	if name, _, _ := strings.Cut(t.Name(), "/"); !slices.Contains(measuring, name) {
		t.Fatalf("%s measures times: name it in measuring", name)
	}
	for n := 1; ; n++ {
		var r trial
		var stood time.Duration
		if !t.Run(fmt.Sprint("try ", n), func(t *testing.T) {
			r.machine = stall.Start(t.TempDir())
			waited := watchRunQueue()
			defer func() { r.machine.Stop(); stood = max(r.stood(), waited()) }()
			try(t, &r)
		}) {
			return // it failed for a reason other than timing
		}
		fmt.Printf("%s_machine_stood_still_ms %d\n", strings.ReplaceAll(t.Name(), "/", "_"), stood.Milliseconds())
		if len(r.late) == 0 {
			return
		}
		missed := fmt.Sprintf("attempt %d, with stalls of up to %v: %s", n, stood.Round(time.Millisecond), strings.Join(r.late, "; "))
		switch {
		case !timing.Enforced() && r.excess < brokenBy:
			timing.Errorf(t, "%s", missed)
			return
		case n == trialsMax || stood < r.excess:
			t.Error(missed)
			return
		}
		t.Logf("%s; trying again", missed)
	}
}
