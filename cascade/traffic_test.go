package cascade_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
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

var sixRegions = []rotunda.Region{"us-east", "us-west", "eu-central", "sa-east", "ap-south", "ap-northeast"}

// addIdleNodes starts count nodes in each of six regions, with names and addresses of a realistic length. Like real
// nodes, they report their CPU load every second, here between 0.5 and 3 %. The reports end when stop is called.
func (w *world) addIdleNodes(count int) (stop func()) {
	for _, region := range sixRegions {
		for i := range count {
			cfg := w.config(region, rotunda.NodeID(fmt.Sprintf("%s-%d", region, i+1)))
			cfg.Self.Version, cfg.Self.Addresses.HTTP = "v1.10.0", fmt.Sprintf("https://%s.example.org", cfg.Self.ID)
			cfg.Logger = slog.New(slog.DiscardHandler)
			w.start(cfg)
		}
	}
	done := make(chan struct{})
	go func() {
		rng := rand.New(rand.NewPCG(1, 2))
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
			for _, id := range w.order {
				w.nodes[id].SetLoad(rotunda.Load{Utilization: .005 + .025*rng.Float32()})
			}
		}
	}()
	return func() { done <- struct{}{} }
}

// gossipSpan is the interval at which idle nodes announce themselves.
const gossipSpan = time.Minute

// steadyGossip waits until the nodes have stopped announcing themselves frequently, and returns the traffic of gossipSpan.
func (w *world) steadyGossip() traffic {
	time.Sleep(70 * time.Second)
	w.meter.take()
	time.Sleep(gossipSpan)
	return w.meter.take()
}

func kbits(bytes int, d time.Duration) float64 { return float64(bytes) * 8 / 1000 / d.Seconds() }

// In an idle mesh of 24 nodes, a node receives at most 3 kB/s of gossip. A node that becomes busy is still known to be
// busy within seconds.
func TestIdleGossipTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		stopLoad := w.addIdleNodes(4)
		defer w.close()
		w.settle(time.Minute)
		var mean, most float64
		for _, n := range w.steadyGossip().gossipTo {
			rate := float64(n) / 1000 / gossipSpan.Seconds()
			mean, most = mean+rate/float64(len(w.order)), max(most, rate)
		}
		t.Logf("gossip into a node: mean %.2f kB/s, maximum %.2f kB/s", mean, most)
		if most > 3 || mean < .3 {
			t.Errorf("gossip into a node: mean %.2f kB/s, maximum %.2f kB/s; want 0.3 to 3 kB/s", mean, most)
		}

		stopLoad()
		time.Sleep(2 * time.Second)
		for _, load := range []rotunda.Load{{Utilization: .6, Listeners: 5000}, {Utilization: .9, Listeners: 5000}, {Utilization: .9, Listeners: 5000, Speakers: 1}} {
			start := time.Now()
			w.nodes[w.order[0]].SetLoad(load)
			// Gossip occasionally misses a node. The next announcement or state exchange repairs that.
			for w.seeLoad(w.order[0], load) < len(w.order)-3 {
				if time.Sleep(100 * time.Millisecond); time.Since(start) > 5*time.Second {
					t.Fatalf("load %+v reached only %d nodes in 5 s", load, w.seeLoad(w.order[0], load))
				}
			}
			t.Logf("load %+v spread in %v", load, time.Since(start))
		}
	})
}

// seeLoad returns the number of nodes that list the node id with the given load.
func (w *world) seeLoad(id rotunda.NodeID, load rotunda.Load) (nodes int) {
	for _, n := range w.nodes {
		for _, m := range n.Members() {
			if d := m.Load.Utilization - load.Utilization; m.ID == id && max(d, -d) < .001 && m.Load.Listeners == load.Listeners && m.Load.Speakers == load.Speakers {
				nodes++
			}
		}
	}
	return nodes
}

// A room has one speaker, and one listener in each of five other regions. The nodes subscribe to the same streams as in
// package rooms. All traffic between regions, including gossip, is at most 1.5 times that of the packets with audio.
// Both sides of the ratio include IP, UDP and QUIC headers.
func TestTrafficBetweenRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.payload, w.far = opusFrame, 42*time.Millisecond // the length of a detour is not at a boundary of plan's steps
		stopLoad := w.addIdleNodes(2)
		defer w.close()
		defer stopLoad()
		w.settle(time.Minute)
		gossip := kbits(w.steadyGossip().gossipCrossing, gossipSpan) // too bursty to measure in the span below
		stopRoom := w.openRoom(cascade.Hitless)
		defer stopRoom()
		time.Sleep(13 * time.Second) // streams that took a detour while the links came up have returned
		w.meter.take()
		const span = 10 * time.Second
		time.Sleep(span)
		got := w.meter.take()
		all, audio := kbits(got.crossing, span)+gossip, kbits(got.audio, span)
		t.Logf("%.0f kbit/s between regions, of which %.0f are gossip and %.0f are packets with audio (%d copies): ratio %.2f",
			all, gossip, audio, w.crossingCopies(), all/audio)
		if all > 1.5*audio {
			t.Errorf("traffic between regions is %.2f times the audio, want at most 1.5", all/audio)
		}
		// Each of five regions receives two copies of the program. The speaker's stream reaches the standby directly and
		// through a third region. A copy is 63 kbit/s, and a path that is being replaced briefly adds one.
		if copies := audio / 63; copies < 12 || copies > 15 {
			t.Errorf("%.1f copies of the audio cross between regions, want 13", copies)
		}
	})
}

// openRoom starts the streams of a room whose home and speaker are in the first of sixRegions. Each other region has a
// node with a listener, and the first of these is the standby.
func (w *world) openRoom(options ...cascade.Option) (stop func()) {
	var (
		home, standby = rotunda.NodeID(sixRegions[0] + "-1"), rotunda.NodeID(sixRegions[1] + "-1")
		mic           = rotunda.StreamID{Room: program.Room, Track: rotunda.Mic("ada"), Epoch: 1}
		next          = rotunda.StreamID{Room: program.Room, Track: rotunda.Program, Epoch: 2}
		presence      = rotunda.StreamID{Room: program.Room, Track: rotunda.Program}
	)
	voice := w.speak(home, mic)
	time.Sleep(5 * time.Millisecond) // so that the two streams do not share packets
	mix := w.speak(home, program)
	w.listen(standby, mic, home, options...)
	for _, region := range sixRegions[1:] {
		id := rotunda.NodeID(region + "-1")
		w.listen(id, program, home, options...)
		w.listen(id, next, standby, options...)
		w.listen(id, presence, home)
	}
	if err := w.nodes[home].Flood(4, []byte("listener counts")); err != nil { // opens a link to every node
		w.t.Fatal(err)
	}
	return func() { voice.end(); mix.end() }
}

// crossingCopies returns the number of subscriptions that carry frames from one region to another.
func (w *world) crossingCopies() (copies int) {
	for _, n := range w.nodes {
		for _, stream := range n.Trace(program.Room) {
			for _, path := range stream.Ways {
				if path.Frames > 0 && w.crosses(n.ip, w.nodes[path.Path[0]].ip) {
					copies++
				}
			}
		}
	}
	return copies
}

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
