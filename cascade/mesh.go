// Package cascade carries streams of frames between the nodes of the mesh. One node publishes a stream, and any node can
// subscribe to it. The package connects the routing table, the links and gossip. Decisions are in pure packages such as
// plan and relay.
//
// A subscription lives until it is closed, and looks for another path to the origin after any failure. It receives each frame
// at most once. Frames can be lost or reordered: a full queue drops frames instead of blocking. Forwarding a frame does not allocate.
//
// A sink runs on the goroutine that read or published the frame. Its Subscription.mu is held, and so is link.Link.frame if the
// frame came from another node; Mesh.mu is not. A sink may therefore write to a Publication, but it must not close its own
// subscription, and it must not block, which would delay every stream of the link.
//
// All exported methods may be called concurrently.
package cascade

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade/aggregate"
	"rotunda/cascade/flood"
	"rotunda/cascade/gossip"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/plan"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
	"rotunda/internal/wait"
	"rotunda/metrics"
)

// Mesh is this node's place in the mesh.
type Mesh struct {
	cfg      Config
	log      *slog.Logger
	metrics  *metrics.Set
	gossip   *gossip.Gossip
	endpoint *link.Endpoint
	wake     chan struct{} // capacity 1; a token when there is something to plan or to dial. Never closed
	regions  atomic.Pointer[map[netip.AddrPort]rotunda.Region]
	onCall   atomic.Pointer[func(context.Context, peerauth.Peer, []byte) ([]byte, error)]
	onUplink atomic.Pointer[func(*link.UplinkStream)]
	revoked  atomic.Pointer[[]rotunda.NodeID] // sorted

	disturbed chan struct{}                  // capacity 1; signals the Monitor that a link has failed or a member has changed. Never closed
	partition atomic.Pointer[plan.Partition] // set by the Monitor
	rankStale atomic.Bool                    // the streams need a new ranking

	mu        sync.Mutex // guards what follows
	core      *relay.Core
	members   []rotunda.Member // newest snapshot
	peers     map[rotunda.NodeID]*peer
	ports     map[relay.Port]*link.Link
	port      relay.Port // last one given out
	pubs      map[relay.Key]*Publication
	wants     map[relay.Key]*want
	takers    map[*relay.Stream]*want                             // the same, as the path of a frame finds them
	due       map[*want]struct{}                                  // wants that have a plan to make
	floods    map[uint8]*flood.Core                               // by kind
	overlays  *overlays                                           // nil after the members have changed
	heard     map[uint8]func(from rotunda.NodeID, payload []byte) // by kind of flood
	counted   relay.Counts                                        // what of the table's has been added to the metrics
	trees     map[relay.Key]*tree                                 // streams with an aggregate
	expedited map[relay.Key]*tree                                 // those that sumUp processes next; see expedite
	neighbors aggregate.Neighbors                                 // the buffers of neighborsOf
	asking    asking
	confided  map[relay.Port]map[wire.Alias]rotunda.RoomID // the subscriptions of edges to confidential rooms
	planted   chan struct{}                                // capacity 1, a token when sumUp has not looked since a tree was made; never closed
	urgent    chan struct{}                                // capacity 1; holds a token after an urgent change of a part

	audiences map[rotunda.RoomID]int
	rankedAt  time.Time
}

