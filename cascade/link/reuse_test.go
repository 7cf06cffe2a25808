package link_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/network/memnet"
	"rotunda/internal/peercall"
)

const callTrip = 40 * time.Millisecond

// callRig has a caller and a server that echoes requests, in virtual time.
type callRig struct {
	t       *testing.T
	ca      *certtest.CA
	caller  *node
	server  *link.Endpoint
	id      peerauth.Identity
	address string
	hosts   [2]*memnet.Host // of the caller and the server

	revoked    atomic.Bool // the server has revoked the caller
	served     atomic.Int32
	handshakes atomic.Int32 // packets with a long header that the caller has sent
	packets    atomic.Int32
}

func withCallRig(t *testing.T, test func(*testing.T, *callRig)) {
	synctest.Test(t, func(t *testing.T) {
		g := &callRig{t: t, ca: certtest.NewCA(), id: peerauth.Identity{Region: "eu", ID: "b"}, address: netip.AddrPortFrom(receiverIP, 1).String()}
		network := memnet.New(memnet.Config{
			Delay: func(_, _ netip.Addr) time.Duration { return callTrip / 2 },
			Drop: func(from, _ netip.AddrPort, data []byte) bool {
				g.packets.Add(1)
				if from.Addr() == senderIP && data[0]&0x80 != 0 {
					g.handshakes.Add(1)
				}
				return false
			},
		})
		t.Cleanup(network.Close)
		g.hosts = [2]*memnet.Host{network.AddHost("a", senderIP), network.AddHost("b", receiverIP)}
		g.caller = newNodeOn(t, g.ca, "a", g.listen(0, 1))
		test(t, g)
	})
}

func (g *callRig) listen(host int, port uint16) net.PacketConn {
	conn, err := g.hosts[host].ListenPacket(netip.AddrPortFrom(g.hosts[host].IP(), port).String())
	if err != nil {
		g.t.Fatal(err)
	}
	return conn
}

// serve starts the server. crash stops it without notifying the caller.
func (g *callRig) serve(certificate tls.Certificate) (crash func()) {
	e, err := link.New(link.Config{
		Conn: g.listen(1, 1), Self: g.id, Certificate: certificate, Roots: g.ca.Roots(),
		Revoked: func(rotunda.NodeID) bool { return g.revoked.Load() },
		Serve: func(_ context.Context, _ peerauth.Peer, request []byte) ([]byte, error) {
			g.served.Add(1)
			if string(request) == "fail" {
				return request, errors.New("failed")
			}
			return request, nil
		},
	})
	if err != nil {
		g.t.Fatal(err)
	}
	g.server = e
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(g.t.Context())
	running.Go(func() { _ = e.Run(ctx, nil) })
	synctest.Wait()
	crash = sync.OnceFunc(func() {
		_ = e.Close()
		cancel()
		running.Wait()
	})
	g.t.Cleanup(crash)
	return crash
}

func (g *callRig) call() (time.Duration, error) {
	began := time.Now()
	response, err := g.caller.Call(g.t.Context(), g.address, g.id, []byte("echo"))
	if err == nil && string(response) != "echo" {
		g.t.Errorf("the response is %q, want the request", response)
	}
	return time.Since(began), err
}

func (g *callRig) mustCall() time.Duration {
	g.t.Helper()
	took, err := g.call()
	if err != nil {
		g.t.Fatal(err)
	}
	return took
}

func TestCallsReuseAConnection(t *testing.T) {
	withCallRig(t, func(t *testing.T, g *callRig) {
		g.serve(g.ca.Node("eu", "b"))
		first := g.mustCall()
		g.handshakes.Store(0)
		for range 20 {
			_, err := g.caller.Call(t.Context(), g.address, g.id, []byte("fail"))
			if !errors.Is(err, peercall.ErrNoResult) {
				t.Fatalf("got %v, want the server's error", err)
			}
			time.Sleep(4 * time.Second)
			took := g.mustCall()
			if took > first {
				t.Errorf("a call took %v, and %v with a handshake", took, first)
			}
		}
		if g.handshakes.Load() > 0 {
			t.Errorf("later calls sent %d handshake packets, want none", g.handshakes.Load())
		}
		time.Sleep(6 * time.Second)
		g.packets.Store(0)
		time.Sleep(time.Minute)
		if g.packets.Load() > 0 {
			t.Errorf("idle nodes sent %d packets, want none", g.packets.Load())
		}
		g.mustCall()
		if g.handshakes.Load() == 0 {
			t.Error("an idle connection lasted for a minute")
		}
	})
}

// A bulk transfer that skipped slow start would delay audio.
func TestConnectionIsNotReusedAfterALargeCall(t *testing.T) {
	withCallRig(t, func(t *testing.T, g *callRig) {
		g.serve(g.ca.Node("eu", "b"))
		_, err := g.caller.Call(t.Context(), g.address, g.id, make([]byte, 40<<10))
		g.handshakes.Store(0)
		g.mustCall()
		if err != nil || g.handshakes.Load() == 0 {
			t.Errorf("got %v and %d handshake packets, want a new connection", err, g.handshakes.Load())
		}
	})
}

