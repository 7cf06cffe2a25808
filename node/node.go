// Package node assembles one process of the mesh: sockets, identity, the control log, the cascade, WebRTC and HTTP. It knows
// all the other packages and leaves the decisions to them: control/room says who may do what, package rooms runs this node's
// part of each room, cascade says where a frame goes.
//
// Run returns only after everything that it started has ended. A Node's methods may be called concurrently.
package node

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/gossip"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/feature/attendance"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/transcript"
	"rotunda/node/feature/webhook"
	"rotunda/node/identity"
	"rotunda/node/identity/acme"
	"rotunda/node/identity/autoscale"
	"rotunda/node/internal/geo"
	"rotunda/node/internal/tasks"
	"rotunda/node/media"
	"rotunda/node/rooms"
)

// Build says what is running; it goes into rotunda_build_info, the members list and logs.
type Build struct{ Version, Revision string }

// Node is one process of the mesh. Make it with New, then Run it once.
type Node struct {
	cfg     config.Config
	build   Build
	logger  *slog.Logger
	metrics *metrics.Set
	keys    atomic.Pointer[keys]
	// identity is this node's certificate and the authorities of the mesh.
	identity atomic.Pointer[identity.Node]
	door     atomic.Pointer[api.API] // nil until the control log is there

	sockets
	certificates   certificateState
	webCertificate atomic.Pointer[tls.Certificate] // of http.cert
	acme           *acme.Manager                   // nil: the page's certificate comes from no authority by itself
	log            atomic.Pointer[etcd.Log]        // nil while there is none
	logs           logAnnouncements                // of all nodes
	split          atomic.Pointer[logSplit]        // as it has been for some seconds; nil: not looked at yet
	waits          atomic.Pointer[string]          // what the log waits for before it opens; nil or empty: nothing
	begins         atomic.Pointer[bool]            // the log that this node keeps has nothing in it yet; nil: that is not known yet
	mesh           *cascade.Mesh
	monitor        *cascade.Monitor
	collector      collector                 // for the operator console
	audit          atomic.Pointer[audit.Log] // nil until there is a log
	known          knownNodes
	audible        atomic.Bool                        // while isolated: an unmuted speaker is connected here
	media          *media.Server                      // whoever listens or speaks
	addresses      mediaAddresses                     // where that is reached; owned by refreshCandidates once Run has begun
	control        atomic.Pointer[control.Control]    // nil until there is a log
	rooms          atomic.Pointer[rooms.Rooms]        // likewise
	recordings     atomic.Pointer[recording.Store]    // likewise
	attendance     atomic.Pointer[attendance.Service] // likewise
	transcripts    atomic.Pointer[transcript.Service] // likewise
	bg             *tasks.Tasks

	began   time.Time
	drain   drain
	regions identity.RegionKeys // none: this node has no part in fenced rooms

	geo     atomic.Pointer[geo.Locator]      // nil: no GeoIP redirects
	limits  atomic.Pointer[config.Limits]    // the newest
	targets atomic.Pointer[[]webhook.Target] // endpoints of the newest configuration
	hooks   atomic.Pointer[webhook.Hooks]    // nil until there is a log
	hands   time.Duration                    // how often rooms look whether those who wait are there; 0: as usual
	patient bool                             // it saves nothing where it is short of time: for tests on busy machines
	ready   chan struct{}                    // closed when the node serves
	unique  chan struct{}                    // closed when no other node has been found with this node's ID
	cleared chan struct{}                    // closed when such a node is unlikely; never after unique

	autoscaling autoscaling
	recognizer  *rooms.Recognizer // nil: none is configured
}

// keys is what tokens are signed and checked with.
type keys struct {
	signer  *token.Signer // nil: nobody gets a token here
	keyring *token.Keyring
	ids     []string // of those in the ring, sorted
}

