package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/acme"

	"rotunda"

	"rotunda/internal/peercall"
)

const (
	sharedName = "rooms.example.org"
	day        = 24 * time.Hour
)

// cluster runs managers against a fake CA and a fake network, in virtual time.
type cluster struct {
	t   *testing.T
	dir string
	ids []rotunda.NodeID // by rank

	mu      sync.Mutex // guards the rest
	nodes   map[rotunda.NodeID]*Manager
	stops   map[rotunda.NodeID]func()
	orders  []rotunda.NodeID // every attempt
	failure map[rotunda.NodeID]error
}

func inCluster(t *testing.T, f func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, dir: t.TempDir(), ids: rank(sharedName, []rotunda.NodeID{"a", "b", "c", "d", "e"}),
			nodes: map[rotunda.NodeID]*Manager{}, stops: map[rotunda.NodeID]func(){}, failure: map[rotunda.NodeID]error{},
		}
		defer func() { c.stop(c.up()...) }()
		f(t, c)
	})
}

func (c *cluster) up() []rotunda.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.nodes))
}

func (c *cluster) node(id rotunda.NodeID) *Manager {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

func (c *cluster) start(ids ...rotunda.NodeID) {
	for _, id := range ids {
		m, err := New(Config{
			Hosts: []string{sharedName}, Shared: []string{sharedName}, Directory: "https://ca.invalid", Folder: filepath.Join(c.dir, string(id)),
			Mesh: Mesh{Self: id, Call: c.call, Peers: func() ([]rotunda.NodeID, bool) {
				peers := slices.DeleteFunc(c.up(), func(p rotunda.NodeID) bool { return p == id })
				return peers, len(peers) > 0
			}},
		})
		if err != nil {
			c.t.Fatal(err)
		}
		m.order = func(ctx context.Context, _ string, _ *x509.Certificate, present func(*tls.Certificate)) ([]byte, error) {
			return c.order(ctx, id, present)
		}
		ctx, cancel := context.WithCancel(c.t.Context())
		var running sync.WaitGroup
		c.mu.Lock()
		c.nodes[id], c.stops[id] = m, func() { cancel(); running.Wait() }
		c.mu.Unlock()
		running.Go(func() { _ = m.Run(ctx) })
	}
}

func (c *cluster) stop(ids ...rotunda.NodeID) {
	for _, id := range ids {
		c.mu.Lock()
		stop := c.stops[id]
		delete(c.nodes, id)
		c.mu.Unlock()
		stop()
	}
}

func (c *cluster) call(ctx context.Context, peer rotunda.NodeID, request []byte) ([]byte, error) {
	time.Sleep(50 * time.Millisecond)
	if m := c.node(peer); m != nil {
		return m.Calls()[peercall.WebCertificate](ctx, request)
	}
	return nil, errors.New("unreachable")
}

// order takes ten seconds, and checks that every node would pass the validation.
func (c *cluster) order(ctx context.Context, by rotunda.NodeID, present func(*tls.Certificate)) ([]byte, error) {
	c.mu.Lock()
	c.orders = append(c.orders, by)
	err := c.failure[by]
	c.mu.Unlock()
	if err != nil {
		return nil, err
	}
	challenge := selfSigned(c.t, time.Hour)
	present(challenge)
	for _, id := range c.up() {
		got, err := c.node(id).certificate(&tls.ClientHelloInfo{ServerName: sharedName, SupportedProtos: []string{acme.ALPNProto}})
		if err != nil || !slices.Equal(got.Certificate[0], challenge.Certificate[0]) {
			c.t.Errorf("%s does not answer the challenge of %s: %v", id, by, err)
		}
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(10 * time.Second):
		return encodeBundle(selfSigned(c.t, 3*day))
	}
}

func selfSigned(t *testing.T, life time.Duration) *tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Error(err)
	}
	template := &x509.Certificate{DNSNames: []string{sharedName}, NotBefore: time.Now(), NotAfter: time.Now().Add(life)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Error(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// after advances the time, and checks that all nodes then serve one certificate and which nodes have ordered so far.
func (c *cluster) after(d time.Duration, orders ...rotunda.NodeID) (serial string) {
	c.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	for _, id := range c.up() {
		got, err := c.node(id).certificate(&tls.ClientHelloInfo{ServerName: sharedName})
		if err != nil {
			c.t.Fatalf("%s: %v", id, err)
		}
		if serial != "" && got.Leaf.SerialNumber.String() != serial {
			c.t.Errorf("%s serves another certificate", id)
		}
		serial = got.Leaf.SerialNumber.String()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.orders, orders) {
		c.t.Errorf("orders by %v, want %v", c.orders, orders)
	}
	return serial
}

func TestSharedCertificateLifeCycle(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		first, second, third := c.ids[0], c.ids[1], c.ids[2]
		c.start(c.ids[1:]...)
		issued := c.after(time.Minute, second)

		c.start(first) // it ranks above the node that ordered, but copies the certificate
		c.after(5*time.Second, second)

		c.stop(c.up()...)
		c.start(third) // alone, from its cache
		if c.after(0, second) != issued {
			t.Error("the certificate changed during a restart")
		}

		c.start(c.ids[3:]...)
		if c.after(2*day+5*time.Minute, second, third) == issued {
			t.Error("the certificate was not renewed")
		}
		c.start(first) // its cached certificate is due
		renewed := c.after(5*time.Second, second, third)

		for _, id := range c.up() {
			if err := os.Remove(c.node(id).hosts[0].file); err != nil {
				t.Fatal(err)
			}
		}
		if c.after(3*time.Minute, second, third, first) == renewed {
			t.Error("deleting the cached files did not replace the certificate")
		}
	})
}

