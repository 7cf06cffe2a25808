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
// Call all methods from the test's goroutine. Everything stops when the test ends, and a failed test prints the logs of all nodes.
//
// A test's seed determines packet loss, room IDs (and so the choice of standbys) and Mesh.Rand. With tools/replay, a schedule
// determines everything else, including the order of goroutines. Tests assert bounds and not traces, so that they pass under any schedule.
//
// The tests are in the folders audio, access, failover and features. Helpers that several folders need are in this package.
package meshtest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/network/memnet"
	"rotunda/internal/replay"
	"rotunda/internal/seed"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/internal/memlog"
	"rotunda/node/internal/quota"
	"rotunda/node/internal/timer"
	"rotunda/node/ops/pki"
	"rotunda/sim"
)

const (
	// WaitMax bounds every wait for something that must happen. It is virtual time.
	WaitMax = time.Minute
	// PollEvery is the interval at which such a wait checks its condition.
	PollEvery = 100 * time.Millisecond
)

// Mesh is a running mesh.
type Mesh struct {
	t     *testing.T
	opts  Options
	dir   string // certificates, keys and the nodes' data directories
	ca    *pki.Authority
	net   *memnet.Net
	log   *memlog.Log
	nodes []*Node
	stops []func() // of the Servers

	logRegion rotunda.Region
	seed      uint64
	output    io.Writer                        // for logs
	shared    map[rotunda.Region]clientMachine // see sharedMachine

	mu       sync.Mutex // guards what follows
	losses   []*loss
	uses     map[string]int     // see nextUse
	places   map[netip.Addr]int // indexes in sim.Places
	received map[netip.Addr]int // bytes of UDP payload
}

// Node is a running node.
type Node struct {
	ID     rotunda.NodeID
	Region rotunda.Region
	URL    string // base URL of the API
	Data   string // data directory

	*machine
	mesh       *Mesh
	node       *node.Node
	cfg        config.Config
	log        logBuffer
	connection memlog.Connection
	cancel     context.CancelFunc
	done       chan struct{} // closed when Run has returned
	killed     chan struct{} // closed by Kill
}

// machine is the part of a node that outlasts a restart.
type machine struct {
	host      *memnet.Host
	edge      bool
	disk      simulatedDisk
	logAccess gate           // closed while the control log is unreachable
	timers    gate           // closed while the node is frozen
	leap      atomic.Int64   // the error of the wall clock, in nanoseconds
	hardware  replay.Machine // only the random and the wide stories run their nodes on it
}

// Options configure a mesh.
type Options struct {
	// Env, if set, changes the environment of each node.
	Env func(*Node, *env.Env)
	// Configure, if not nil, changes a node's configuration before each start and reload. Defaults are applied afterwards.
	Configure func(*config.Config)
	// Edit, if not nil, changes a node's complete configuration and its options before each start.
	Edit func(*config.Config, *node.Options)
	// Features, if not nil, replaces node.Features().
	Features []feature.Definition
	// Seed, if not nil, replaces the random seed of the mesh.
	Seed *uint64
	// System runs the mesh in real time, on the machine's sockets and with etcd, for node/systemtest. Configure must set
	// loopback addresses and the log. Such a mesh has no delays, and its only faults are Stop and Restart.
	System bool
	// CertLife is the lifetime of the nodes' certificates. The default is a year.
	CertLife time.Duration
	// Stalls makes every machine pause now and then, as if it were short of CPU time.
	Stalls Stalls
	// DualStack gives every machine an IPv6 address too. Names resolve to both addresses.
	DualStack bool
	// OnHardware runs each node on its replay.Machine, whose clock and processor can fail.
	OnHardware bool
}

// Start starts one node for each of the regions, which may repeat, and returns when all are ready and know each other.
// The regions are those of sim.Places. The control log is in the first region, and does not fail with any node. Start must be
// called in a synctest bubble.
func Start(t *testing.T, regions ...rotunda.Region) *Mesh {
	t.Helper()
	return StartWith(t, Options{}, regions...)
}

