// Package meshtest runs a mesh of real nodes and real Go clients in a testing/synctest bubble. They share an in-memory
// network with realistic delays and an in-memory control log. Time is virtual, so a test can assert exact bounds on loss
// and delay, and a slow machine does not change its result.
//
//	synctest.Test(t, func(t *testing.T) {
//		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
//		ada := m.Node("us-east").Guest("ada")
//		room := ada.CreateRoom()
//		ada.Speak(room, 440)
//		bob := m.Node("ap-south").Guest("bob").Listen(room)
//		time.Sleep(10 * time.Second)
//		bob.WantNoLoss()
//	})
//
// A goroutine that waits for a sync.Mutex stops the bubble's clock. If a test hangs, look in the stack dump for a goroutine
// that is not "durable". A lock that is held during a call to the log or the network must be a wait.Mutex.
//
// A bubble does not fix the order of goroutines, so tests assert bounds and not traces. Call all methods from the test's
// goroutine. Everything stops when the test ends, and a failed test prints the logs of all nodes.
package meshtest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node"
	"rotunda/node/client/api"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/identity"
	"rotunda/node/internal/memlog"
	"rotunda/node/internal/timer"
	"rotunda/sim"
)

const (
	// waitMax bounds every wait for something that must happen. It is virtual time.
	waitMax = time.Minute
	// pollEvery is the interval at which such a wait checks its condition.
	pollEvery = 100 * time.Millisecond
)

// Mesh is a running mesh.
type Mesh struct {
	t     *testing.T
	dir   string // certificates, keys and the nodes' data directories
	ca    *identity.Authority
	net   *memnet.Net
	log   *memlog.Log
	nodes []*Node

	logRegion rotunda.Region

	mu      sync.Mutex // guards regions
	regions map[netip.Addr]rotunda.Region
}

// Node is a running node.
type Node struct {
	ID     rotunda.NodeID
	Region rotunda.Region
	URL    string // base URL of the API

	mesh   *Mesh
	host   *memnet.Host
	node   *node.Node
	cancel context.CancelFunc
	done   chan error    // receives the result of Run; never closed
	killed chan struct{} // closed by Kill
}

// Start starts one node for each of the regions, which may repeat, and returns when all are ready and know each other.
// The regions are those of sim.Places. The control log is in the first region, and does not fail with any node. Start must be
// called in a synctest bubble.
func Start(t *testing.T, regions ...rotunda.Region) *Mesh {
	t.Helper()
	m := &Mesh{t: t, dir: t.TempDir(), log: &memlog.Log{}, logRegion: regions[0], regions: map[netip.Addr]rotunda.Region{}}
	m.net = memnet.New(memnet.Config{Delay: m.delay})
	for _, region := range regions {
		if place(region) < 0 {
			t.Fatalf("meshtest: unknown region %q", region)
		}
	}
	var err error
	m.ca, err = identity.CreateAuthority(m.dir, "test", time.Now())
	m.check(err)
	_, err = identity.CreateGossipKey(m.path("gossip.key"))
	m.check(err)
	_, err = identity.CreateSigningKey(m.path("token.key"), m.path("token.pub"))
	m.check(err)
	t.Cleanup(m.stop)
	count := map[rotunda.Region]int{}
	for _, region := range regions {
		count[region]++
		m.startNode(rotunda.NodeID(fmt.Sprintf("%s-%d", region, count[region])), region)
	}
	for _, n := range m.nodes {
		select {
		case <-n.node.Ready():
		case <-time.After(waitMax):
			t.Fatalf("%s is not ready after %v", n.ID, waitMax)
		}
		m.Await(string(n.ID)+" knows all nodes", func() bool { return n.countMembers() == len(m.nodes) })
	}
	return m
}

func (m *Mesh) startNode(id rotunda.NodeID, region rotunda.Region) {
	m.t.Helper()
	n := &Node{ID: id, Region: region, mesh: m, host: m.addHost(string(id), region), done: make(chan error, 1), killed: make(chan struct{})}
	cfg := m.config(n)
	_, err := m.ca.CreateNode(m.dir, identity.NodeRequest{ID: id, Region: region, Hosts: []string{cfg.Host}}, time.Now())
	m.check(err)
	n.URL = cfg.HTTP.URL
	logDelay := oneWay(region, m.logRegion)
	n.node, err = node.New(cfg, node.Options{
		Build: node.Build{Version: "test"}, Logger: m.logger(), Features: node.Features(),
		Env: env.Env{
			Network: n.host, NewTimer: timer.NewRuntime, CPU: func() time.Duration { return 0 },
			OpenLog: func(context.Context) (env.Log, error) { return m.log.Open(logDelay, n.killed), nil },
		},
	})
	m.check(err)
	var ctx context.Context
	ctx, n.cancel = context.WithCancel(context.WithoutCancel(m.t.Context())) // nodes stop after the clients
	m.nodes = append(m.nodes, n)
	go func() { n.done <- n.node.Run(ctx) }()
}

