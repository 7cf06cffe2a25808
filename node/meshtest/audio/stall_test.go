package audio_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/watchdog"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// A trap blocks the first goroutine that passes it after it was armed.
type trap struct {
	armed           atomic.Bool
	caught, release chan struct{}
}

func newTrap() *trap { return &trap{caught: make(chan struct{}), release: make(chan struct{})} }

func (p *trap) pass() {
	if p.armed.Swap(false) {
		p.caught <- struct{}{}
		<-p.release
	}
}

// wantStall blocks a goroutine with all of its locks, and checks that the node's probes name the loop. It runs the
// watchdog's checks itself, because virtual time stops while a goroutine waits for a mutex.
func (p *trap) wantStall(t *testing.T, n *meshtest.Node, loop string) {
	t.Helper()
	p.armed.Store(true)
	<-p.caught
	for range watchdog.Checks {
		n.Parts().Watchdog.Check()
	}
	wantProbes(t, n, http.StatusServiceUnavailable, loop)
	p.release <- struct{}{}
	time.Sleep(2 * watchdog.CheckEvery)
	wantProbes(t, n, http.StatusOK, "true")
}

func wantProbes(t *testing.T, n *meshtest.Node, status int, text string) {
	t.Helper()
	for _, path := range []string{"/healthz", "/readyz"} {
		w := httptest.NewRecorder()
		n.Parts().Monitoring().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if w.Code != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s of %s = %d %s, want %d and %q", path, n.ID, w.Code, w.Body, status, text)
		}
	}
}

// trappedNetwork makes the RTP packets that leave one address pass a trap.
type trappedNetwork struct {
	network.Network
	address string
	trap    *trap
}

func (n trappedNetwork) ListenPacket(address string) (net.PacketConn, error) {
	c, err := n.Network.ListenPacket(address)
	if err != nil || address != n.address {
		return c, err
	}
	return trappedConn{c, n.trap}, nil
}

type trappedConn struct {
	net.PacketConn
	trap *trap
}

func (c trappedConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if b[0]>>6 == 2 {
		c.trap.pass()
	}
	return c.PacketConn.WriteTo(b, to)
}

func TestStalledMediaPathFailsHealth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sends := map[rotunda.NodeID]*trap{}
		m := meshtest.StartNodesWith(t, 2, func(c *config.Config, o *node.Options) {
			sends[c.ID] = newTrap()
			o.Env.Network = trappedNetwork{o.Env.Network, c.Media.Listen, sends[c.ID]}
		})
		home, other := m.Nth(0), m.Nth(1)
		ada := m.Nth(0).Guest("Ada")
		id := ada.CreateTitledRoom("Stalled")
		state, err := home.Parts().Control.Get(t.Context(), rotunda.RoomID(id))
		noError(t, err)
		stallProgram := func(n *meshtest.Node, loop string) {
			t.Helper()
			p := newTrap()
			sub, err := n.Parts().Mesh.Subscribe(rotunda.StreamID{Room: state.ID, Track: rotunda.Program, Epoch: state.Epoch}, state.Home,
				func(*rotunda.Frame) { p.pass() })
			noError(t, err)
			defer sub.Close()
			p.wantStall(t, n, loop)
		}
		stallProgram(home, "room clock") // the clock makes the frames of a silent room

		stop := ada.SayTone(id, 440)
		ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		bob := m.Nth(1).Guest("Bob").ReceiveHere(id, 1)
		m.Await("Bob hears Ada", func() bool { return bob.HasTone(440) })
		stallProgram(home, "socket reader")
		stallProgram(other, "link reader")
		sends[other.ID].wantStall(t, other, "fan-out")

		stop()
		ada.Do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
		for range 2 * watchdog.Checks {
			time.Sleep(watchdog.CheckEvery)
			wantProbes(t, home, http.StatusOK, "true")
			wantProbes(t, other, http.StatusOK, "true")
		}
	})
}