// StartWith is like Start, with options.
func StartWith(t *testing.T, opts Options, regions ...rotunda.Region) *Mesh {
	t.Helper()
	m := newMesh(t, opts, regions[0])
	for _, region := range regions {
		m.addNode(region, false)
	}
	for _, n := range m.nodes {
		n.await("ready", n.node.Ready())
	}
	m.AwaitMembership()
	return m
}

func newMesh(t *testing.T, opts Options, logRegion rotunda.Region) *Mesh {
	t.Helper()
	m := &Mesh{t: t, opts: opts, dir: t.TempDir(), log: &memlog.Log{}, logRegion: logRegion, places: map[netip.Addr]int{}}
	m.received, m.uses, m.shared = map[netip.Addr]int{}, map[string]int{}, map[rotunda.Region]clientMachine{}
	m.output = logOutput(t)
	if opts.Seed != nil {
		m.seed = *opts.Seed
	} else {
		m.seed = seed.Random(t)
	}
	m.net = memnet.New(memnet.Config{Delay: m.delay, Drop: m.drop})
	var err error
	m.ca, err = pki.CreateAuthority(m.dir, "test", time.Now())
	m.check(err)
	_, err = pki.CreateGossipKey(m.path("gossip.key"))
	m.check(err)
	_, err = pki.CreateSigningKey(m.path("token.key"), m.path("token.pub"))
	m.check(err)
	t.Cleanup(m.stop)
	return m
}

// AddNode starts another node, and returns when it is ready and all running nodes know each other.
func (m *Mesh) AddNode(region rotunda.Region) *Node {
	m.t.Helper()
	n := m.StartNode(region)
	m.AwaitMembership()
	return n
}

// AddEdge is like AddNode, for a permanent edge.
func (m *Mesh) AddEdge(region rotunda.Region) *Node {
	m.t.Helper()
	n := m.addNode(region, true)
	n.await("ready", n.node.Ready())
	m.AwaitMembership()
	return n
}

// StartNode starts another node, and returns at the moment when it is ready.
func (m *Mesh) StartNode(region rotunda.Region) *Node {
	m.t.Helper()
	n := m.addNode(region, false)
	n.await("ready", n.node.Ready())
	return n
}

// AwaitMembership waits until each running node counts as many live nodes as are running.
func (m *Mesh) AwaitMembership() {
	m.t.Helper()
	running := slices.DeleteFunc(m.Nodes(), func(n *Node) bool { return !n.Running() })
	for _, n := range running {
		m.Await(string(n.ID)+" knows which nodes are alive", func() bool { return n.CountAlive() == len(running) })
	}
}

// addNode adds a machine with a certificate, and starts its node. The nodes of a region are numbered from 1.
func (m *Mesh) addNode(region rotunda.Region, edge bool) *Node {
	m.t.Helper()
	peers := slices.DeleteFunc(m.Nodes(), func(n *Node) bool { return n.Region != region })
	id := rotunda.NodeID(fmt.Sprintf("%s-%d", region, len(peers)+1))
	hosts := []string{string(id)}
	if m.opts.System {
		hosts = []string{"127.0.0.1"}
	}
	_, err := m.ca.CreateNode(m.dir, pki.NodeRequest{ID: id, Region: region, Hosts: hosts, Edge: edge, Life: m.opts.CertLife}, time.Now())
	m.check(err)
	n := m.startNode(id, region, &machine{host: m.AddHost(string(id), region), edge: edge})
	m.nodes = append(m.nodes, n)
	return n
}

