package cascade_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/network/memnet"
	"rotunda/internal/seed"
	"rotunda/metrics"
)

// world is a mesh of real nodes (real quic-go, real memberlist) on a simulated network, in a synctest bubble.
type world struct {
	t     *testing.T
	ca    *certtest.CA
	nodes map[rotunda.NodeID]*worldNode
	order []rotunda.NodeID

	meter   meter
	payload int // size of the frames that speak publishes

	net *memnet.Net

	mu      sync.Mutex
	rng     *rand.Rand
	loss    float64
	dead    map[string]bool    // by IP, or by IP and port
	cut     map[[2]string]bool // by IP, from and to: one way
	far     time.Duration
	hosts   map[string]*memnet.Host   // by IP
	regions map[string]rotunda.Region // by IP
}

type worldNode struct {
	*cascade.Mesh
	id      rotunda.NodeID
	ip      string
	metrics *metrics.Set
	stop    func()
	done    chan error
}

const (
	near = time.Millisecond      // one way, within a region
	far  = 40 * time.Millisecond // one way, between regions
)

func newWorld(t *testing.T, defaultSeed uint64) *world {
	rng := rand.New(rand.NewPCG(seed.Fixed(t, defaultSeed), 0))
	w := &world{
		t: t, ca: certtest.NewCA(), nodes: map[rotunda.NodeID]*worldNode{}, rng: rng, payload: 100,
		dead: map[string]bool{}, cut: map[[2]string]bool{}, far: far, hosts: map[string]*memnet.Host{}, regions: map[string]rotunda.Region{},
	}
	w.net = memnet.New(memnet.Config{Delay: w.latency, Drop: w.drop})
	return w
}

// drop loses packets between regions, on cut paths and to closed ports. It meters the others.
func (w *world) drop(source, destination netip.AddrPort, data []byte) bool {
	from, to := source.Addr().String(), destination.Addr().String()
	w.mu.Lock()
	lost := w.dead[destination.String()] || w.cut[[2]string{from, to}] || w.regions[from] != w.regions[to] && w.rng.Float64() < w.loss
	w.mu.Unlock()
	if !lost {
		w.meter.packet(destination, data, w.crosses(from, to))
	}
	return lost
}

// crosses reports whether two IP addresses are in different regions.
func (w *world) crosses(from, to string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.regions[from] != w.regions[to]
}

func (w *world) latency(from, to netip.Addr) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.regions[from.String()] == w.regions[to.String()] {
		return near
	}
	return w.far
}

// config is a node's configuration; the first node is everybody's seed.
func (w *world) config(region rotunda.Region, id rotunda.NodeID) cascade.Config {
	host := fmt.Sprintf("10.0.0.%d", len(w.order)+1)
	machine := w.net.AddHost(host, netip.MustParseAddr(host))
	w.mu.Lock()
	w.regions[host], w.hosts[host] = region, machine
	w.mu.Unlock()
	conn, err := machine.ListenPacket(host + ":7443")
	if err != nil {
		w.t.Fatal(err)
	}
	return cascade.Config{
		Self: rotunda.Member{ID: id, Region: region, Capability: rotunda.CapabilityCurrent, Version: "test",
			Addresses: rotunda.Addresses{HTTP: "http://" + host}},
		Certificate: w.ca.Node(region, id), Roots: w.ca.Roots(), Conn: conn,
		Gossip: gossip.Config{
			Listen: host + ":7946", Keys: [][]byte{make([]byte, 32)}, Label: "test", Seeds: []string{"10.0.0.1:7946"}, Network: meteredHost{machine, w},
		},
		Sum: sumOf, Join: joinOf, Metrics: metrics.New("", ""), Logger: slog.New(slog.NewTextHandler(testWriter{w.t}, &slog.HandlerOptions{Level: slog.LevelDebug})).With("at", id),
	}
}

type testWriter struct{ t *testing.T }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Logf("%s %s", time.Now().Format("05.000"), b[:len(b)-1])
	return len(b), nil
}

func (w *world) start(cfg cascade.Config) *worldNode {
	m, err := cascade.New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	n := &worldNode{Mesh: m, id: cfg.Self.ID, ip: fmt.Sprintf("10.0.0.%d", len(w.order)+1), metrics: cfg.Metrics, stop: stop, done: make(chan error, 1)}
	w.nodes[n.id] = n
	w.order = append(w.order, n.id)
	go func() { n.done <- m.Run(ctx) }()
	return n
}

// add starts nodes of a region, named region-1, region-2 and so on.
func (w *world) add(region rotunda.Region, count int) {
	for i := range count {
		w.start(w.config(region, rotunda.NodeID(fmt.Sprintf("%s-%d", region, i+1))))
	}
}

