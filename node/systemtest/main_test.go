// Package systemtest_test tests whole nodes with real etcd, sockets and time. Run it alone on the machine.
package systemtest_test

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"rotunda"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/meshtest"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startRealNodes is like meshtest.StartNodesWith, but uses real time, loopback sockets and etcd, which the first node embeds.
func startRealNodes(t *testing.T, n int, edit func(*config.Config, *node.Options), features ...feature.Definition) *meshtest.Mesh {
	t.Helper()
	const host, anyPort = "127.0.0.1", "127.0.0.1:0"
	type addresses struct{ web, cascade, gossip string }
	machines, log := map[rotunda.Region]addresses{}, freeAddress(t)
	for _, region := range meshtest.Regions[:n] {
		machines[region] = addresses{freeAddress(t), freeAddress(t), freeAddress(t)}
	}
	configure := func(c *config.Config) {
		at := machines[c.Region]
		c.Host, c.HTTP.Listen, c.Cascade.Listen, c.Gossip.Listen = host, at.web, at.cascade, at.gossip
		c.Media.Listen, c.Admin.Listen, c.Log, c.Gossip.Seeds = anyPort, anyPort, config.Log{}, nil
		if n == 1 {
			return
		}
		c.Log.Control = []config.ControlNode{{ID: meshtest.FirstNode, Peer: host + ":1", Client: log}}
		if c.ID == meshtest.FirstNode {
			c.Log.ListenClient = log
		} else {
			c.Gossip.Seeds = []string{machines[meshtest.Regions[0]].gossip}
		}
	}
	opts := meshtest.Options{System: true, Configure: configure, Edit: edit, Features: append([]feature.Definition{}, features...)}
	return meshtest.StartWith(t, opts, meshtest.Regions[:n]...)
}

// nextPort is the next port that freeAddress tries, so that no two tests get the same one.
var nextPort atomic.Int64

// freeAddress returns an address that is free for TCP and UDP, below the kernel's ephemeral ports (32768 and up).
func freeAddress(t *testing.T) string {
	t.Helper()
	for range 100 {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+nextPort.Add(1)%22_000))
		if err != nil {
			continue
		}
		u, err := net.ListenPacket("udp", l.Addr().String())
		l.Close()
		if err == nil {
			u.Close()
			return l.Addr().String()
		}
	}
	t.Fatal("no address is free for TCP and UDP")
	return ""
}