func (m *Mesh) startNode(id rotunda.NodeID, region rotunda.Region, on *machine) *Node {
	m.t.Helper()
	n := &Node{ID: id, Region: region, mesh: m, machine: on, done: make(chan struct{}), killed: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.WithoutCancel(m.t.Context())) // nodes stop after the clients
	cfg, opts := m.config(n), n.options(ctx)
	if m.opts.Edit != nil {
		m.opts.Edit(&cfg, &opts)
	}
	n.cfg, n.URL, n.Data, n.cancel = cfg, cfg.HTTP.URL, cfg.Data, cancel
	var err error
	n.node, err = node.New(cfg, opts)
	m.check(err)
	run := func() {
		defer close(n.done)
		defer cancel()
		if err := n.node.Run(ctx); err != nil {
			m.t.Errorf("%s stopped with an error: %v", n.ID, err)
		}
	}
	if m.opts.OnHardware {
		replay.On(&n.hardware, func() { go run() })
	} else {
		go run()
	}
	return n
}

// options returns the options that place n in the virtual mesh. ctx ends when n is stopping.
func (n *Node) options(ctx context.Context) node.Options {
	m := n.mesh
	logDelay := oneWay(n.Region, m.logRegion)
	opts := node.Options{
		Build: node.Build{Version: "test"}, Features: node.Features(), IgnoreAnnouncements: func() bool { return n.connection.Lag.Load() > 0 },
		Logger: slog.New(slog.NewTextHandler(io.MultiWriter(m.output, &n.log), nil)),
		Env: env.Env{
			Network: n.host, NewTimer: func() *timer.Alarm { return n.newTimer(ctx) }, CPU: func() time.Duration { return 0 },
			Quota: func() quota.Quota { return quota.Quota{Cores: 2} },
			Disks: &n.disk, Files: n.disk.files(), Wall: func() time.Time { return time.Now().Add(time.Duration(n.leap.Load())) },
			OpenLog: func(context.Context) (env.Log, error) {
				return m.log.OpenGated(logDelay, n.killed, n.logAccess.wait, &n.connection), nil
			},
		},
	}
	if m.opts.System {
		opts.Env, opts.IgnoreOverload = env.Env{}, true // parallel tests share the process's CPU meter
	} else {
		opts.IDSource = m.source("IDs of " + string(n.ID))
	}
	opts.Env.Local = localSockets{n.network()}
	if m.opts.Features != nil {
		opts.Features = m.opts.Features
	}
	if m.opts.Env != nil {
		m.opts.Env(n, &opts.Env)
	}
	return opts
}

// await waits until one of n's channels is closed, and fails the test if that takes more than a minute.
func (n *Node) await(state string, reached <-chan struct{}) {
	t := n.mesh.t
	t.Helper()
	select {
	case <-reached:
	case <-time.After(WaitMax):
		t.Fatalf("%s is not %s after %v", n.ID, state, WaitMax)
	}
}

// config returns a node's configuration. It uses the default ports, and the other nodes as seeds.
func (m *Mesh) config(n *Node) config.Config {
	name := m.path(string(n.ID))
	cfg := config.Config{
		ID: n.ID, Region: n.Region, Host: string(n.ID), Data: name,
		Gossip: config.Gossip{KeyFile: m.path("gossip.key"), Label: "test"},
		TLS:    config.TLS{CA: m.path("ca.crt"), Cert: name + ".crt", Key: name + ".key", Region: name + ".region"},
		Tokens: config.Tokens{SigningKey: m.path("token.key"), Guests: true, CreateRooms: "everyone"},
		Log:    config.Log{Endpoints: []string{"log.invalid:2379"}}, // marks the log as external; Env.OpenLog replaces it
	}
	for _, seed := range m.nodes {
		if seed.ID != n.ID {
			cfg.Gossip.Seeds = append(cfg.Gossip.Seeds, string(seed.ID)+":7946")
		}
	}
	if m.opts.Configure != nil {
		m.opts.Configure(&cfg)
	}
	if n.edge {
		cfg.Log, cfg.TLS.Region, cfg.Tokens = config.Log{}, "", config.Tokens{Verify: []string{m.path("token.pub")}}
	}
	return cfg.WithDefaults()
}

