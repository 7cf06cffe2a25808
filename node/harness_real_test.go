package node

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/feature"
)

// startRealNodes is like startNodesWith, but uses real time, loopback sockets and etcd. It is only for tests of etcd
// itself and of CPU time.
func startRealNodes(t *testing.T, n int, edit func(*config.Config, *Options), features ...feature.Definition) *testMesh {
	t.Helper()
	m := &testMesh{t: t, edit: edit, features: features, client: &http.Client{Transport: http.DefaultTransport}}
	m.startAll(n, func(rotunda.NodeID) machine {
		const anyPort = "127.0.0.1:0"
		return machine{
			host: "127.0.0.1", media: anyPort, admin: anyPort, metrics: anyPort,
			web: freeAddress(t), cascade: freeAddress(t), gossip: freeAddress(t), log: freeAddress(t),
		}
	})
	return m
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