// New checks the configuration and opens the sockets. It starts nothing: Run does.
func New(cfg Config) (*Mesh, error) {
	if cfg.Conn == nil || cfg.Roots == nil {
		return nil, errors.New("cascade: a socket and root certificates are required")
	}
	m := &Mesh{
		cfg: cfg, log: cfg.Logger, metrics: cfg.Metrics, wake: make(chan struct{}, 1), core: relay.New(cfg.Self.ID),
		peers: map[rotunda.NodeID]*peer{}, ports: map[relay.Port]*link.Link{}, pubs: map[relay.Key]*Publication{},
		wants: map[relay.Key]*want{}, takers: map[*relay.Stream]*want{}, due: map[*want]struct{}{},
		disturbed: make(chan struct{}, 1), urgent: make(chan struct{}, 1),
		floods: map[uint8]*flood.Core{}, heard: map[uint8]func(rotunda.NodeID, []byte){}, planted: make(chan struct{}, 1),
		trees: map[relay.Key]*tree{}, expedited: map[relay.Key]*tree{},
		asking: newAsking(cfg.Self.ID), confided: map[relay.Port]map[wire.Alias]rotunda.RoomID{},
	}
	if m.log == nil {
		m.log = slog.Default()
	}
	if m.metrics == nil {
		m.metrics = metrics.Discard()
	}
	m.regions.Store(&map[netip.AddrPort]rotunda.Region{})
	m.partition.Store(&plan.Partition{})
	if err := m.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("cascade: %w", err), cfg.Conn.Close())
	}
	m.look()
	return m, nil
}

func (m *Mesh) open() (err error) {
	self, conn := m.cfg.Self, m.cfg.Conn
	if self.Addresses.Cascade == "" {
		self.Addresses.Cascade = conn.LocalAddr().String()
		if a, err := netip.ParseAddrPort(self.Addresses.Cascade); err != nil || a.Addr().IsUnspecified() {
			return fmt.Errorf("other nodes cannot connect to %s: set an advertised address", self.Addresses.Cascade)
		}
	}
	m.endpoint, err = link.New(link.Config{
		Conn: conn, Self: peerauth.Identity{Region: self.Region, ID: self.ID}, Certificate: m.cfg.Certificate, Roots: m.cfg.Roots,
		Known: m.known, Serve: m.serveCall, Uplinked: m.acceptUplink, Revoked: m.Revoked, Network: m.cfg.Gossip.Network, Metrics: m.metrics,
		Watchdog: m.cfg.Watchdog, CutoffChanged: m.rerank, Newest: func(id rotunda.NodeID) *x509.Certificate { return m.gossip.Certificate(id) },
	})
	if err != nil {
		return err
	}
	m.gossip, err = gossip.New(m.cfg.Gossip, gossip.Node{
		Self: self, Certificate: m.cfg.Certificate, Roots: m.cfg.Roots, Revoked: m.Revoked, Metrics: m.metrics, Logger: m.log,
	})
	return err
}

// Run carries the mesh until ctx ends, then says goodbye; it returns after all its goroutines have ended and the sockets
// are closed. It must be called once.
func (m *Mesh) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.gossip.Run(gctx) })
	g.Go(func() error {
		return m.endpoint.Run(gctx, func(l *link.Link) {
			g.Go(func() error { m.carry(gctx, l); return nil })
		})
	})
	g.Go(func() error { return m.schedule(gctx, g) })
	g.Go(func() error { return m.sumUp(gctx) })
	g.Go(func() error { return m.awaitAnswers(gctx) })
	for range answerers {
		g.Go(func() error { return m.answerQuestions(gctx) })
	}
	return errors.Join(g.Wait(), m.endpoint.Close())
}

// Members is what this node knows of the mesh now, itself included, sorted by id. Members that died or left are listed for
// ten minutes.
func (m *Mesh) Members() []rotunda.Member { return m.gossip.Members() }

// SetLoad sets this node's load. A large change reaches the other nodes within seconds, and a small one within a minute.
func (m *Mesh) SetLoad(l rotunda.Load) { m.gossip.SetLoad(l) }

// SetHealth sets this node's health. A change reaches the other nodes within seconds.
func (m *Mesh) SetHealth(h rotunda.Health) { m.gossip.SetHealth(h) }

// SetInfo sets the description of this node's control log and services, which gossip carries to the other nodes.
func (m *Mesh) SetInfo(info rotunda.NodeInfo) { m.gossip.SetInfo(info) }