// New reads the files and opens the sockets that cfg names, so that what is wrong with them is known before anything
// runs. cfg is one that config.Load returned, or WithDefaults of it.
func New(cfg config.Config, build Build, logger *slog.Logger) (*Node, error) {
	n := &Node{
		cfg: cfg, build: build, logger: logger.With("node", cfg.ID), metrics: metrics.New(build.Version, build.Revision),
		bg: tasks.New(), began: time.Now(), ready: make(chan struct{}), unique: make(chan struct{}), cleared: make(chan struct{}), drain: drain{orders: make(chan order, 1)},
	}
	id, err := identity.LoadNode(cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, time.Now())
	if err != nil {
		return nil, err
	}
	if id.ID != cfg.ID || id.Region != cfg.Region {
		return nil, fmt.Errorf("%s is the certificate of node %s in %s, not of %s in %s", cfg.TLS.Cert, id.ID, id.Region, cfg.ID, cfg.Region)
	}
	n.identity.Store(id)
	n.metrics.CertExpiry.With(certNode).Set(unix(id.RenewBy()))
	if cfg.HTTP.Cert != "" {
		if err := n.loadWebCertificate(cfg.HTTP); err != nil {
			return nil, err
		}
	}
	if len(cfg.ACME.Hosts) > 0 {
		if n.acme, err = n.openACME(); err != nil {
			return nil, err
		}
	}
	n.Reloaded(nil)
	if cfg.TLS.Region != "" {
		if n.regions, err = id.LoadRegionKeys(cfg.TLS.Region, time.Now()); err != nil {
			return nil, err
		}
	}
	k, err := loadKeys(cfg.Tokens)
	if err != nil {
		return nil, err
	}
	n.keys.Store(&k)
	locator, err := openGeoIP(cfg.GeoIP)
	if err != nil {
		return nil, err
	}
	n.applyGeoIP(locator)
	n.metrics.SetRegion(string(cfg.Region))
	if err := n.openSockets(id); err != nil {
		return nil, errors.Join(err, n.closeSockets())
	}
	if err := errors.Join(n.takeLimits(cfg.Limits), n.applyTargets(cfg.Webhooks), n.openRecognizer()); err != nil {
		return nil, errors.Join(err, n.closeSockets())
	}
	n.monitor = cascade.NewMonitor(n.mesh, n.logAvailable)
	n.loadMembers()
	return n, nil
}

func loadKeys(cfg config.Tokens) (keys, error) {
	var k keys
	public := map[string]ed25519.PublicKey{}
	if cfg.SigningKey != "" {
		kid, private, err := identity.LoadSigningKey(cfg.SigningKey)
		if err != nil {
			return k, err
		}
		public[kid] = private.Public().(ed25519.PublicKey)
		if k.signer, err = token.NewSigner(kid, private); err != nil {
			return k, err
		}
	}
	for _, file := range cfg.Verify {
		kid, key, err := identity.LoadVerifyKey(file)
		if err != nil {
			return k, err
		}
		public[kid] = key
	}
	var err error
	k.ids = slices.Sorted(maps.Keys(public))
	k.keyring, err = token.NewKeyring(public)
	return k, err
}

func (n *Node) openMesh(id *identity.Node) (*cascade.Mesh, error) {
	gossipKeys, err := identity.LoadGossipKeys(n.cfg.Gossip.KeyFile)
	if err != nil {
		return nil, err
	}
	links, err := listenUDP(n.cfg.Cascade.Listen)
	if err != nil {
		return nil, fmt.Errorf("cascade.listen: %w", err)
	}
	var delay func(rotunda.Region) time.Duration
	if len(n.cfg.WAN) > 0 {
		delay = func(to rotunda.Region) time.Duration { return n.cfg.WAN[to] }
	}
	mesh, err := cascade.New(cascade.Config{
		Self: n.self(), Certificate: id.Certificate, Roots: id.Roots, Conn: links,
		Gossip: gossip.Config{
			Listen: n.cfg.Gossip.Listen, Advertise: n.cfg.Gossip.Advertise, Keys: gossipKeys, Label: n.cfg.Gossip.Label,
			Seeds: n.cfg.Gossip.Seeds, Hold: n.cleared,
		},
		Delay: delay, Sum: rooms.MergeAggregates, Join: rooms.JoinAnswers, Answer: n.passing, Fence: n.fence, Metrics: n.metrics, Logger: n.logger,
	})
	if err != nil {
		return nil, errors.Join(err, links.Close())
	}
	return mesh, nil
}

// passing is what this node says of a room that it only hands on.
func (n *Node) passing(id rotunda.RoomID, question []byte) []byte {
	return rooms.RelayAnswer(n.cfg.ID, n.cfg.Region, n.mesh, id, question)
}

// ways says by how many ways a room's program travels to this node, and the microphones that are mixed into one here: the room
// has the say, where it says anything.
func (n *Node) ways(h room.Hitless) []cascade.Option {
	if h == room.HitlessUnsaid {
		h = room.Hitless(n.cfg.Cascade.Hitless)
	}
	if h == room.HitlessOff {
		return nil
	}
	return []cascade.Option{cascade.Hitless}
}

// self is this node as the others see it.
func (n *Node) self() rotunda.Member {
	return rotunda.Member{
		ID: n.cfg.ID, Region: n.cfg.Region, Version: n.build.Version, Control: n.cfg.IsControl(), Ephemeral: n.identity.Load().Autoscaled(),
		Addresses: rotunda.Addresses{HTTP: n.cfg.HTTP.URL, Cascade: n.cfg.Cascade.Advertise},
	}
}

// Ready is closed when the node serves rooms.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Addresses are where the node's page and admin endpoints are, as opened: with the port that the system chose where the
// configuration says 0.
func (n *Node) Addresses() (web, admin net.Addr) { return n.web.Addr(), n.admin.Addr() }

