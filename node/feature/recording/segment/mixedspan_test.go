package segment

import (
	"encoding/hex"
	"fmt"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
)

// The frames and the end of a mixed span survive a round trip. Truncated or malformed spans are rejected.
func TestMixedSpanRoundTrip(t *testing.T) {
	f := rotunda.Frame{Level: 20, Payload: []byte{0xf8, 1}, Sources: rotunda.SourcesOf(7, 0x01020304)}
	packets := []Packet{*PackFrame(960, &f), *PackFrame(1920, &rotunda.Frame{Payload: []byte{0xf8}}), *PackEnd(2880)}
	if got := hex.EncodeToString(packets[0].Payload); got != "020000000701020304f801" {
		t.Errorf("the first frame is encoded as %s, which is incompatible with stored premixes", got)
	}
	got := ""
	collect := func(at Ticks, f *rotunda.Frame) error {
		got += fmt.Sprintf("%d %d %d %x %d;", at, f.Timestamp, f.Level, f.Payload, f.Sources.Len())
		return nil
	}
	if until, ok, err := UnpackSpan(960, packets, collect); until != 2880 || !ok || err != nil || got != "960 960 20 f801 2;1920 1920 0 f8 0;" {
		t.Errorf("UnpackSpan gave the frames %q and returned %d, %v, %v; want the packed frames and 2880, true, nil", got, until, ok, err)
	}
	for _, broken := range [][]Packet{nil, packets[:2], {{Origin: 960, Payload: []byte{9, 1}}, packets[2]}, {{Origin: 960}, packets[2]}, {packets[0], *PackEnd(1 << 62)}, {{Origin: -1 << 62, Payload: []byte{0, 1}}, packets[2]}} {
		got = ""
		if _, ok, _ := UnpackSpan(960, broken, collect); ok || got != "" {
			t.Errorf("%v was accepted as a mixed span", broken)
		}
	}
}

// A position survives the round trip through microseconds, which file names use.
func TestTicks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if at := Ticks(rapid.Int64Range(0, 1<<51).Draw(t, "at")); TicksOf(at.Micros()) != at {
			t.Fatalf("round trip of %d = %d", at, TicksOf(at.Micros()))
		}
	})
	if first, last := TicksOf(math.MinInt64), TicksOf(math.MaxInt64); first != 0 || last.Add(time.Hour).Micros() <= last.Micros() || last.Micros() < time.Now().UnixMicro() {
		t.Errorf("extreme times are clamped to %d and %d", first, last)
	}
}
