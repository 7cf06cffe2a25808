package link_test

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/cascade/wire"
	"rotunda/internal/network/memnet"
)

// dualStackEnds starts the endpoints a and b, both with revoked as their Config.Revoked. It returns a's host, a, and the links that b accepts.
func dualStackEnds(t *testing.T, delay time.Duration, revoked func(rotunda.NodeID) bool) (*memnet.Host, *link.Endpoint, chan *link.Link) {
	world, ca := memnet.New(memnet.Config{Delay: func(_, _ netip.Addr) time.Duration { return delay }}), certtest.NewCA()
	end := func(id rotunda.NodeID, n string) (*memnet.Host, *link.Endpoint) {
		h := world.AddHost(string(id), netip.MustParseAddr("192.0.2."+n))
		h.SetAddress(netip.MustParseAddr("2001:db8::" + n))
		conn, err := h.ListenPacket(":1")
		if err != nil {
			t.Fatal(err)
		}
		e, err := link.New(link.Config{
			Conn: conn, Self: peerauth.Identity{Region: "eu", ID: id}, Certificate: ca.Node("eu", id), Roots: ca.Roots(), Network: h, Revoked: revoked,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { e.Close() })
		return h, e
	}
	host, a := end("a", "1")
	_, b := end("b", "2")
	accepted := make(chan *link.Link, 4)
	go b.Run(t.Context(), func(l *link.Link) { accepted <- l })
	return host, a, accepted
}

// dualStackPair starts two endpoints. It returns the dialing host, a function that dials, and the links that the other end accepts.
func dualStackPair(t *testing.T, delay time.Duration) (*memnet.Host, func() *link.Link, chan *link.Link) {
	host, a, accepted := dualStackEnds(t, delay, nil)
	return host, func() *link.Link {
		l, err := a.Dial(t.Context(), "b:1", peerauth.Identity{Region: "eu", ID: "b"})
		if err != nil {
			t.Fatal(err)
		}
		return l
	}, accepted
}

func TestDialFallsBackToTheOtherFamily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, dial, _ := dualStackPair(t, 10*time.Millisecond)
		for _, blocked := range []memnet.Family{memnet.IPv4, memnet.IPv6} {
			restore := host.Block(blocked, nil)
			for _, within := range []time.Duration{350 * time.Millisecond, 100 * time.Millisecond} { // the second call remembers the address
				began := time.Now()
				if dial(); time.Since(began) > within {
					t.Errorf("without IPv%d, Dial took %v, want at most %v", blocked, time.Since(began), within)
				}
			}
			restore()
		}
	})
}

func TestOverlappingAttemptsMakeOneLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dial, accepted := dualStackPair(t, 200*time.Millisecond)
		dial()
		if time.Sleep(3 * time.Second); len(accepted) != 1 {
			t.Errorf("the peer accepted %d links", len(accepted))
		}
	})
}

// A peer replaces its link with each one that it accepts, so it must not accept a dial that has failed at the other end.
func TestPeerDoesNotAcceptACancelledDial(t *testing.T) {
	for range 20 { // the order of goroutines varies
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, a, accepted := dualStackEnds(t, 10*time.Millisecond, func(rotunda.NodeID) bool {
				cancel() // a checks b's certificate just before it completes the handshake
				return false
			})
			_, err := a.Dial(ctx, "b:1", peerauth.Identity{Region: "eu", ID: "b"})
			if ctx.Err() == nil {
				t.Fatalf("the dial ended with %v before it was cancelled", err)
			}
			if time.Sleep(time.Second); (err == nil) != (len(accepted) == 1) {
				t.Errorf("Dial returned %v, and the peer accepted %d links", err, len(accepted))
			}
			if a.TakeMistrust() {
				t.Error("the cancelled dial counts as a refused certificate")
			}
		})
	}
}

func TestLinkThatPassesOnlyHeartbeatsEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, dial, accepted := dualStackPair(t, 10*time.Millisecond)
		l, ended := dial(), make(chan error, 1)
		go func() { ended <- l.Run(t.Context(), &tally{}) }()
		go (<-accepted).Run(t.Context(), &tally{})
		time.Sleep(time.Second)
		large := wire.Part{Alias: 1, Payload: make([]byte, wire.NoteMax)}
		l.Control(large)
		if time.Sleep(time.Minute); len(ended) > 0 {
			t.Fatalf("a working link ended: %v", <-ended)
		}
		host.Uplink().SetLimits(memnet.Limits{MTU: 1000})
		l.Control(large)
		select {
		case err := <-ended:
			if !errors.Is(err, link.ErrOverflow) {
				t.Errorf("the link ended with %v", err)
			}
		case <-time.After(7 * time.Second):
			t.Error("the link is still up")
		}
	})
}