// Run serves until ctx ends, or an operator has had the node drained. What can be seen from outside starts in the order in which it is useful: health first, the
// mesh and the log side by side, the doors when both are there.
func (n *Node) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.serveAdmin(gctx) })
	g.Go(func() error { return n.runMesh(gctx) })
	g.Go(func() error { return n.dropExpired(gctx) })
	g.Go(func() error { return n.serveJoins(gctx) })
	g.Go(func() error { return n.reportIssuerExpiry(gctx) })
	g.Go(func() error { return n.monitor.Run(gctx) })
	g.Go(func() error { return n.watchHealth(gctx) })
	g.Go(func() error { return n.bg.Run(gctx) })
	g.Go(func() error { return n.refreshCandidates(gctx) })
	g.Go(func() error { return n.watchCertificates(gctx) })
	g.Go(func() error { return n.watchLogIdentity(gctx) })
	g.Go(func() error { return n.serve(gctx) })
	mctx, stopMedia := context.WithCancel(context.WithoutCancel(ctx)) // to the end: who leaves is to be told
	media := make(chan error, 1)
	go func() { media <- n.media.Run(mctx) }()
	err := g.Wait()
	stopMedia()
	err = errors.Join(err, <-media)
	if ctx.Err() != nil || errors.Is(err, errDrained) {
		n.logger.Info("stopped")
		return nil
	}
	return err
}

// serve opens the log and then the doors.
func (n *Node) serve(ctx context.Context) error {
	log, err := n.openLog(ctx)
	if err != nil {
		return fmt.Errorf("control log: %w", err)
	}
	n.log.Store(log)
	defer func() {
		n.log.Store(nil)
		if err := log.Close(); err != nil {
			n.logger.Warn("the control log did not close cleanly", "error", err)
		}
	}()
	store, pictures, err := n.openPeople(log)
	if err != nil {
		return err
	}
	defer pictures.Close()
	ring, err := n.openFences(log)
	if err != nil {
		return err
	}
	decisions := control.New(n.controlConfig(log, store, ring))
	n.control.Store(decisions)
	hooks, notifier, actions := n.openWebhooks(log, decisions), n.openPush(log, decisions, store), n.openAudit(log)
	kept, err := n.openRecordings(decisions, store)
	if err != nil {
		return err
	}
	n.answerNeighbours(decisions, kept.Store)
	here := rooms.New(rooms.Config{
		Node: n.cfg.ID, Region: n.cfg.Region, Control: decisions, Recordings: kept.Store, Mesh: n.mesh, Members: n.Members, Monitor: n.monitor, Media: n.media, SubscribeOptions: n.ways, Tasks: n.bg, Profile: store.Profile, Forgotten: store.Forgotten, Refused: store.Refused,
		Players: func() int { return n.limits.Load().Players }, SocketLimits: n.socketLimits, BotsShown: n.peersSupport(func(a logAnnouncement) bool { return a.Bots }), Recognizer: n.recognizer, OnCaption: n.transcribe, ListenerCountsKind: floodListenerCounts, HandsEvery: n.hands, IgnoreOverload: n.patient, Metrics: n.metrics, Logger: n.logger,
	})
	n.rooms.Store(here)
	accounts, err := n.signIn()
	if err != nil {
		return err
	}
	defer accounts.Close()
	stopping, stop := context.WithCancel(ctx) // before anybody's stream ends
	defer stop()
	door, err := api.New(api.Config{
		Control: decisions, People: store, Pictures: pictures, Presence: here, Replay: here, Captions: here, CaptionRecognizer: n.recognizerAvailable, InterpretationReady: n.peersSupport(func(a logAnnouncement) bool { return a.Channels }), Recordings: kept, Transcripts: n.openTranscripts(log, decisions, store), Attendance: n.openAttendance(log, decisions, store, here), Webhooks: hooks, Push: notifier, Mesh: clientMesh{n.mesh, n.monitor}, Lost: n.lostMembers, Self: n.self(),
		Keyring: n.keys.Load().keyring, Signer: n.keys.Load().signer, Guests: n.cfg.Tokens.Guests, Creator: api.Creator(n.cfg.Tokens.CreateRooms),
		Visibility: room.Visibility(n.cfg.Rooms.Visibility), PrivateRooms: n.peersSupport(func(a logAnnouncement) bool { return a.Private }),
		SignIn: accounts, PublicURL: n.cfg.HTTP.PublicURL, Stopping: stopping.Done(), Operations: operations{n, store}, Audit: actions, Metrics: n.metrics, Logger: n.logger, Address: api.Behind(n.cfg.HTTP.Proxies()),
	})
	if err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	for _, run := range []func(context.Context) error{decisions.Run, kept.Run, store.Run, hooks.Run, notifier.Run, actions.Run, n.attendance.Load().Run, n.transcripts.Load().Run} {
		g.Go(func() error { return run(gctx) })
	}
	g.Go(func() error { return n.publishRegion(gctx, ring) })
	g.Go(func() error { return n.announceRecordings(gctx, decisions, kept.Store) })
	g.Go(func() error { return n.endRefused(gctx, store, door) })
	if err := n.opened(door); err != nil {
		return err
	}
	n.hearOrders()
	g.Go(func() error { defer stop(); return n.obey(gctx, door) })
	g.Go(func() error { return n.evacuate(gctx, door, here) })
	g.Go(func() error { return n.reportLoad(gctx, store) })
	g.Go(func() error { return here.ExchangeListenerCounts(gctx) })
	podcasts := &feeds{node: n, recordingService: kept, cache: map[rotunda.UserID]feed{}}
	g.Go(func() error { return n.openDoor(gctx, door, podcasts) })
	g.Go(func() error { return n.takePart(gctx, store, here) })
	return g.Wait()
}

