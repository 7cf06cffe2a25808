//go:build !race

package link_test

import (
	"os"
	"testing"
	"time"

	"rotunda/cascade/wire"
	"rotunda/internal/seed"
)

// goals are what may be missing of a single path's frames, by the share of packets that it loses.
var goals = map[float64]float64{.05: .001, .1: .005}

// goalsOfTwo are the same of two paths, each of which loses as much.
var goalsOfTwo = map[float64]float64{.05: .003, .1: .01}

// askable is a round trip that is short enough to ask for frames.
const askable = 20 * time.Millisecond

// What the goals say of a single path that loses packets; over all paths and kinds of loss together, so that chance does
// not decide.
func TestRepair(t *testing.T) {
	c := trial{streams: 1, frames: 14000, seed: 1} // QUIC draws its own chances, so the seed does not fix the result
	for share, most := range goals {
		missing, n := 0., 0.
		for _, c.burst = range []time.Duration{0, 10 * time.Millisecond} {
			for _, c.rtt = range []time.Duration{askable, 200 * time.Millisecond} {
				if os.Getenv("ROTUNDA_THOROUGH") == "" && (c.burst > 0 || c.rtt > askable != (share < .1)) {
					continue // one path for each share
				}
				c.share = share
				r := c.run(t)
				missing, n = missing+r.missing, n+1
				if r.p99 > lateGoal {
					t.Errorf("%v: p99 %v late, want ≤ %v", c, r.p99, lateGoal)
				}
			}
		}
		if missing/n > most {
			t.Errorf("%g %% lost: %.4f %% of the frames missing, want ≤ %g %%", share*100, missing/n*100, most*100)
		}
	}
}

// A busy link on the worst path: the congestion windows carry every room's frames and their copies.
func TestRepairBusyLink(t *testing.T) {
	c := trial{share: .1, rtt: 200 * time.Millisecond, streams: 40, frames: 20000, seed: 1, settle: 8 * time.Second}
	if r := c.run(t); r.missing > goals[c.share] || r.p99 > lateGoal || r.repeated > 3 {
		t.Errorf("%v: %.3f %% missing, p99 %v late, %.2f copies a frame", c, r.missing*100, r.p99, r.repeated)
	}
}

// sweepSeeds is the number of runs in the full sweep over random loss.
const sweepSeeds = 200

// sweepTrial returns the link that a seed tests. The first ones are the hardest, because they are just too quiet to start with parity.
func sweepTrial(seed uint64) trial {
	streams := [...]int{58, 50, 10, 20, 30, 40, 45, 60, 80, 100}
	const n = uint64(len(streams))
	return trial{streams: streams[seed%n], share: []float64{.1, .05}[seed/n%2], rtt: ocean, seed: seed, settle: 8 * time.Second}.lasting(10 * time.Second)
}

func checkRandomLoss(t *testing.T, seed uint64) result {
	c := sweepTrial(seed)
	r := c.run(t)
	if r.missing > .01 || r.limited || r.worst == wire.Dropping {
		t.Errorf("%v: %.2f %% missing, limited: %t, at worst %q", c, 100*r.missing, r.limited, r.worst)
	}
	return r
}

// Random loss shrinks the congestion windows, so repair fails at first. The link must not mistake that for a full path.
func TestRandomLossKeepsRepair(t *testing.T) {
	seed.Each(t, 2, sweepSeeds, func(t *testing.T, seed uint64) { checkRandomLoss(t, seed) })
}

// Where the round trip is short, what the copies leave missing, 0.1 % at 10 % loss, is asked for. What was lost is no reason to ask for
// more than the copies cost.
func TestRepairByAsking(t *testing.T) {
	c := trial{share: .1, streams: 10, frames: 100000, seed: 1, rtt: askable}
	if r := c.run(t); r.missing > .0005 || r.p99 > lateGoal || r.answered == 0 || r.answered > c.share {
		t.Errorf("%v: %.4f %% missing, p99 %v late, %.4f frames asked for of each", c, r.missing*100, r.p99, r.answered)
	}
	c.rtt, c.frames, c.settle = 80*time.Millisecond, 1000, 5*time.Second
	if r := c.run(t); r.answered > 0 {
		t.Errorf("%v: %v frames asked for of each, want none", c, r.answered)
	}
}

// A link that loses nothing sends nothing twice.
func TestNoLossNoCopies(t *testing.T) {
	c := trial{rtt: 80 * time.Millisecond, streams: 3, frames: 3000, settle: time.Second}
	if r := c.run(t); r.repeated > 0 || r.answered > 0 || r.missing > 0 || r.max > 2*time.Millisecond {
		t.Errorf("%v copies a frame, %v missing, up to %v late, want none of it", r.repeated, r.missing, r.max)
	}
}
