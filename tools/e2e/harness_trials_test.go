package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/client/bench/stall"
)

// trialsMax is how often what has to keep to a time is tried, where the machine itself stands still meanwhile.
const trialsMax = 5

// trial is one try. What keeps to no bound is noted, and fails the test unless it may have been the machine.
type trial struct {
	late    []string
	excess  time.Duration // the most by which a bound was passed
	starved time.Duration // see listening
	machine *stall.Watch
}

// stood returns the longest time that the machine has stood still within two seconds of this try.
func (r *trial) stood() time.Duration { return max(r.machine.Worst(), r.starved) }

// within notes whether something took no longer than it may, and prints it as `name value target`.
func (r *trial) within(name string, took, most time.Duration) {
	fmt.Printf("%s_ms %d %d\n", name, took.Milliseconds(), most.Milliseconds())
	if took > most {
		r.miss(took-most, "%s: %v, want %v at most", name, took.Round(time.Millisecond), most)
	}
}

// miss notes that something is not as it should be, for which the machine would have had to stand still so long.
func (r *trial) miss(excess time.Duration, format string, args ...any) {
	r.late = append(r.late, fmt.Sprintf(format, args...))
	r.excess = max(r.excess, excess)
}

// complete notes whether no packet is missing; each stands for its sound.
func (r *trial) complete(name string, missing, expected int, each time.Duration) {
	fmt.Printf("%s_missing_of_%d %d 0\n", name, expected, missing)
	if missing > 0 {
		r.miss(time.Duration(missing)*each, "%s: %d of %d packets are missing", name, missing, expected)
	}
}

// whole notes whether a listener missed no packet. It fails the test if they listened to fewer than least.
func (r *trial) whole(t *testing.T, name string, h listened, least int) {
	t.Helper()
	r.complete(name, h.Missing, h.Expected, rotunda.FrameDuration)
	if h.Expected < least {
		t.Errorf("%s: %d packets were due, want %d at least", name, h.Expected, least)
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

// heard notes what is missing of what was heard, and its longest silence.
func (r *trial) heard(name string, h listened, gapMax time.Duration) {
	r.complete(name, h.Missing, h.Expected, rotunda.FrameDuration)
	r.within(name+"_longest_gap", h.gap(), gapMax)
}

// trials runs a try. If that misses a bound by no more than the machine stood still (package stall) or our processes waited for a core, it runs
// another one. One of trialsMax tries must keep every bound, so a fault that shows each time fails the test on any machine.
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
			return // it failed by something else than a time
		}
		fmt.Printf("%s_machine_stood_still_ms %d\n", strings.ReplaceAll(t.Name(), "/", "_"), stood.Milliseconds())
		if len(r.late) == 0 {
			return
		}
		if n == trialsMax || stood < r.excess {
			t.Errorf("try %d, in which the machine stood still for %v of two seconds: %s", n, stood.Round(time.Millisecond), strings.Join(r.late, "; "))
			return
		}
		t.Logf("the machine stood still for %v of two seconds, so once more: %s", stood.Round(time.Millisecond), strings.Join(r.late, "; "))
	}
}
