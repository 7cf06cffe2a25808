package flood_test

import (
	"encoding/binary"
	"reflect"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/flood"
	"rotunda/cascade/wire"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func numbered(n int) wire.Flood {
	return wire.Flood{Kind: 1, Payload: binary.BigEndian.AppendUint32(nil, uint32(n))}
}

// offered returns the messages that c sends to a peer.
func offered(c *flood.Core, peer rotunda.NodeID, ownOnly bool) (all []wire.Flood) {
	c.Offer(peer, ownOnly, func(m wire.Flood) bool { all = append(all, m); return true })
	return all
}

func TestNewOnce(t *testing.T) {
	c := flood.New()
	if !c.Start(start, numbered(1)) || c.Start(start, numbered(1)) {
		t.Error("want Start to accept a message exactly once")
	}
	for i, step := range []struct {
		peer    rotunda.NodeID
		message int
		want    flood.Drop
	}{{"a", 1, flood.DropDuplicate}, {"a", 2, ""}, {"b", 2, flood.DropDuplicate}} {
		if got := c.Arrive(start, 1, step.peer, numbered(step.message)); got != step.want {
			t.Errorf("step %d: Arrive = %q, want %q", i, got, step.want)
		}
	}
}

func TestOffersWhatAPeerLacks(t *testing.T) {
	c := flood.New()
	c.Start(start, numbered(1))
	last := numbered(2)
	last.Hops = rotunda.HopsMax
	c.Arrive(start, 1, "a", last)
	c.Offer("b", false, func(wire.Flood) bool { return false }) // b has no link yet
	check := func(peer rotunda.NodeID, ownOnly bool, want ...wire.Flood) {
		t.Helper()
		if got := offered(c, peer, ownOnly); !reflect.DeepEqual(got, want) {
			t.Errorf("sent %v to %s, want %v", got, peer, want)
		}
	}
	check("a", false, numbered(1))
	check("b", true, numbered(1))
	check("b", false, numbered(2))
	check("b", false)
	c.Reset("b")
	check("b", false, numbered(1), numbered(2))
}

// One neighbour that sends too much loses its own messages; another one's pass.
func TestRate(t *testing.T) {
	c := flood.New()
	news, dropped := 0, 0
	for i := range 10 * flood.Burst {
		switch d := c.Arrive(start, 1, "a", numbered(i)); d {
		case "":
			news++
		case flood.DropRate:
			dropped++
		}
	}
	if news != flood.Burst || dropped != 9*flood.Burst {
		t.Errorf("%d news and %d dropped, want %d and %d", news, dropped, flood.Burst, 9*flood.Burst)
	}
	if d := c.Arrive(start, 2, "a", numbered(1_000_000)); d != "" {
		t.Errorf("another neighbour's message: %q", d)
	}
	if d := c.Arrive(start.Add(time.Second), 1, "a", numbered(1_000_001)); d != "" {
		t.Errorf("a second later: %q", d)
	}
	c.Gone(1)
	own := 0
	for i := range 10 * flood.OwnBurst {
		if c.Start(start, numbered(2_000_000+i)) {
			own++
		}
	}
	if own != flood.OwnBurst {
		t.Errorf("%d messages of my own at once, want %d", own, flood.OwnBurst)
	}
}

// An hour of the highest rate leaves no more behind than a minute; a newcomer is told of the last minute.
func TestBounded(t *testing.T) {
	c := flood.New()
	now := start
	for i := range 3600 * 10 {
		now = now.Add(100 * time.Millisecond)
		m := numbered(i)
		m.Payload = append(m.Payload, make([]byte, 8<<10)...)
		if d := c.Arrive(now, 1, "a", m); d != "" {
			t.Fatalf("message %d: %q", i, d)
		}
	}
	recent, octets := offered(c, "b", false), 0
	for _, m := range recent {
		octets += len(m.Payload)
	}
	if len(recent) == 0 || len(recent) > flood.RecentMax || octets > flood.RecentBytes {
		t.Errorf("%d messages of %d octets are kept", len(recent), octets)
	}
	if c.Active(now.Add(flood.RecentFor + time.Second)) {
		t.Error("messages are kept after their time")
	}
}
