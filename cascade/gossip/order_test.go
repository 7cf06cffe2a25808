package gossip_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/network/memnet"
)

func newWorld(t *testing.T) *memnet.Net {
	world := memnet.New(memnet.Config{Delay: func(_, _ netip.Addr) time.Duration { return 40 * time.Millisecond }})
	t.Cleanup(func() {
		world.Close()
		time.Sleep(time.Minute) // memberlist's Shutdown does not wait for its probes
	})
	return world
}

// restart describes how a node restarts after its clock has been set back by two hours.
type restart struct {
	killed, newKey bool
	downtime       time.Duration // memberlist forgets a node after 30 s
}

func TestANodeReturnsWithAnEarlierClock(t *testing.T) {
	t.Parallel()
	for _, r := range []restart{
		{}, {downtime: time.Minute}, {killed: true}, {killed: true, downtime: time.Minute}, {newKey: true}, {killed: true, newKey: true},
	} {
		t.Run(fmt.Sprintf("%+v", r), func(t *testing.T) { synctest.Test(t, r.test) })
	}
}

func (r restart) test(t *testing.T) {
	world, ca := newWorld(t), certtest.NewCA()
	a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
	host, identity := world.AddHost("b", netip.MustParseAddr("10.0.0.2")), member(ca, "us", "b")
	run := func() (*gossip.Gossip, func()) {
		identity.Logger = slog.New(slog.DiscardHandler)
		g, err := gossip.New(gossip.Config{Listen: "10.0.0.2:7946", Keys: [][]byte{key}, Label: "mesh", Seeds: []string{a.Address()}, Network: host}, identity)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = g.Run(ctx) }) // it fails after a crash
		t.Cleanup(running.Wait)
		return g, func() { cancel(); running.Wait() }
	}
	b, stop := run()
	until(t, "b is alive", a.sees("b", rotunda.Alive))
	old, err := b.AnnounceAhead(2 * time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	until(t, "a has the record from the future", func() bool { return time.Until(a.Timestamp("b")) > time.Hour })
	if r.killed {
		host.Crash()
		stop()
		host.Reboot()
	} else {
		stop()
		until(t, "b has left", a.sees("b", rotunda.Left))
	}
	time.Sleep(r.downtime)
	if r.newKey {
		identity = member(ca, "us", "b")
	}
	identity.Self.Version = "v2"
	run()
	began := time.Now()
	until(t, "b is back", func() bool {
		m := a.Members()[1]
		return m.State == rotunda.Alive && m.Version == "v2" && a.Settled("b")
	})
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("b was back after %v, want at most 5s", took)
	}
	if !a.ReceiveRecord("b", old) {
		t.Error("a replayed record of the previous process was not refused")
	}
}

// Only a node's own signature advances its timestamps.
func TestAForeignRecordAdvancesNoTimestamp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, ca := newWorld(t), certtest.NewCA()
		b, _ := startOn(t, world, "10.0.0.1", member(ca, "us", "b"))
		withOtherCertificate := member(ca, "us", "b")
		withOtherCertificate.Certificate = ca.Node("us", "c")
		for i, n := range []gossip.Node{member(certtest.NewCA(), "us", "b"), withOtherCertificate} {
			other, _ := startOn(t, world, fmt.Sprint("10.0.1.", i+1), n)
			raw, err := other.AnnounceAhead(time.Hour)
			if b.ReceiveReturned(raw, other.Gossip); err != nil || time.Until(b.Timestamp("b")) > time.Second {
				t.Errorf("signer %d: the timestamp is %v ahead; error %v", i, time.Until(b.Timestamp("b")), err)
			}
		}
	})
}

func TestPingsCountAfterAClockIsCorrected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, ca := newWorld(t), certtest.NewCA()
		a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
		b, _ := startOn(t, world, "10.0.0.2", member(ca, "us", "b"), a.Address())
		until(t, "b is alive", a.sees("b", rotunda.Alive))
		if err := a.ReceiveAck(b.Gossip, 2*time.Hour); err != nil { // it has a round-trip time of 1 ms
			t.Fatal(err)
		}
		until(t, "later answers raise the round-trip time", func() bool { return a.Members()[1].RoundTrip > 40*time.Millisecond })
		for _, offset := range []time.Duration{-2 * time.Hour, -2*time.Hour + time.Second} {
			if err := a.ReceiveAck(b.Gossip, offset); err != nil {
				t.Fatal(err)
			}
		}
		if rtt := a.Members()[1].RoundTrip; rtt != time.Millisecond {
			t.Errorf("the round-trip time is %v, so the answers of a clock that is behind do not count", rtt)
		}
	})
}
