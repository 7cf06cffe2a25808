package cascade_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth/certtest"
)

// until waits for what comes about by itself.
func (w *world) until(what string, holds func() bool) {
	w.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			w.t.Fatalf("not within a minute: %s", what)
		}
	}
}

// load is how many listeners a node thinks another one has: news that only gossip brings.
func (w *world) load(at, of rotunda.NodeID) uint32 {
	for _, m := range w.nodes[at].Members() {
		if m.ID == of {
			return m.Load.Listeners
		}
	}
	return 0
}

// Two members go over to another gossip key, another authority and other certificates, one step at a time, and take each other for
// alive all along; whose key or authority was thrown away is not believed.
func TestEverythingIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		for _, region := range []rotunda.Region{"eu", "us", "ap"} { // ap-1 is not followed up
			w.add(region, 1)
		}
		defer w.close()
		w.settle(10 * time.Second)
		follow := []rotunda.NodeID{"eu-1", "us-1"}
		was, fresh, is := make([]byte, 32), slices.Repeat([]byte{7}, 32), certtest.NewCA()
		keys := func(keys ...[]byte) func(rotunda.NodeID) {
			return func(id rotunda.NodeID) {
				if err := w.nodes[id].SetGossipKeys(keys); err != nil {
					t.Fatal(err)
				}
			}
		}
		for i, step := range []struct {
			name string
			do   func(id rotunda.NodeID)
		}{
			{"a second key that reads", keys(was, fresh)},
			{"the second key writes", keys(fresh, was)},
			{"the first key goes", keys(fresh)},
			{"both authorities", func(id rotunda.NodeID) { w.follow(id, w.ca, w.ca.RootsWith(is)) }},
			{"certificates of the new one", func(id rotunda.NodeID) { w.follow(id, is, w.ca.RootsWith(is)) }},
			{"the new authority alone", func(id rotunda.NodeID) { w.follow(id, is, is.Roots()) }},
		} {
			news := uint32(10*i + 10)
			for k, id := range follow {
				step.do(id)
				w.nodes[id].SetLoad(rotunda.Load{Listeners: news + uint32(k)})
			}
			w.until(step.name, func() bool { return w.load("us-1", "eu-1") == news && w.load("eu-1", "us-1") == news+1 })
			if w.state("us-1", "eu-1") != rotunda.Alive || w.state("eu-1", "us-1") != rotunda.Alive {
				t.Fatalf("%s: the two are not alive to each other", step.name)
			}
		}
		for name, bad := range map[string][][]byte{"none": nil, "one of five octets": {[]byte("short")}} {
			if err := w.nodes["eu-1"].SetGossipKeys(bad); err == nil {
				t.Errorf("a mesh with keys goes over to %s", name)
			}
		}
		w.nodes["ap-1"].SetLoad(rotunda.Load{Listeners: 99})
		time.Sleep(10 * time.Second)
		if w.load("eu-1", "ap-1") == 99 {
			t.Error("the word of a node that has neither the key nor a certificate of the new authority is believed")
		}
	})
}

// A node that has the gossip's key but no certificate of an authority that is left is no member, whatever it says; with one it is
// again.
func TestWithoutTheAuthorityNoMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		for _, region := range []rotunda.Region{"eu", "us", "ap"} {
			w.add(region, 1)
		}
		defer w.close()
		w.settle(10 * time.Second)
		is := certtest.NewCA()
		both := w.ca.RootsWith(is)
		w.follow("ap-1", w.ca, both) // but for its certificate
		say := func(id rotunda.NodeID, news uint32) { w.nodes[id].SetLoad(rotunda.Load{Listeners: news}) }
		w.follow("eu-1", is, both)
		w.follow("us-1", is, both)
		say("eu-1", 1)
		say("us-1", 2)
		w.until("the two have the word of each other's new certificate", func() bool {
			return w.load("us-1", "eu-1") == 1 && w.load("eu-1", "us-1") == 2
		})
		w.follow("eu-1", is, is.Roots())
		w.follow("us-1", is, is.Roots())
		say("ap-1", 99)
		say("eu-1", 3)
		w.until("ap-1 has heard what came after", func() bool { return w.load("ap-1", "eu-1") == 3 && w.load("us-1", "eu-1") == 3 })
		for _, id := range []rotunda.NodeID{"eu-1", "us-1"} {
			if slices.Contains(ids(w.nodes[id].Members()), "ap-1") {
				t.Errorf("to %s a node whose authority is gone is a member", id)
			}
		}
		w.follow("ap-1", is, is.Roots())
		w.until("with a certificate of the new one it is a member", func() bool {
			return w.load("eu-1", "ap-1") == 99 && w.load("us-1", "ap-1") == 99
		})
	})
}
