package gossip_test

import (
	"bytes"
	"context"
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

// startOn runs a node on a new host until crash is called. A crashed host sends no packets, even on open connections.
func startOn(t *testing.T, world *memnet.Net, ip string, n gossip.Node, seeds ...string) (running *node, crash func()) {
	t.Helper()
	host := world.AddHost(ip, netip.MustParseAddr(ip))
	n.Logger = slog.New(slog.DiscardHandler)
	g, err := gossip.New(gossip.Config{Listen: ip + ":7946", Keys: [][]byte{key}, Label: "mesh", Seeds: seeds, Network: host}, n)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var run sync.WaitGroup
	run.Go(func() {
		if err := g.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	crash = func() {
		host.Crash()
		cancel()
	}
	t.Cleanup(func() {
		crash()
		run.Wait()
	})
	return &node{Gossip: g, host: host}, crash
}

// A node that restarts at another address is alive as soon as its first record arrives, and stays alive when its old
// address is declared dead. A later failure at the new address is detected too.
func TestANodeReturnsAtAnotherAddress(t *testing.T) {
	t.Parallel()
	// The downtimes cover three cases: the node is still listed as alive, as a suspect, or as dead when it returns.
	for downtime := 250 * time.Millisecond; downtime < 10*time.Second; downtime += 750 * time.Millisecond {
		t.Run(downtime.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { returnAtAnotherAddress(t, downtime) })
		})
	}
}

func returnAtAnotherAddress(t *testing.T, downtime time.Duration) {
	world := newWorld(t)
	ca := certtest.NewCA()
	a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
	identity := member(ca, "us", "b")
	_, crash := startOn(t, world, "10.0.0.2", identity, a.Address())
	until(t, "b is alive", a.sees("b", rotunda.Alive))
	crash()
	time.Sleep(downtime)
	b, crash := startOn(t, world, "10.0.0.3", identity, a.Address())
	until(t, "b's new record has arrived", func() bool { return a.Members()[1].Addresses.Gossip == b.Address() })
	until(t, "memberlist has the new address", func() bool {
		state, settled := a.Members()[1].State, a.Settled("b")
		// A probe of the old address may still fail after the change, which makes b a suspect until the next probe.
		if state != rotunda.Alive && !(settled && state == rotunda.Suspect) {
			t.Fatalf("b is %s after its record has arrived", state)
		}
		return settled
	})
	until(t, "b is alive at the new address", a.sees("b", rotunda.Alive))
	crash()
	until(t, "b is dead", a.sees("b", rotunda.Dead))
}

// The outage loses an announcement and a probe of each node. Each then ignores the other's suspicion, which has an old incarnation.
func TestShortOutageKillsNobody(t *testing.T) {
	t.Parallel()
	for begins := 12 * time.Second; begins < 16*time.Second; begins += 250 * time.Millisecond {
		t.Run(begins.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				world, ca := newWorld(t), certtest.NewCA()
				a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
				b, _ := startOn(t, world, "10.0.0.2", member(ca, "us", "b"), a.Address())
				time.Sleep(begins)
				heal := a.host.Cut(b.host)
				time.Sleep(2 * time.Second)
				heal()
				for range 200 {
					if time.Sleep(50 * time.Millisecond); a.sees("b", rotunda.Dead)() || b.sees("a", rotunda.Dead)() {
						t.Fatal("a node is listed as dead")
					}
				}
			})
		})
	}
}

func TestAMissedRenewalIsFetched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, ca := newWorld(t), certtest.NewCA()
		a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
		b, _ := startOn(t, world, "10.0.0.2", member(ca, "us", "b"), a.Address())
		until(t, "b is alive", a.sees("b", rotunda.Alive))
		time.Sleep(5 * time.Minute) // the exchanges of the start are over
		for range 5 {               // memberlist's own exchanges, every 30 s, may help once by chance
			renewed, began := ca.Node("us", "b"), time.Now()
			if err := b.RenewSilently(renewed); err != nil {
				t.Fatal(err)
			}
			until(t, "a has the new certificate", func() bool { return bytes.Equal(a.Certificate("b").Raw, renewed.Certificate[0]) })
			if took := time.Since(began); took > 3*time.Second {
				t.Errorf("a had the new certificate after %v, want at most 3s", took)
			}
		}
	})
}
