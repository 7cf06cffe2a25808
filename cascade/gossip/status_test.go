package gossip

import (
	"crypto"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/cascade/nodecert/certtest"
)

// The status survives a round trip. A released node reads the same length and nearly the same coordinate.
func TestStatusIsCompatible(t *testing.T) {
	key := certtest.NewCA().Node("eu", "x").PrivateKey.(crypto.Signer)
	rapid.Check(t, func(t *rapid.T) {
		m := longest()
		for i := range m.Coordinate.Vec {
			m.Coordinate.Vec[i] = rapid.Float64Range(-1, 1).Draw(t, "dimension")
		}
		for _, flag := range statusFlags(&m) {
			*flag = rapid.Bool().Draw(t, "flag")
		}
		m.Health.Silent = rapid.Uint32().Draw(t, "silent")
		b, err := record{member: m}.seal(key)
		if err != nil || len(b) != recordMax {
			t.Fatalf("%d octets, %v", len(b), err)
		}
		r, err := parseRecord(b, m.ID)
		want := m
		want.Health.Silent, want.Coordinate = min(m.Health.Silent, silentMax), r.member.Coordinate
		if err != nil || r.member != want {
			t.Fatalf("parsed %+v, %v; want %+v", r.member, err, want)
		}
		released, ok := parseCoordinate(b[len(b)-signatureLen-coordinateLen:])
		for i, v := range m.Coordinate.Vec {
			if !ok || math.Abs(released.Vec[i]-v) > 1.0/32000 || math.Abs(r.member.Coordinate.Vec[i]-v) > 1.0/32000 {
				t.Fatalf("dimension %v became %v, and %v for a released node", v, r.member.Coordinate.Vec[i], released.Vec[i])
			}
		}
	})
}

func TestHealthIsAnnouncedPromptly(t *testing.T) {
	type health = rotunda.Health
	for _, c := range []struct {
		was, is health
		want    time.Duration
	}{
		{health{NotReady: true}, health{}, 0},
		{health{}, health{Isolated: true}, announceMin},
		{health{}, health{Silent: 1}, announceMin},
		{health{Silent: 1000}, health{Silent: 1001}, countsEvery},
		{health{NoLog: true}, health{NoLog: true}, announceMax},
	} {
		if got := announceInterval(rotunda.Member{Health: c.was}, rotunda.Member{Health: c.is}, time.Hour, false); got != c.want {
			t.Errorf("%+v to %+v: interval %v, want %v", c.was, c.is, got, c.want)
		}
	}
}

// The flags have three bits for the capability. Peers would wait forever for one that does not fit.
func TestStatusHoldsEverySupportedCapability(t *testing.T) {
	for c := rotunda.CapabilityMin; c <= rotunda.CapabilityCurrent; c++ {
		var got rotunda.Member
		coordinate := make([]byte, coordinateLen)
		embedStatus(coordinate, rotunda.Member{Capability: c})
		if extractStatus(coordinate, &got); got.Capability != c {
			t.Errorf("capability %d arrives as %d", c, got.Capability)
		}
	}
}
