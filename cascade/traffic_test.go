package cascade_test

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
)

const (
	udpHeaders = 20 + 8         // IPv4 and UDP
	tcpHeaders = 20 + 32        // IPv4 and TCP with timestamps
	tcpSegment = 1448           // payload of a full segment
	tcpControl = 6              // segments without payload that each end of a short connection receives
	opusFrame  = 80             // 20 ms at 32 kbit/s
	audioMin   = opusFrame + 46 // smallest UDP payload that holds a frame, with QUIC's and the cascade's headers
)

// traffic counts the bytes that nodes send to each other, including IP, UDP and TCP headers.
type traffic struct {
	gossipCrossing int            // gossip between regions
	gossipTo       map[string]int // by the receiver's IP address
	crossing       int            // between regions, on the cascade port
	audio          int            // the part of crossing that is in packets with audio
	cascade        int            // all bytes between cascade ports
}

// meter records the traffic of a world.
type meter struct {
	mu sync.Mutex // guards traffic
	traffic
}

// packet counts a UDP packet. crosses is whether it leaves its region.
func (m *meter) packet(to netip.AddrPort, data []byte, crosses bool) {
	size := len(data) + udpHeaders
	if to.Port() != 7443 {
		m.gossip(to.Addr().String(), size, crosses)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cascade += size
	if crosses {
		m.crossing += size
		if len(data) >= audioMin {
			m.audio += size
		}
	}
}

func (m *meter) gossip(to string, size int, crosses bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gossipTo == nil {
		m.gossipTo = map[string]int{}
	}
	m.gossipTo[to] += size
	if crosses {
		m.gossipCrossing += size
	}
}

// take returns the traffic since the last call.
func (m *meter) take() traffic {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.traffic
	m.traffic = traffic{}
	return t
}

// meteredHost counts the gossip streams that a host opens.
type meteredHost struct {
	*memnet.Host
	w *world
}

func (h meteredHost) Dial(ctx context.Context, address string, opts network.DialOptions) (net.Conn, error) {
	c, err := h.Host.Dial(ctx, address, opts)
	if err != nil {
		return nil, err
	}
	from, to := h.IP().String(), c.RemoteAddr().(*net.TCPAddr).IP.String()
	metered := meteredConn{c, &h.w.meter, from, to, h.w.crosses(from, to)}
	metered.m.gossip(from, tcpControl*tcpHeaders, metered.crosses)
	metered.m.gossip(to, tcpControl*tcpHeaders, metered.crosses)
	return metered, nil
}

// meteredConn counts both directions of a gossip stream at the end that opened it.
type meteredConn struct {
	net.Conn
	m        *meter
	from, to string
	crosses  bool
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.count(c.to, len(b))
	return c.Conn.Write(b)
}

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.count(c.from, n)
	}
	return n, err
}

func (c meteredConn) count(to string, size int) {
	c.m.gossip(to, size+(1+size/tcpSegment)*tcpHeaders, c.crosses)
}

func kbits(bytes int, d time.Duration) float64 { return float64(bytes) * 8 / 1000 / d.Seconds() }

// A link without audio costs at most 3 kbit/s in both directions together.
func TestIdleLinkTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.add("us", 1)
		w.add("eu", 1)
		defer w.close()
		w.settle(10 * time.Second)
		w.listen("eu-1", program, "us-1")
		measure := func(when string) {
			w.meter.take()
			const span = 20 * time.Second
			time.Sleep(span)
			rate := kbits(w.meter.take().cascade, span)
			t.Logf("%s: %.1f kbit/s", when, rate)
			if rate == 0 || rate > 3 {
				t.Errorf("%s: the link carries %.1f kbit/s, want more than 0 and at most 3", when, rate)
			}
		}
		time.Sleep(10 * time.Second)
		measure("before the first frame")
		sp := w.speak("us-1", program)
		time.Sleep(time.Second)
		sp.end()
		time.Sleep(20 * time.Second)
		measure("after the last frame")

		other := rotunda.StreamID{Room: "other", Track: rotunda.Program, Epoch: 1}
		defer w.speak("us-1", other).end()
		h := w.listen("eu-1", other, "us-1")
		time.Sleep(time.Second)
		h.sub.Close()
		time.Sleep(2 * time.Second)
		measure("after the subscription with audio ended")
	})
}

// A link without audio ends within three seconds of its peer's death. If a link with audio fails at the same time, as in
// a partition, it ends almost as soon as that one.
func TestIdleLinkDetectsFailure(t *testing.T) {
	for _, c := range []struct {
		name    string
		crashed []rotunda.NodeID
		within  time.Duration
	}{
		{"alone", []rotunda.NodeID{"ap-1"}, 3 * time.Second},
		{"with a link that carries audio", []rotunda.NodeID{"ap-1", "us-1"}, 800 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				w.add("us", 1)
				w.add("eu", 1)
				w.add("ap", 1)
				defer w.close()
				w.settle(10 * time.Second)
				defer w.speak("us-1", program).end()
				w.listen("eu-1", program, "us-1")
				silent := rotunda.StreamID{Room: "silent", Track: rotunda.Program, Epoch: 1}
				w.listen("eu-1", silent, "ap-1")
				linked := func() bool {
					paths := w.nodes["eu-1"].Trace(silent.Room)[0].Ways
					return len(paths) > 0 && paths[0].Path[0] == "ap-1" && paths[0].RTT > 0
				}
				time.Sleep(10 * time.Second)
				if !linked() {
					t.Fatal("eu-1 has no link to ap-1")
				}
				for _, id := range c.crashed {
					w.crash(id)
				}
				start := time.Now()
				for linked() && time.Since(start) <= c.within {
					time.Sleep(10 * time.Millisecond)
				}
				t.Logf("the idle link ended after %v", time.Since(start))
				if linked() {
					t.Errorf("the idle link is still up after %v", c.within)
				}
			})
		})
	}
}
