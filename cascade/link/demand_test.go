package link

import (
	"math"
	"testing"
	"time"

	"rotunda/cascade/wire"
)

func TestStallDoesNotChangeTheDemand(t *testing.T) {
	r := newRing(nil)
	measure := func(frames int, elapsed time.Duration) float64 {
		for range frames {
			r.demand.Add(wire.RankMax, 80)
		}
		return r.measure(elapsed).frames
	}
	for range 50 {
		measure(100, measureEvery)
	}
	// The process stalls for one interval, and then reads its backlog.
	for i, got := range []float64{measure(100, 2*measureEvery), measure(200, measureEvery), measure(100, measureEvery)} {
		if math.Abs(got-1000) > 1 {
			t.Errorf("measurement %d after the stall: %.0f frames/s, want 1000", i+1, got)
		}
	}
}
