package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node/env"
	"rotunda/node/internal/memlog"
	"rotunda/node/internal/quota"
	"rotunda/node/internal/timer"
)

// The one-way delays are those of a local network. A round trip of a client takes longer than the log needs to reach all
// nodes, so these tests do not exercise replication lag. Package meshtest does, with the delays between real regions.
const (
	hostDelay = time.Millisecond
	logDelay  = 100 * time.Microsecond
)

// virtual runs a test in a synctest bubble, in parallel with other tests. The comment of package meshtest explains what
// to look for if it hangs.
func virtual(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// virtualWorld is the in-memory network and control log of a mesh. Each node has its own host, and all clients share one.
type virtualWorld struct {
	net     *memnet.Net
	log     memlog.Log
	clients *memnet.Host
	hosts   map[rotunda.NodeID]*memnet.Host
	admins  sync.Map // from the loopback address of an admin port to its *memnet.Host

	mu    sync.Mutex    // guards logUp
	logUp chan struct{} // closed while the log is available
}

func newVirtualWorld(t *testing.T) *virtualWorld {
	w := &virtualWorld{
		net:   memnet.New(memnet.Config{Delay: func(_, _ netip.Addr) time.Duration { return hostDelay }}),
		hosts: map[rotunda.NodeID]*memnet.Host{},
		logUp: make(chan struct{}),
	}
	w.clients = w.net.AddHost("clients", netip.MustParseAddr(clientsIP))
	t.Cleanup(func() {
		w.net.Close()
		time.Sleep(time.Minute) // memberlist's goroutines end only when their last timers fire
	})
	return w
}

// clientsIP is an address that the sample GeoIP database does not list.
const clientsIP = "203.0.113.1"

// addMachine adds the host of a node.
func (w *virtualWorld) addMachine(id rotunda.NodeID) machine {
	number := len(w.hosts) + 1
	ip, admin := fmt.Sprint("198.51.100.", number), fmt.Sprint("127.0.0.1:", 9090+number)
	w.hosts[id] = w.net.AddHost(string(id), netip.MustParseAddr(ip))
	w.admins.Store(admin, w.hosts[id])
	return machine{
		host: ip, admin: admin,
		web: ip + ":8080", media: ip + ":8081", metrics: ip + ":9100", cascade: ip + ":7443", gossip: ip + ":7946", log: ip + ":2379",
	}
}

// env returns the environment of a node.
func (w *virtualWorld) env(id rotunda.NodeID) env.Env {
	return env.Env{
		Network: w.hosts[id], NewTimer: timer.NewRuntime, CPU: func() time.Duration { return 0 },
		Quota: func() quota.Quota { return quota.Quota{Cores: 2} },
		OpenLog: func(context.Context) (env.Log, error) {
			log := w.log.OpenGated(logDelay, nil, w.awaitLog, new(memlog.Connection))
			if id != logNode {
				return log, nil
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			close(w.logUp)
			return storedLog{log, w}, nil
		},
	}
}

// awaitLog waits until logNode runs.
func (w *virtualWorld) awaitLog(ctx context.Context) error {
	w.mu.Lock()
	up := w.logUp
	w.mu.Unlock()
	select {
	case <-up:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// storedLog is the log of logNode. As with an embedded etcd, closing it makes the log unavailable to all nodes.
type storedLog struct {
	env.Log
	world *virtualWorld
}

func (l storedLog) Close() error {
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	l.world.logUp = make(chan struct{})
	return l.Log.Close()
}

// transport returns the clients' HTTP transport. It reaches an admin port from that node's own host.
func (w *virtualWorld) transport() *http.Transport {
	transport := network.Transport(w.clients)
	transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		from := w.clients
		if host, ok := w.admins.Load(address); ok {
			from = host.(*memnet.Host)
		}
		return from.Dial(ctx, address, network.DialOptions{})
	}
	return transport
}

// serveBeside serves HTTP on a loopback address of a node's host until the test ends.
func serveBeside(t *testing.T, node env.Env, address string, handler http.Handler) {
	t.Helper()
	l, err := node.Network.Listen(address)
	must(t, err)
	server := &http.Server{Handler: handler}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
}

// noRedirects returns a client that does not follow redirects.
func (m *testMesh) noRedirects() *http.Client {
	return &http.Client{Transport: m.client.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
