//go:build !race

package cascade_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
)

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

func TestLostAnnouncementIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.add("eu", 1)
		w.add("us", 1)
		defer w.close()
		w.settle(time.Minute)
		time.Sleep(2 * gossipSpan)
		for i := range uint32(5) { // a periodic exchange of state can hide one failure
			load := rotunda.Load{Speakers: 1 + i}
			w.lose(1)
			w.nodes[w.order[0]].SetLoad(load)
			time.Sleep(2 * time.Second)
			w.lose(0)
			if time.Sleep(2 * time.Second); w.seeLoad(w.order[0], load) < 2 {
				t.Errorf("load %+v has not arrived 2 s after the outage", load)
			}
			time.Sleep(3 * time.Second)
		}
	})
}