// countMembers returns how many nodes n knows, according to its admin port.
func (n *Node) countMembers() int {
	m := n.mesh
	m.t.Helper()
	_, admin := n.node.Addresses()
	transport := network.Transport(n.host)
	defer transport.CloseIdleConnections()
	var members []json.RawMessage
	m.check(api.New("http://"+admin.String(), &http.Client{Transport: transport}).Call(m.t.Context(), http.MethodGet, "/v1/members", nil, &members))
	return len(members)
}

// config returns a node's configuration. It uses the default ports, and the first node as the seed.
func (m *Mesh) config(n *Node) config.Config {
	name := m.path(string(n.ID))
	cfg := config.Config{
		ID: n.ID, Region: n.Region, Host: string(n.ID), Data: name,
		Gossip: config.Gossip{KeyFile: m.path("gossip.key"), Label: "test"},
		TLS:    config.TLS{CA: m.path("ca.crt"), Cert: name + ".crt", Key: name + ".key", Region: name + ".region"},
		Tokens: config.Tokens{SigningKey: m.path("token.key"), Guests: true},
		Log:    config.Log{Endpoints: []string{"log.invalid:2379"}}, // marks the log as external; Env.OpenLog replaces it
	}
	if len(m.nodes) > 0 {
		cfg.Gossip.Seeds = []string{m.nodes[0].host.IP().String() + ":7946"}
	}
	return cfg.WithDefaults()
}

// addHost adds a machine in a region. Its address is in the range for documentation, which counts as public.
func (m *Mesh) addHost(name string, region rotunda.Region) *memnet.Host {
	m.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.regions) == 254 {
		m.t.Fatal("meshtest: too many hosts")
	}
	ip := netip.AddrFrom4([4]byte{192, 0, 2, byte(len(m.regions) + 1)})
	m.regions[ip] = region
	return m.net.AddHost(name, ip)
}

func (m *Mesh) delay(from, to netip.Addr) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return oneWay(m.regions[from], m.regions[to])
}

// oneWay returns the measured delay between two regions.
func oneWay(from, to rotunda.Region) time.Duration { return sim.OneWay(place(from), place(to)) }

// place returns a region's index in sim.Places, or -1.
func place(region rotunda.Region) int {
	return slices.IndexFunc(sim.Places[:], func(p sim.Place) bool { return p.Region == region })
}

// logger returns a logger that writes to the test's output.
func (m *Mesh) logger() *slog.Logger { return slog.New(slog.NewTextHandler(m.t.Output(), nil)) }

// stop stops all nodes and waits for their goroutines, which a bubble requires.
func (m *Mesh) stop() {
	for _, n := range m.nodes {
		n.cancel()
	}
	for _, n := range m.nodes {
		select {
		case err := <-n.done:
			if err != nil {
				m.t.Errorf("%s stopped with an error: %v", n.ID, err)
			}
		case <-time.After(waitMax):
			m.t.Errorf("%s has not stopped after %v", n.ID, waitMax)
		}
	}
	m.net.Close()
	time.Sleep(time.Minute) // memberlist's goroutines end only when their last timers fire
}

// Node returns the first node of a region.
func (m *Mesh) Node(region rotunda.Region) *Node {
	m.t.Helper()
	for _, n := range m.nodes {
		if n.Region == region {
			return n
		}
	}
	m.t.Fatalf("meshtest: no node in %s", region)
	return nil
}

// Kill makes a node's machine fail without notice. Nothing that the node does afterwards reaches the network or the log.
func (m *Mesh) Kill(n *Node) {
	m.logger().Info("killed", "node", n.ID)
	n.host.Kill()
	close(n.killed)
	n.cancel()
}

// Await waits until a condition holds, and fails the test if that takes more than a minute.
func (m *Mesh) Await(what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(waitMax); !holds(); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			m.t.Fatalf("timed out after %v waiting until %s", waitMax, what)
		}
	}
}

// background runs a client until the test ends. The nodes stop after it has returned.
func (m *Mesh) background(run func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { run(m.t.Context()) })
	m.t.Cleanup(running.Wait)
}

func (m *Mesh) path(name string) string { return filepath.Join(m.dir, name) }

func (m *Mesh) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}
