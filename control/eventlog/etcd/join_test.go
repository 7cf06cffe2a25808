package etcd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// Two nodes with standalone logs form a cluster. Rooms are never dropped silently: a node whose log has rooms refuses
// to start and explains what to do. A log without rooms is set aside.
func TestStandaloneLogsFormCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several members")
	}
	t.Parallel() // the test mostly waits
	c := newCluster(t, 2)
	one, two := c.configs[0], c.configs[1]
	for _, cfg := range []Config{one, two} {
		alone := open(t, Config{Name: cfg.Name, DataDir: cfg.DataDir})
		eventlogtest.MustAppend(t, alone, "own-of-"+eventlogtest.Room(), eventlog.Position{}, "a")
		if err := alone.Close(); err != nil {
			t.Fatal(err)
		}
	}
	first := open(t, one)
	at := appendUntilKept(t, first, "r", eventlog.Position{}, "a")
	far := two // a configuration in which the peer responds slowly
	far.Peers = map[string]string{one.Name: "https://" + slowProxy(t, one.ListenPeer), two.Name: two.Peers[two.Name]}
	l, err := Open(t.Context(), far)
	if err == nil {
		l.Close()
	}
	if !errors.Is(err, ErrOtherLog) || !strings.Contains(err.Error(), "stop node-0") || !strings.Contains(err.Error(), "empty "+two.DataDir) {
		t.Errorf("Open with a different log: got %v, want ErrOtherLog with instructions", err)
	}
	if err := os.RemoveAll(two.DataDir); err != nil { // as the error advises
		t.Fatal(err)
	}
	alone := open(t, Config{Name: two.Name, DataDir: two.DataDir}) // this log has no rooms
	if err := alone.Close(); err != nil {
		t.Fatal(err)
	}
	two.Join = true // a real node learns through gossip that the log exists
	second := open(t, two)
	at = appendUntilKept(t, second, "r", at, "b")
	eventlogtest.WantRead(t, first, "r", at)

	// The node is removed and later returns with its old data directory.
	waitForVoters(t, first, 2)
	eventually(t, "the second node is removed", func() error { return first.RemoveMember(t.Context(), two.Name) })
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}
	at = appendUntilKept(t, first, "r", at, "c")
	again := open(t, two)
	appendUntilKept(t, again, "r", at, "d")
}

// slowProxy returns the address of a proxy to address that delays each connection by more than peerProbeTimeout.
func slowProxy(t *testing.T, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			time.AfterFunc(2*peerProbeTimeout, func() {
				defer from.Close()
				if to, err := net.Dial("tcp", address); err == nil {
					go func() { _, _ = io.Copy(to, from); to.Close() }() // either end may close first
					_, _ = io.Copy(from, to)
				}
			})
		}
	}()
	return l.Addr().String()
}

// A node refuses to start if other members were dropped from its peer list but not removed from the cluster, because it
// would wait for them forever.
func TestPeerListShrinksBeforeRemoval(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several members")
	}
	t.Parallel() // the test mostly waits
	c := newCluster(t, 3)
	for _, l := range c.open(t) {
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	l, err := Open(t.Context(), Config{Name: "node-0", DataDir: c.configs[0].DataDir})
	if err == nil {
		l.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "node-1 and node-2 share the log") {
		t.Errorf("Open: got %v, want an error that names the other members", err)
	}
}

// A member is removed while it is down, and restarts with its old data before any other member responds. It learns of
// its removal only once etcd is running, during or after Open. In both cases it rejoins.
func TestARemovedMemberStartsFirst(t *testing.T) {
	t.Parallel()
	for name, opensFirst := range map[string]bool{"while it opens": false, "after it has opened": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			logs := c.open(t)
			at := appendUntilKept(t, logs[2], "r", eventlog.Position{}, "a")
			err := logs[2].Close()
			eventually(t, "the member is removed", func() error { return logs[0].RemoveMember(t.Context(), "node-2") })
			if err := errors.Join(err, logs[0].Close(), logs[1].Close()); err != nil {
				t.Fatal(err)
			}

			var removed *Log
			var opening sync.WaitGroup
			opening.Go(func() { removed, err = Open(t.Context(), c.configs[2]) })
			eventually(t, "the removed member's etcd is running", func() error {
				if !c.configs[0].othersServe(peerProbeTimeout) {
					return errors.New("no response")
				}
				return nil
			})
			if opensFirst {
				opening.Wait()
			}
			c.configs = c.configs[:2]
			first := c.open(t)[0]
			if opening.Wait(); err != nil {
				t.Fatalf("open: %v", err)
			}
			defer removed.Close()
			waitForVoters(t, first, 3)
			appendUntilKept(t, removed, "r", at, "b")
		})
	}
}

// A node joins while the others have no leader, so Open returns before the node has replicated anything. The node
// becomes a voting member once it has caught up.
func TestSlowJoinerIsPromoted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	joiner := c.configs[2]
	joiner.Join = true
	c.configs = c.configs[:2]
	two := maps.Clone(joiner.Peers)
	delete(two, joiner.Name)
	c.configs[0].Peers, c.configs[1].Peers = two, two
	logs := c.open(t)
	eventually(t, "the cluster accepts a new member", func() error { return logs[0].AddMember(t.Context(), joiner.Peers[joiner.Name]) })
	if err := logs[1].Close(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the leader steps down", func() error {
		if logs[0].server().Server.Leader() != 0 {
			return errors.New("there is a leader")
		}
		return nil
	})

	open(t, joiner)
	open(t, c.configs[1])
	waitForVoters(t, logs[0], 3)
}

// waitForVoters waits until the cluster has n members and no learner.
func waitForVoters(t *testing.T, l *Log, n int) {
	t.Helper()
	eventually(t, "all members are voters", func() error {
		members, err := l.Members(t.Context())
		if err != nil || len(members) != n || slices.ContainsFunc(members, func(m Member) bool { return m.Learner }) {
			return fmt.Errorf("members %+v, %v", members, err)
		}
		return nil
	})
}
