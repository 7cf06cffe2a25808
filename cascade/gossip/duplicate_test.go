package gossip_test

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
)

func TestFindDuplicate(t *testing.T) {
	t.Parallel()
	ca := certtest.NewCA()
	seed := start(t, member(ca, "eu", "seed"))
	original := start(t, member(ca, "eu", "a"), seed.Address())
	until(t, "a is alive", seed.sees("a", rotunda.Alive))
	find := func(id rotunda.NodeID, seeds ...string) error {
		n := member(ca, "eu", id)
		n.Logger = slog.New(slog.DiscardHandler)
		g, err := gossip.New(gossip.Config{Listen: "127.0.0.1:0", Keys: [][]byte{key}, Label: "mesh", Seeds: seeds}, n)
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		return g.FindDuplicate(t.Context(), func() {})
	}
	for _, via := range []*node{seed, original} {
		until(t, "the original is found through "+via.Address(), func() bool {
			found, ok := errors.AsType[*gossip.DuplicateError](find("a", via.Address()))
			return ok && found.Address == original.Address()
		})
	}
	if err := errors.Join(find("b", seed.Address(), original.Address()), find("a")); err != nil {
		t.Errorf("with an unused ID, or without seeds: %v", err)
	}
	if members := seed.Members(); len(members) != 2 || members[0].Addresses.Gossip != original.Address() || seed.count(t, "malformed")+seed.count(t, "forged") > 0 {
		t.Errorf("the search changed the seed's view: %v", members)
	}
	original.stop()
	if err := find("a", seed.Address()); err != nil {
		t.Errorf("after the original has stopped: %v", err)
	}
}

// The copy advertises the original's address, and both sign their first record at the same time.
func TestFindDuplicateThatStartedInTheSameMillisecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, n := newWorld(t), member(certtest.NewCA(), "eu", "a")
		original, _ := startOn(t, world, "10.0.0.1", n)
		n.Logger = slog.New(slog.DiscardHandler)
		host := world.AddHost("copy", netip.MustParseAddr("10.0.0.2"))
		g, err := gossip.New(gossip.Config{Listen: "10.0.0.2:7946", Advertise: original.Address(), Keys: [][]byte{key}, Label: "mesh", Network: host}, n)
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		if found, ok := errors.AsType[*gossip.DuplicateError](g.FindDuplicate(t.Context(), func() {})); !ok || found.Address != original.Address() {
			t.Errorf("found %v, want the node at %s", found, original.Address())
		}
	})
}

// Nodes that are held answer each other's searches, and join only after they are released.
func TestHoldDelaysOnlyTheAnnouncement(t *testing.T) {
	t.Parallel()
	ca := certtest.NewCA()
	seed := start(t, member(ca, "eu", "seed"))
	create := func(hold chan struct{}, seed string) *gossip.Gossip {
		n := member(ca, "eu", "a")
		n.Logger = slog.New(slog.DiscardHandler)
		g, err := gossip.New(gossip.Config{Listen: "127.0.0.1:0", Keys: [][]byte{key}, Label: "mesh", Seeds: []string{seed}, Hold: hold}, n)
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	hold, done := make(chan struct{}), make(chan error, 1)
	held := create(hold, seed.Address())
	ctx, cancel := context.WithCancel(t.Context())
	go func() { done <- held.Run(ctx) }()
	defer func() { cancel(); <-done }()
	searcher := create(nil, held.Address())
	defer searcher.Close()
	until(t, "the held node answers", func() bool { return searcher.FindDuplicate(ctx, func() {}) != nil })
	start(t, member(ca, "eu", "later"), seed.Address())
	until(t, "a later node has joined", seed.sees("later", rotunda.Alive))
	if members := seed.Members(); len(members) != 2 {
		t.Errorf("the held node has announced itself: %v", members)
	}
	close(hold)
	until(t, "the released node has joined", seed.sees("a", rotunda.Alive))
}
