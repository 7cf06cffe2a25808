package cascade_test

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

// In a mesh that needs several hops, a flood uses few links, waits for no handshake, reaches a node that is cut off from its
// neighbors, and passes nodes that have just crashed.
func TestFloodInALargerMesh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		defer w.close()
		in := map[rotunda.NodeID]*inbox{}
		for i := range 12 {
			cfg := w.config([]rotunda.Region{"us", "eu", "ap"}[i%3], rotunda.NodeID(fmt.Sprint("n", i)))
			cfg.Logger = slog.New(slog.DiscardHandler)
			w.start(cfg)
			in[cfg.Self.ID] = w.inbox(cfg.Self.ID)
		}
		w.settle(time.Minute)
		time.Sleep(50 * time.Second) // links to earlier neighbors close
		origin := w.order[0]
		delete(in, origin)
		send := func(payload string, within time.Duration) {
			if err := w.nodes[origin].Flood(1, []byte(payload)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(within)
			for id, box := range in {
				if n, _ := box.of(payload); n != 1 {
					t.Errorf("%s received %q %d times within %v, want once", id, payload, n, within)
				}
			}
		}
		send("first", 4*far)
		for id, n := range w.nodes {
			if links := len(n.Links()); links > 4 {
				t.Errorf("%s has %d links, want at most 4", id, links)
			}
		}
		last := w.order[7]
		for _, l := range w.nodes[last].Links() {
			w.cutOff(l.Peer, last)
			w.cutOff(last, l.Peer)
		}
		send("during the cut", 10*time.Second)
		delete(in, last)
		for _, l := range w.nodes[origin].Links() {
			w.crash(l.Peer)
			delete(in, l.Peer)
		}
		send("without any neighbor", 5*time.Second)
	})
}

// A node of a small mesh that keeps only one link receives floods through it, whether or not that peer is its neighbor in a ring.
func TestFloodOverTheLastLink(t *testing.T) {
	for shift := range 6 {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 5)
			defer w.close()
			for i := range 6 {
				w.start(w.config("us", rotunda.NodeID(fmt.Sprint("n", i))))
			}
			w.settle(time.Minute)
			last, relay := w.order[shift], w.order[(shift+1)%6]
			origin, in := w.order[(shift+2)%6], w.inbox(last)
			if err := w.nodes[last].Flood(1, []byte("opens the links")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			for _, id := range w.order {
				if id != last && id != relay {
					w.cutOff(id, last)
					w.cutOff(last, id)
				}
			}
			if err := w.nodes[origin].Flood(1, []byte("mute")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
			if n, _ := in.of("mute"); n != 1 {
				t.Errorf("%s received the message %d times through %s, want once", last, n, relay)
			}
		})
	}
}