// SetControl announces whether this node stores the control log.
func (m *Mesh) SetControl(control bool) { m.gossip.SetControl(control) }

// SetDraining tells the mesh whether this node takes new work: a draining node is chosen as a relay only where there is
// no other, and streams move away from it.
func (m *Mesh) SetDraining(draining bool) { m.gossip.SetDraining(draining) }

// SetIdentity has this node prove itself by another certificate of its own, and believe others by other roots, from now on. Links
// that are up go on as they are, but for those whose peers the new roots do not prove: each is replaced by one to the same peer, without
// a pause, or ends. On an error nothing has changed.
func (m *Mesh) SetIdentity(certificate tls.Certificate, roots *x509.CertPool) error {
	if err := m.endpoint.SetIdentity(certificate, roots); err != nil {
		return err
	}
	if err := m.gossip.SetIdentity(certificate, roots); err != nil {
		return err
	}
	m.renew()
	return nil
}

// SetGossipKeys has gossip encrypted with the first key, and decrypted with all of them and no others.
func (m *Mesh) SetGossipKeys(keys [][]byte) error { return m.gossip.SetKeys(keys) }

// Serving is how many streams other nodes pull from this one now.
func (m *Mesh) Serving() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.Stats().Out
}

// RegionAt returns the region of the member that has the cascade or gossip address a, or "" if there is none.
func (m *Mesh) RegionAt(a netip.AddrPort) rotunda.Region { return (*m.regions.Load())[a] }

func (m *Mesh) known(a netip.AddrPort) bool { return m.RegionAt(a) != "" }

// look takes a new snapshot of the members, and returns their number. Only the scheduler calls it once the mesh runs.
func (m *Mesh) look() int {
	members := m.gossip.Members()
	changed := !slices.EqualFunc(m.members, members, func(a, b rotunda.Member) bool {
		return a.ID == b.ID && a.State == b.State && a.Region == b.Region && a.Addresses == b.Addresses && a.Edge == b.Edge
	})
	if changed {
		m.regions.Store(new(regionsByAddress(members)))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	drained := changed && drains(m.members, members)
	m.members = members
	if changed {
		m.overlays = nil
		m.spread(time.Now())
		wait.Notify(m.disturbed)
	}
	if drained { // it waits for those who pull from it
		m.replan(time.Now(), true)
	}
	for _, w := range m.wants {
		if w.key.Origin != m.cfg.Self.ID && w.stream.Path() == nil {
			m.plan(w, time.Now())
		}
	}
	return len(members)
}

// regionsByAddress maps the members' IP addresses to their regions. It does not resolve host names, because the result only saves a
// round trip and selects emulated delays.
func regionsByAddress(members []rotunda.Member) map[netip.AddrPort]rotunda.Region {
	regions := make(map[netip.AddrPort]rotunda.Region, 2*len(members))
	for _, n := range members {
		for _, s := range [...]string{n.Addresses.Cascade, n.Addresses.Gossip} {
			if a, err := netip.ParseAddrPort(s); err == nil {
				regions[netip.AddrPortFrom(a.Addr().Unmap(), a.Port())] = n.Region
			}
		}
	}
	return regions
}

// findMember searches members, which are sorted by ID.
func findMember(members []rotunda.Member, id rotunda.NodeID) (rotunda.Member, bool) {
	i, ok := slices.BinarySearchFunc(members, id, func(n rotunda.Member, id rotunda.NodeID) int { return cmp.Compare(n.ID, id) })
	if !ok {
		return rotunda.Member{}, false
	}
	return members[i], true
}

// drains reports whether a member is being drained now that was not before. A busy one may have been suspected until then.
func drains(before, now []rotunda.Member) bool {
	return slices.ContainsFunc(now, func(n rotunda.Member) bool {
		return n.State == rotunda.Draining && slices.ContainsFunc(before, func(old rotunda.Member) bool { return old.ID == n.ID && old.State != rotunda.Draining })
	})
}
