package retry

import (
	"testing"
	"time"

	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

func TestBackoffDoublesAndResets(t *testing.T) {
	var p Path
	now, failure := time.Unix(1000, 0), relay.Action{Node: "origin", Via: "origin"}
	for i, ms := range []time.Duration{0, 50, 100, 200, 400, 800, 1600, 2000, 2000} {
		if got := p.RecordFailure(now, "origin", failure, 0); got != ms*time.Millisecond {
			t.Errorf("pause after failure %d = %v, want %d ms", i+1, got, ms)
		}
	}
	if got := p.RecordFailure(now, "origin", failure, .75); got != 1500*time.Millisecond {
		t.Errorf("pause with jitter = %v, want 1.5s", got)
	}
	if got := p.RecordFailure(now.Add(6*time.Second), "origin", failure, 0); got != 0 {
		t.Errorf("pause after a stable period = %v, want 0", got)
	}
}

func TestRelayGetsASecondChance(t *testing.T) {
	var p Path
	now, failure := time.Unix(1000, 0), relay.Action{Node: "origin", Via: "relay", Reason: wire.Unreachable}
	if p.RecordFailure(now, "origin", failure, 0); p.Avoids(now, "relay") || !p.Detour {
		t.Errorf("after one failure: %+v, want a detour and no avoided relay", p)
	}
	if p.RecordFailure(now, "origin", failure, 0); !p.Avoids(now, "relay") || p.Avoids(now.Add(10*time.Second), "relay") {
		t.Errorf("after two failures: %+v, want the relay avoided for 10 s", p)
	}
}

func TestHold(t *testing.T) {
	const s = time.Second
	for f, want := range map[Failure]time.Duration{
		{}:                                  10 * s,
		{Previous: 10 * s, Expired: -s}:     10 * s,
		{Previous: 10 * s, Expired: s}:      20 * s,
		{Previous: 40 * s, Expired: s}:      60 * s,
		{Previous: 60 * s, Expired: 61 * s}: 10 * s,
		{Previous: 60 * s, Uptime: 61 * s}:  10 * s,
	} {
		if got := Hold(f); got != want {
			t.Errorf("Hold(%+v) = %v, want %v", f, got, want)
		}
	}
}
