package rooms

import (
	"math"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
)

func TestGoLive(t *testing.T) {
	const ms = time.Millisecond
	start := time.Unix(1_700_000_000, 0)
	// The sender's timestamps wrap around at the room's start.
	stamp := func(captured time.Duration) uint32 {
		return uint32(math.MaxUint32 + captured.Milliseconds()*rotunda.ClockRate/1000)
	}
	g := newGoLive(start, start.Add(-2*time.Second), stamp(-2*time.Second))
	for _, c := range []struct {
		name              string
		captured, arrived time.Duration
		want              bool
	}{
		{"in flight", -100 * ms, 50 * ms, true},
		{"before the speaker can know", 900 * ms, 950 * ms, true},
		{"delayed by a stalled uplink", -time.Second, 3 * time.Second, true},
		{"live", goLiveDelay, goLiveDelay + 20*ms, false},
		{"timestamps that do not follow the clock", -time.Second, goLiveDelay + goLiveLateMax, false},
	} {
		if got := g.backstage(ingest.Packet{Timestamp: stamp(c.captured), Arrival: start.Add(c.arrived)}); got != c.want {
			t.Errorf("%s: backstage = %t, want %t", c.name, got, c.want)
		}
	}
	if newGoLive(start, time.Time{}, 0).backstage(ingest.Packet{Timestamp: math.MaxUint32, Arrival: start.Add(goLiveDelay)}) {
		t.Error("the first packet of a session is backstage after the delay")
	}
}
