package meshtest

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network"
	"rotunda/internal/replay"
)

// prices are the processor times that a node's work takes, on a machine with one core. They have an effect only with tools/replay.
type prices struct {
	wake      time.Duration // of any goroutine
	handshake time.Duration // for either end
	kilobyte  time.Duration // of a state exchange that the node answers
}

var (
	ordinary = prices{handshake: time.Millisecond, kilobyte: 20 * time.Microsecond}
	// starved is a node that shares its core with about a hundred others.
	starved = prices{wake: 200 * time.Microsecond, handshake: 150 * time.Millisecond, kilobyte: 2 * time.Millisecond}
)

// Many edges start together, and later their only core node restarts. It cannot serve them all within any attempt's first timeout.
func TestEdgesOverloadTheirCore(t *testing.T) {
	t.Parallel()
	onMachine(t, func(t *testing.T) {
		w := startWide(t, shape{size: 41, cores: 1, regions: 6}, starved)
		if w.awaitHealthy("all edges start at once") {
			w.coresRestart()
		}
	})
}

// New edges keep stalling, as they do when many start on one machine. The listeners at the other nodes do not depend on them.
func TestStallingEdgesJoinALiveRoom(t *testing.T) {
	t.Parallel()
	onMachine(t, func(t *testing.T) {
		w := startWide(t, shape{size: 4, cores: 3, regions: 3}, ordinary)
		w.awaitHealthy("the first nodes start")
		time.Sleep(40 * time.Second) // until the home, an edge, has settled
		w.openRoom()
		joining := w.addEdges(15)
		for range 2 {
			time.Sleep(12 * time.Second)
			for _, n := range joining {
				n.hardware.PausedUntil = time.Now().Add(time.Second).UnixNano()
			}
		}
		time.Sleep(3 * time.Second)
		for n, c := range w.audience.listeners {
			missed, _ := c.missed()
			if c.mu.Lock(); missed > 0 || c.longest > 100*time.Millisecond {
				t.Errorf("the listener at %s has missed %d frames, and waited %v for one", n.ID, missed, c.longest)
			}
			c.mu.Unlock()
		}
	})
}

// onMachine runs a test in a bubble, where it may wait for a mutex that a busy node holds.
func onMachine(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) { replay.On(&replay.Machine{}, func() { test(t) }) })
}

// pricedNetwork charges a machine for the work that its traffic shows.
type pricedNetwork struct {
	network.Network
	prices
	on *replay.Machine
}

func (n pricedNetwork) charge(price time.Duration) {
	n.on.PausedUntil = max(n.on.PausedUntil, time.Now().UnixNano()) + int64(price)
}

func (n pricedNetwork) ListenPacket(address string) (net.PacketConn, error) {
	c, err := n.Network.ListenPacket(address)
	if err != nil || !strings.HasSuffix(address, ":7443") {
		return c, err
	}
	return pricedPackets{c, n, map[string]bool{}}, nil
}

func (n pricedNetwork) Listen(address string) (net.Listener, error) {
	l, err := n.Network.Listen(address)
	if err != nil || !strings.HasSuffix(address, ":7946") {
		return l, err
	}
	return pricedListener{l, n}, nil
}

type pricedPackets struct {
	net.PacketConn
	network pricedNetwork
	paid    map[string]bool // by source connection ID
}

// WriteTo charges for a connection's first full datagram with a long header (RFC 9000 §17.2), which has its key share. A refusal is shorter.
func (c pricedPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if len(b) >= 1200 && b[0]&0xc0 == 0xc0 {
		if id := string(b[7+int(b[5]):][:8]); !c.paid[id] {
			c.paid[id] = true
			c.network.charge(c.network.handshake)
		}
	}
	return c.PacketConn.WriteTo(b, to)
}

type pricedListener struct {
	net.Listener
	network pricedNetwork
}

func (l pricedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return pricedStream{c, l.network}, err
}

type pricedStream struct {
	net.Conn
	network pricedNetwork
}

func (c pricedStream) Write(b []byte) (int, error) {
	c.network.charge(time.Duration(len(b)) * c.network.kilobyte / 1000)
	return c.Conn.Write(b)
}
