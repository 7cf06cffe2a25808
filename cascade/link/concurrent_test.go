package link_test

import (
	"testing"
	"time"
)

// The statistical trials are too slow for the race detector. These short ones run the same concurrent code, and check only that it ran.
func TestRepairAndRateLimitRun(t *testing.T) {
	const rtt = 20 * time.Millisecond
	for _, c := range []struct {
		name string
		trial
		ran func(result) bool
	}{
		{"copies and requests", trial{share: .1, rtt: rtt, streams: 5, mutes: true}, func(r result) bool { return r.repeated > 0 && r.answered > 0 && r.mutes > 0 }},
		{"parity and connections", trial{share: .02, rtt: ocean, streams: 80}, func(r result) bool { return r.lanes > 1 && r.sender.Lost > 0 }},
		{"rate limit", trial{rtt: rtt, streams: 20, capacity: .5, queue: 100 * time.Millisecond}, func(r result) bool { return r.limited && r.receiver.Cutoff > 0 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.settle = time.Second
			if r := c.lasting(2 * time.Second).run(t); !c.ran(r) {
				t.Errorf("unexpected result: %+v", r)
			}
		})
	}
}