// AddHost adds a machine in a region. Its address is in a range for documentation, which counts as public.
// The name resolves on all hosts and must be unique. Tests run mock servers on such a host.
func (m *Mesh) AddHost(name string, region rotunda.Region) *memnet.Host {
	m.t.Helper()
	if place(region) < 0 {
		m.t.Fatalf("meshtest: unknown region %q", region)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.places) == len(subnets)*subnetHosts {
		m.t.Fatal("meshtest: too many hosts")
	}
	ip := hostAddress(len(m.places))
	m.places[ip] = place(region)
	return m.withIPv6(m.net.AddHost(name, ip))
}

func (m *Mesh) delay(from, to netip.Addr) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	delay := m.opts.Stalls.remaining(from, time.Now()) + sim.OneWay(m.places[from], m.places[to])
	return delay + m.opts.Stalls.remaining(to, time.Now().Add(delay))
}

// oneWay returns the measured delay between two regions.
func oneWay(from, to rotunda.Region) time.Duration { return sim.OneWay(place(from), place(to)) }

// place returns a region's index in sim.Places, or -1.
func place(region rotunda.Region) int {
	return slices.IndexFunc(sim.Places[:], func(p sim.Place) bool { return p.Region == region })
}

// logger returns a logger that writes to the test's output.
func (m *Mesh) logger() *slog.Logger { return slog.New(slog.NewTextHandler(m.output, nil)) }

// stop stops all nodes and waits for their goroutines, which a bubble requires.
func (m *Mesh) stop() {
	if m.opts.System {
		for _, n := range slices.Backward(m.nodes) { // the node with the log stops last
			m.Stop(n)
		}
		return
	}
	for _, n := range m.nodes {
		n.cancel()
	}
	for _, n := range m.nodes {
		select {
		case <-n.done:
		case <-time.After(WaitMax):
			m.t.Errorf("%s has not stopped after %v", n.ID, WaitMax)
		}
	}
	for _, stop := range m.stops {
		stop()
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

// NodeByID returns the node with the given ID, or nil if there is none.
func (m *Mesh) NodeByID(id rotunda.NodeID) *Node {
	for _, n := range m.nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Log returns direct access to the control log, without delays or faults.
func (m *Mesh) Log() env.Log { return m.log.Open(0, nil) }

// FillLog makes the log report that a percentage of its quota is used.
func (m *Mesh) FillLog(percent int64) {
	m.log.SetSpace(eventlog.Space{Size: percent, Used: percent, Quota: 100})
}

// LogContains reports whether text occurs in anything that was ever written to the control log.
func (m *Mesh) LogContains(text string) bool { return m.log.Contains(text) }

// Nodes returns all nodes in the order of Start's regions, including those that have stopped.
func (m *Mesh) Nodes() []*Node { return slices.Clone(m.nodes) }

// Nth returns the node with an index in Nodes.
func (m *Mesh) Nth(i int) *Node { return m.nodes[i] }

// T returns the test that started the mesh.
func (m *Mesh) T() *testing.T { return m.t }

// Await waits until a condition holds, and fails the test if that takes more than a minute.
func (m *Mesh) Await(what string, holds func() bool) {
	m.t.Helper()
	m.AwaitEvery(PollEvery, what, holds)
}

// AwaitEvery is like Await, and checks the condition at the given interval.
func (m *Mesh) AwaitEvery(interval time.Duration, what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(WaitMax); !holds(); time.Sleep(interval) {
		if time.Now().After(deadline) {
			m.t.Fatalf("timed out after %v waiting until %s", WaitMax, what)
		}
	}
}

// background runs a client until the test ends. The nodes stop after it has returned.
func (m *Mesh) background(run func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { run(m.t.Context()) })
	m.t.Cleanup(running.Wait)
}

// Dir returns the directory that holds the CA, the keys, and each node's certificate and data directory.
func (m *Mesh) Dir() string { return m.dir }

func (m *Mesh) path(name string) string { return filepath.Join(m.dir, name) }

func (m *Mesh) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}
