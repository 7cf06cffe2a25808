package clock

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const (
	h  = time.Hour
	s  = time.Second
	ms = time.Millisecond
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// peers returns samples of clocks that have the given offsets, measured over a symmetric network path.
func peers(rtt time.Duration, offsets ...time.Duration) Peers {
	return Peers{}.Next(BaseOf(noon, 0), measure(rtt, offsets...))
}

func measure(rtt time.Duration, offsets ...time.Duration) (samples []Sample) {
	for _, o := range offsets {
		samples = append(samples, Measure(noon.Add(o+rtt/2), rtt, rtt))
	}
	return samples
}

func TestCorrectionAndSkew(t *testing.T) {
	for _, c := range []struct {
		name             string
		own              time.Duration
		peers            Peers
		correction, skew time.Duration
	}{
		{"alone", -10 * s, Peers{}, 0, 0},
		{"behind the only peer", -10 * s, peers(80*ms, 0), 10 * s, -10 * s},
		{"ahead of the only peer", 0, peers(80*ms, -10*s), 0, 10 * s},
		{"ahead of two", 10 * s, peers(80*ms, 0, 0), -10 * s, 10 * s},
		{"one of two peers is wrong", 0, peers(80*ms, 10*s, 0), 0, 0},
		{"hours ahead of two", 2 * h, peers(80*ms, 0, 0), -2 * h, 2 * h},
		{"hours behind three", -2 * h, peers(80*ms, 0, 0, 0), 2 * h, -2 * h},
		{"one of three peers is hours ahead", 0, peers(80*ms, 0, 2*h, 0), 0, 0},
		{"stepped hours ahead of the only peer", 2 * h, peers(80*ms, 0), -2 * h, 2 * h},
		{"stepped hours behind the only peer", -2 * h, peers(80*ms, 0), 2 * h, -2 * h},
		{"within the error", -400 * ms, peers(600*ms, 0, 0), 0, -400 * ms},
		{"the only peer is a day ahead", 0, peers(80*ms, 24*time.Hour), 0, -24 * time.Hour},
	} {
		own := BaseOf(noon.Add(c.own+time.Minute), time.Minute)
		if correction, skew := c.peers.Correction(own), c.peers.Skew(own); correction != c.correction || skew != c.skew {
			t.Errorf("%s: correction %v and skew %v, want %v and %v", c.name, correction, skew, c.correction, c.skew)
		}
	}
}

// A node that has started with a wrong clock keeps the majority's time when only one peer is left.
func TestCorrectionOutlastsTheMajority(t *testing.T) {
	own := BaseOf(noon.Add(2*h), 0)
	p := Peers{}.Next(own, measure(0, 0, 0))
	for range 2 {
		if p = p.Next(own, measure(0, 0)); p.Correction(own) != -2*h {
			t.Fatalf("correction %v, want -2h", p.Correction(own))
		}
	}
	if got := p.Correction(BaseOf(noon, 0)); got != 0 {
		t.Errorf("correction %v after the clock was set, want 0", got)
	}
}

func TestAllNodesAgree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var offsets, corrected []time.Duration
		for _, n := range rapid.SliceOfN(rapid.IntRange(-60_000, 60_000), 1, 8).Draw(t, "offsets") {
			offsets = append(offsets, time.Duration(n)*ms)
		}
		for i, own := range offsets {
			others := slices.Delete(slices.Clone(offsets), i, i+1)
			corrected = append(corrected, own+peers(0, others...).Correction(BaseOf(noon.Add(own), 0)))
		}
		if spread := slices.Max(corrected) - slices.Min(corrected); spread > 2*tolerance {
			t.Fatalf("corrected clocks %v are %v apart", corrected, spread)
		}
	})
}

func TestTimelineNeverGoesBack(t *testing.T) {
	var timeline Timeline
	for i, c := range []struct{ step, lead time.Duration }{{0, 0}, {0, 0}, {-20 * s, 20 * s}, {-20 * s, 20 * s}, {-5 * s, 5 * s}, {30 * s, 0}, {0, 30 * s}} {
		elapsed := time.Duration(i) * s
		if lead := timeline.Lead(noon.Add(elapsed+c.step), elapsed); lead != c.lead {
			t.Errorf("second %d, clock off by %v: lead %v, want %v", i, c.step, lead, c.lead)
		}
	}
}