// A node whose cached file was deleted does not wait for higher-ranked nodes that are not due.
func TestEarlyReplacement(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start(c.ids...)
		issued := c.after(time.Minute, c.ids[0])
		for _, id := range slices.Backward(c.ids) {
			if err := os.Remove(c.node(id).hosts[0].file); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Minute)
		}
		if c.after(0, c.ids[0], c.ids[len(c.ids)-1]) == issued {
			t.Error("the certificate was not replaced")
		}
	})
}

func TestOrderingNodeDies(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster) {
		c.start(c.ids...)
		time.Sleep(8 * time.Second)
		c.stop(c.ids[0])
		c.after(2*time.Minute, c.ids[0], c.ids[1])
	})
}

func TestNodeCannotReachCA(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster) {
		c.failure[c.ids[0]] = errors.New("connection refused")
		c.start(c.ids...)
		c.after(55*time.Second, c.ids[0], c.ids[1])
	})
}

// While a name does not lead to the mesh, only one node uses up the CA's allowance of failures, and all report the cause.
func TestRejectedName(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		first := c.ids[0]
		c.failure[first] = fmt.Errorf("%w: no such host", errRejected)
		c.start(c.ids...)
		time.Sleep(14 * time.Minute) // the fourth order comes after 7 to 12 minutes, and the fifth after 15 to 24
		for _, id := range c.ids {
			if missing := c.node(id).Missing(); len(missing) != 1 || !strings.Contains(missing[0], "no such host") {
				t.Errorf("%s reports %q", id, missing)
			}
		}
		c.mu.Lock()
		clear(c.failure)
		c.mu.Unlock()
		c.after(10*time.Minute, first, first, first, first, first)
	})
}

// A node that has not found its mesh waits before it orders, because a peer may have the certificate.
func TestLoneNodeWaits(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start(c.ids[0])
		time.Sleep(partialWait - time.Second)
		if len(c.node(c.ids[0]).Missing()) == 0 {
			t.Error("it ordered at once")
		}
		c.after(time.Minute, c.ids[0])
	})
}

// A node never sends the key of its own name, or a certificate from another CA than the caller's.
func FuzzServe(f *testing.F) {
	f.Add([]byte(`{"host":"rooms.example.org","directory":"https://staging.invalid"}`))
	f.Add([]byte(`{"host":"own.example.org","directory":"https://ca.invalid"}`))
	f.Add([]byte(`{"host":"rooms.example.org","challenge":"AAAA"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m := &Manager{cfg: Config{Directory: "https://ca.invalid"}, hosts: []*hostState{{host: "own.example.org"}, {host: sharedName, shared: true}}}
		c := selfSigned(t, time.Hour)
		c.Leaf = &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
		for _, h := range m.hosts {
			h.certificate.Store(c)
		}
		text := strings.ToLower(string(data))
		allowed := strings.Contains(text, sharedName) && strings.Contains(text, "ca.invalid") || strings.Contains(text, `\`)
		if response, _ := m.Calls()[peercall.WebCertificate](t.Context(), data); strings.Contains(string(response), "bundle") && !allowed {
			t.Errorf("%q returned a private key", data)
		}
	})
}