// A call succeeds and runs once, whether or not the restarted node can reset the old connection.
func TestCallAfterARestart(t *testing.T) {
	for name, delayMax := range map[string]time.Duration{"same key": callTrip, "new key": 2*callTrip + 100*time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			withCallRig(t, func(t *testing.T, g *callRig) {
				certificate := g.ca.Node("eu", "b")
				crash := g.serve(certificate)
				first := g.mustCall()
				crash()
				if name == "new key" {
					certificate = g.ca.Node("eu", "b")
				}
				g.serve(certificate)
				took := g.mustCall()
				if took > first+delayMax+5*time.Millisecond || g.served.Load() != 2 {
					t.Errorf("the call took %v and ran %d times, want once within %v", took, g.served.Load()-1, first+delayMax)
				}
			})
		})
	}
}

func TestDeadPeerIsDetectedAsFastWithAnIdleConnection(t *testing.T) {
	withCallRig(t, func(t *testing.T, g *callRig) {
		crash := g.serve(g.ca.Node("eu", "b"))
		g.mustCall()
		crash()
		reused, err := g.call()
		fresh, _ := g.call()
		if err == nil || errors.Is(err, link.ErrCall) || peercall.Responded(err) || reused > fresh {
			t.Errorf("got %v after %v, want a dial error within %v", err, reused, fresh)
		}
	})
}

func TestReuseEndsWithTrust(t *testing.T) {
	other := func(g *callRig, e *link.Endpoint, id rotunda.NodeID) {
		ca := certtest.NewCA()
		err := e.SetIdentity(ca.Node("eu", id), ca.Roots())
		if err != nil {
			g.t.Fatal(err)
		}
	}
	for name, distrust := range map[string]func(*callRig){
		"the caller is revoked":       func(g *callRig) { g.revoked.Store(true) },
		"the server is revoked":       func(g *callRig) { g.caller.revoked.Store(true) },
		"the caller's CA is replaced": func(g *callRig) { other(g, g.caller.Endpoint, "a") },
		"the server's CA is replaced": func(g *callRig) { other(g, g.server, "b") },
	} {
		t.Run(name, func(t *testing.T) {
			withCallRig(t, func(t *testing.T, g *callRig) {
				g.serve(g.ca.Node("eu", "b"))
				g.mustCall()
				distrust(g)
				_, err := g.call()
				if peercall.Responded(err) || g.served.Load() != 1 {
					t.Errorf("got %v, and the handler ran %d times, want a refusal", err, g.served.Load()-1)
				}
			})
		})
	}
}

// The protocol of 0.9.0 has no status byte, and its server admits few connections that stay open.
func TestCallsWithThePreviousRelease(t *testing.T) {
	release := func(g *callRig, host int, port uint16, id rotunda.NodeID) (*quic.Transport, *tls.Config) {
		transport := &quic.Transport{Conn: g.listen(host, port)}
		g.t.Cleanup(func() { _ = transport.Close() })
		return transport, &tls.Config{Certificates: []tls.Certificate{g.ca.Node("eu", id)}, NextProtos: []string{"rotunda-fetch/1"}, InsecureSkipVerify: true}
	}
	withCallRig(t, func(t *testing.T, g *callRig) {
		g.serve(g.ca.Node("eu", "b"))
		transport, secure := release(g, 0, 2, "old")
		for request, want := range map[string]string{"echo": "echo", "fail": ""} {
			conn, err := transport.Dial(t.Context(), net.UDPAddrFromAddrPort(netip.MustParseAddrPort(g.address)), secure, nil)
			if err != nil {
				t.Fatal(err)
			}
			s, _ := conn.OpenStream()
			s.Write([]byte(request))
			s.Close()
			got, err := io.ReadAll(s)
			if err != nil || string(got) != want {
				t.Errorf("an old caller's %q returned %q, %v, want %q", request, got, err, want)
			}
			conn.CloseWithError(0, "")
		}
	})
	withCallRig(t, func(t *testing.T, g *callRig) {
		transport, secure := release(g, 1, 1, "b")
		listener, err := transport.Listen(secure, nil)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			closed := make(chan time.Time)
			go func() {
				conn, _ := listener.Accept(t.Context())
				s, _ := conn.AcceptStream(t.Context())
				io.Copy(s, s)
				s.Close()
				<-conn.Context().Done()
				closed <- time.Now()
			}()
			g.mustCall()
			returned := time.Now()
			open := (<-closed).Sub(returned)
			if open > callTrip {
				t.Errorf("the connection to an old server stayed open for %v", open)
			}
		}
	})
}
