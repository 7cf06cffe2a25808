package network_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
)

var (
	ownIP   = netip.MustParseAddr("10.0.0.1")
	peerIP  = netip.MustParseAddr("10.0.0.2")
	otherIP = netip.MustParseAddr("10.0.0.9")
)

// mesh is the host self.test, with a cache, and its peer peer.test.
type mesh struct {
	*network.Cache
	t          *testing.T
	net        *memnet.Net
	self, peer *memnet.Host
	peerAt     atomic.Value // the netip.Addr that the peer announces
	file       string
	stop       func()
}

func newMesh(t *testing.T) *mesh {
	m := &mesh{t: t, net: memnet.New(memnet.Config{}), file: filepath.Join(t.TempDir(), "addresses.json"), stop: func() {}}
	m.self, m.peer = m.net.AddHost("self.test", ownIP), m.net.AddHost("peer.test", peerIP)
	m.peerAt.Store(peerIP)
	t.Cleanup(func() { m.stop() })
	return m
}

// restart replaces the cache with one that reads the file.
func (m *mesh) restart(n network.Network) {
	m.stop()
	c := network.NewCache(network.CacheConfig{
		Network: n, File: m.file, Write: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }, Logger: slog.New(slog.DiscardHandler),
		Hosts: func() []network.Host {
			return []network.Host{{Name: "self.test", Self: true}, {Name: "peer.test", At: m.peerAt.Load().(netip.Addr)}, {Name: "gone.test"}, {Name: "10.0.0.7"}}
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	m.Cache, m.stop = c, func() { cancel(); running.Wait(); c.Close() }
}

// want checks the result of a lookup, and its duration.
func (m *mesh) want(name, want string, within time.Duration) {
	m.t.Helper()
	start := time.Now()
	ips, err := m.LookupIP(m.t.Context(), name)
	if took := time.Since(start); fmt.Sprint(ips) != want || (err == nil) != (len(ips) > 0) || took > within {
		m.t.Errorf("%s resolves to %v, %v after %v; want %s within %v", name, ips, err, took, want, within)
	}
}

func (m *mesh) wantProblems(after time.Duration, want string) {
	m.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	if got := strings.Join(m.Problems(), "; "); got != want {
		m.t.Errorf("problems: %q, want %q", got, want)
	}
}

func TestCacheOutlastsAnOutage(t *testing.T) {
	for why, fault := range map[string]func(*memnet.Host) func(){"server misbehaving": (*memnet.Host).FailDNS, "i/o timeout": (*memnet.Host).SilenceDNS} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t)
			m.restart(m.self)
			m.wantProblems(3*time.Second, "")
			restore := fault(m.self)
			m.want("peer.test", "[10.0.0.2]", 250*time.Millisecond)
			m.wantProblems(25*time.Second, "DNS fails for peer.test and 1 other name ("+why+"), so this node uses the last known addresses")
			m.want("peer.test", "[10.0.0.2]", 0)

			m.peerAt.Store(netip.Addr{})
			m.restart(m.self)
			m.want("self.test", "[10.0.0.1]", 2*time.Second)
			m.want("peer.test", "[10.0.0.2]", 0)
			m.want("gone.test", "[]", 10*time.Second)
			restore()
			m.wantProblems(15*time.Second, "")
		})
	}
}

func TestCacheReplacesADamagedFile(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"deleted":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 10) },
		"changed": func(path string) error {
			return os.WriteFile(path, []byte(`{"self.test":{"answer":["10.0.0.3"]}}`), 0o600)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t)
			m.restart(m.self)
			m.wantProblems(time.Second, "")
			m.self.FailDNS()
			if err := damage(m.file); err != nil {
				t.Fatal(name, err)
			}
			m.wantProblems(5*time.Second, "")
			m.restart(m.self)
			m.want("self.test", "[10.0.0.1]", 0)
		})
	}
}

func TestCacheUsesTheAnnouncedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		if err := os.WriteFile(m.file, []byte(`{"peer.test":`), 0o600); err != nil {
			t.Fatal(err)
		}
		restore := m.self.FailDNS()
		m.peerAt.Store(otherIP)
		m.restart(m.self)
		m.want("peer.test", "[10.0.0.9]", 0)
		restore()
		m.wantProblems(15*time.Second, "")
		m.want("peer.test", "[10.0.0.2]", 0) // gossip is on a separate network
	})
}

func TestCacheOutlastsAWrongRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.restart(m.self)
		m.wantProblems(time.Second, "")
		own, peer := m.net.Misdirect("self.test", otherIP), m.net.Misdirect("peer.test", ownIP)
		for range 2 {
			m.want("self.test", "[10.0.0.1 10.0.0.9]", 0)
			m.want("peer.test", "[10.0.0.2 10.0.0.1]", 0)
			m.wantProblems(0, "DNS resolves peer.test to 10.0.0.1, but that node runs at 10.0.0.2: correct the record; "+
				"DNS resolves self.test to 10.0.0.9, but that node runs at 10.0.0.1: correct the record")
			m.restart(m.self)
		}
		own()
		peer()
		m.wantProblems(15*time.Second, "")
		m.want("peer.test", "[10.0.0.2]", 0)
	})
}

func TestCacheFollowsNewAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.restart(m.self)
		m.wantProblems(time.Second, "")
		m.peer.SetAddress(otherIP)
		m.peerAt.Store(otherIP)
		m.wantProblems(15*time.Second, "")
		m.want("peer.test", "[10.0.0.9]", 0)

		m.self.SetAddress(netip.MustParseAddr("10.0.0.8"))
		restore := m.self.FailDNS()
		m.restart(m.self)
		m.want("self.test", "[]", 0) // the node must not announce its old address
		restore()
		m.want("self.test", "[10.0.0.8]", 0)
	})
}

// slowDNS is a host whose first name server is silent.
type slowDNS struct{ *memnet.Host }

func (h slowDNS) LookupIP(ctx context.Context, name string) ([]netip.Addr, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(5 * time.Second):
		return h.Host.LookupIP(ctx, name)
	}
}

func TestCacheFinishesALookupThatItsCallerAbandons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.restart(slowDNS{m.self})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if ips, err := m.LookupIP(ctx, "self.test"); err == nil {
			t.Errorf("the first lookup returned %v before the name server", ips)
		}
		m.wantProblems(4*time.Second, "")
		m.want("self.test", "[10.0.0.1]", 250*time.Millisecond)
	})
}

func TestCacheServesTheDefaultResolver(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0") // a silent name server
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return net.DefaultResolver.Dial(ctx, "udp", server.LocalAddr().String())
	}}
	m := newMesh(t)
	m.peer.SetAddress(netip.MustParseAddr("2001:db8::2"))
	m.restart(m.self)
	m.ServeDefaultResolver()
	network.UseResolvConf(t, "search self.example\nsearch rooms.svc.cluster.local Cluster.local.\noptions ndots:5\n")
	for family, want := range map[string]string{"ip4": "10.0.0.2", "ip6": "2001:db8::2"} {
		for _, name := range []string{"Peer.test.", "peer.test.rooms.svc.cluster.local.", "peer.test.cluster.local."} { // as a pod's resolver asks
			if ips, err := r.LookupIP(t.Context(), family, name); len(ips) != 1 || ips[0].String() != want {
				t.Errorf("%s, %s: got %v, %v; want %s", name, family, ips, err, want)
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		_, _, _ = server.ReadFrom(make([]byte, 512))
	}()
	if ips, err := r.LookupIP(ctx, "ip4", "peer.test.self.example."); err == nil || ctx.Err() == nil {
		t.Errorf("an unlisted name resolves to %v, %v without the name server", ips, err)
	}
}