// crash cuts a node off without a word.
func (w *world) crash(id rotunda.NodeID) {
	w.mu.Lock()
	w.dead[w.nodes[id].ip] = true
	w.hosts[w.nodes[id].ip].Kill()
	w.mu.Unlock()
}

// cutOff has nothing arrive any more that a node sends to another.
func (w *world) cutOff(from, to rotunda.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[[2]string{w.nodes[from].ip, w.nodes[to].ip}] = true
}

// lose changes the share of packets between regions that are lost.
func (w *world) lose(share float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loss = share
}

// close ends everything; the bubble demands it.
func (w *world) close() {
	for _, id := range w.order {
		w.nodes[id].stop()
	}
	for _, id := range w.order {
		if err := <-w.nodes[id].done; err != nil {
			w.t.Errorf("%s: %v", id, err)
		}
	}
	w.net.Close()
	time.Sleep(time.Minute) // memberlist's last timers
}

// settle waits until all living nodes know each other.
func (w *world) settle(max time.Duration) {
	w.t.Helper()
	start := time.Now()
	for {
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		short := ""
		for _, id := range w.order {
			if got := len(w.nodes[id].Members()); got < len(w.order) {
				short = fmt.Sprintf("%s knows %d of %d: %v", id, got, len(w.order), ids(w.nodes[id].Members()))
			}
		}
		if short == "" {
			w.t.Logf("%d nodes know each other after %v", len(w.order), time.Since(start))
			return
		}
		if time.Since(start) > max {
			w.t.Fatalf("after %v %s", max, short)
		}
	}
}

// value reads one series of a node as a scraper sees it.
func (n *worldNode) value(t *testing.T, series string) float64 { return scrape(t, n.metrics, series) }

func scrape(t *testing.T, s *metrics.Set, series string) float64 {
	t.Helper()
	r := httptest.NewRecorder()
	s.Handler().ServeHTTP(r, httptest.NewRequest("GET", "/metrics", nil))
	b, _ := io.ReadAll(r.Body)
	m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (\S+)$`).FindSubmatch(b)
	if m == nil {
		return 0
	}
	v, err := strconv.ParseFloat(string(m[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// speech publishes 50 frames a second until it is stopped.
type speech struct {
	pub  *cascade.Publication
	seq  atomic.Uint64 // of the next frame
	stop chan struct{}
	done chan struct{}
}

func (w *world) speak(id rotunda.NodeID, s rotunda.StreamID) *speech {
	w.t.Helper()
	pub, err := w.nodes[id].Publish(s)
	if err != nil {
		w.t.Fatal(err)
	}
	sp := &speech{pub: pub, stop: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(sp.done)
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		payload := make([]byte, w.payload)
		for {
			select {
			case <-sp.stop:
				return
			case now := <-tick.C:
				pub.Write(&rotunda.Frame{Seq: rotunda.Seq(sp.seq.Load()), Origin: rotunda.Micros(now), Payload: payload})
				sp.seq.Add(1)
			}
		}
	}()
	return sp
}

// end stops the speech and returns how many frames it had.
func (s *speech) end() int {
	close(s.stop)
	<-s.done
	s.pub.Close()
	return int(s.seq.Load())
}

// heard is what one subscriber took.
type heard struct {
	sub *cascade.Subscription

	mu sync.Mutex // guards took
	took
}

type took struct {
	count   map[rotunda.Seq]int
	ages    []time.Duration
	last    time.Time
	longest time.Duration // between two frames
}

// now is what was taken since the last reset.
func (h *heard) now() took {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.took
	t.count, t.ages = maps.Clone(t.count), slices.Clone(t.ages)
	slices.Sort(t.ages)
	return t
}

func (w *world) listen(id rotunda.NodeID, s rotunda.StreamID, origin rotunda.NodeID, options ...cascade.Option) *heard {
	w.t.Helper()
	h := &heard{took: took{count: map[rotunda.Seq]int{}}}
	sub, err := w.nodes[id].Subscribe(s, origin, func(f *rotunda.Frame) {
		h.mu.Lock()
		defer h.mu.Unlock()
		now := time.Now()
		h.count[f.Seq]++
		h.ages = append(h.ages, now.Sub(time.UnixMicro(f.Origin)))
		if !h.last.IsZero() {
			h.longest = max(h.longest, now.Sub(h.last))
		}
		h.last = now
	}, options...)
	if err != nil {
		w.t.Fatal(err)
	}
	h.sub = sub
	return h
}

// reset forgets what was heard so far, but not when.
func (h *heard) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count, h.ages, h.longest = map[rotunda.Seq]int{}, nil, 0
}

func ids(members []rotunda.Member) []rotunda.NodeID {
	var out []rotunda.NodeID
	for _, m := range members {
		out = append(out, m.ID)
	}
	return out
}