// takePart joins the mesh and carries rooms, until ctx ends.
func (n *Node) takePart(ctx context.Context, store *people.Store, here *rooms.Rooms) error {
	select {
	case <-store.Ready(): // until then nobody is believed
	case <-ctx.Done():
	}
	if err := n.announce(ctx); err != nil {
		return err
	}
	return here.Run(ctx)
}

func (n *Node) controlConfig(log eventlog.Log, store *people.Store, ring *residency.Ring) control.Config {
	keep, _ := n.cfg.Rooms.Keep.Duration() // Load has checked both
	record, _ := n.cfg.Rooms.KeepRecord.Duration()
	return control.Config{
		Retention: control.Retention{Keep: keep, Record: record, Replays: n.cfg.Recording.Retention()}, PeersCompatible: func() bool { return n.logs.allAnnounced(n.mesh.Members()) },
		Now: n.mesh.Now, Log: people.Rooms(log), Node: n.cfg.ID, Region: n.cfg.Region, Fence: ring, CheckpointFile: filepath.Join(n.cfg.Data, "witness"), Outage: n.outage("outbox", floodOfflineDecision),
		Neighbours: n.neighbours(), Streams: map[rotunda.RoomID]control.RepairFunc{people.Chain: store.Repair, residency.Chain: ring.Repair, webhook.Stream: n.repairWebhooks, audit.Stream: n.repairAudit, autoscale.Stream: n.repairJoinTokens},
		DeliveryPending: func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool {
			return n.hooks.Load().DeliveryPending(ctx, id, upTo)
		}, UserGone: userGone(store), RecordingAllowed: n.cfg.Recording.Allowed, PruneRows: n.pruneRows, Metrics: n.metrics, Logger: n.logger,
	}
}

// opened makes the API known to the rest of the node.
func (n *Node) opened(door *api.API) error {
	n.door.Store(door)
	k := n.keys.Load() // a reload may have come between
	return errors.Join(door.SetKeys(k.keyring, k.signer), n.takeLimits(*n.limits.Load()))
}

// loadEvery is how often a node tells the others how busy it is.
const loadEvery = time.Second

// age is how long ago since was, in seconds; 0: never, or not yet by this node's clock.
func age(now, since time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(0, now.Sub(since).Seconds())
}

// reportLoad keeps the mesh and the metrics told of how many sessions there are, and the metrics of what waits for the operator.
func (n *Node) reportLoad(ctx context.Context, store *people.Store) error {
	t := time.NewTicker(loadEvery)
	defer t.Stop()
	var cpu cpuMeter
	sampled := time.Now()
	for {
		open := n.rooms.Load().Sessions()
		listeners := open.Listeners + open.Players + open.Sockets
		n.metrics.Listeners.Set(float64(listeners))
		elapsed := time.Since(sampled)
		sampled = sampled.Add(elapsed)
		n.metrics.ListenerSeconds.Add(float64(listeners) * elapsed.Seconds())
		n.metrics.Transports.With("http").Set(float64(open.Players))
		n.metrics.Transports.With("websocket").Set(float64(open.Sockets))
		n.metrics.Transcoded.Set(float64(open.Transcoded))
		n.metrics.TranscodedLimit.Set(float64(n.socketLimits().Transcoded))
		n.metrics.Speakers.Set(float64(open.Speakers))
		waiting, since := store.Waiting()
		n.metrics.ClockSkew.Set(n.mesh.ClockSkew().Seconds())
		n.metrics.Reports.Set(float64(waiting))
		n.metrics.ReportAge.Set(age(time.Now(), since))
		n.mesh.SetLoad(rotunda.Load{Listeners: uint32(listeners), Speakers: uint32(open.Speakers), CPU: cpu.share(time.Now())})
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
	}
}
