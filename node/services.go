package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/api/routes"
	"rotunda/control/audit"
	"rotunda/control/auth/oidc"
	"rotunda/control/avatar"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/outbox"
	"rotunda/control/people"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/edge"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/internal/floods"
	"rotunda/node/internal/geo"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/join"
	"rotunda/node/ops/logadmin"
	"rotunda/node/rooms"
	"rotunda/node/webserver"
)

// services are the parts of a node that need the control log.
type services struct {
	expiry       *expiry.Clock
	log          env.Log
	logAdmin     *logadmin.Admin // nil unless the log is etcd
	logClosed    atomic.Bool
	keyPublished atomic.Bool // the log has this region's key
	people       *people.Store
	avatars      *avatar.Store
	ledger       *budget.Ledger
	lines        *webserver.Lines
	waiting      atomic.Int64   // listeners in the lines, at the last report of the load
	signIn       *oidc.Provider // nil unless oidc.issuer is set
	residency    *residency.Ring
	audit        *audit.Log
	control      *control.Control
	access       *access.Registry
	rooms        *rooms.Rooms
	features     feature.Set
	api          *api.API
	gateway      *edge.Gateway // nil on an edge
	policy       apiPolicy
	admin        *http.ServeMux // the routes of the admin port that need the services
}

// runServices opens the control log, and runs the services and features until ctx ends.
func (n *Node) runServices(ctx context.Context) error {
	if err := n.checkRestored(ctx); err != nil {
		return err
	}
	log, err := n.openLog(ctx)
	if err != nil {
		return fmt.Errorf("control log: %w", err)
	}
	s := &services{log: log}
	defer s.close(n.logger)
	n.backUpBeforeStart(ctx, log)
	stopping, stop := context.WithCancel(ctx) // canceled before the event streams end, so that they can notify their clients
	defer stop()
	if err := n.openCore(s); err != nil {
		return err
	}
	if err := n.openFeatures(s); err != nil {
		return err
	}
	if err := n.openAPI(s, stopping.Done()); err != nil {
		return err
	}
	if err := n.recoverSharedLog(ctx, s); err != nil {
		return fmt.Errorf("control log: %w", err)
	}
	if err := n.publish(s); err != nil {
		return err
	}
	return runAll(ctx, append(n.roleTasks(s),
		s.expiry.Run, s.control.Run, s.people.Run, s.features.Run, s.access.Run,
		n.publishRegionKey, n.reportLoad, n.serveWeb, n.certs.RunACME, n.serveRooms, n.applyRevocations,
		func(ctx context.Context) error { defer stop(); return n.runDrain(ctx) },
		func(ctx context.Context) error { return n.drain.Evacuate(ctx, n.monitor) },
	)...)
}

// openCore creates the services that every node has.
func (n *Node) openCore(s *services) (err error) {
	s.expiry = n.openExpiry()
	if err := n.openPeople(s); err != nil {
		return err
	}
	if s.residency, err = n.openResidency(s.log); err != nil {
		return err
	}
	s.audit = audit.New(audit.Config{
		Log: s.log, Node: n.cfg.ID, Available: n.logAvailable,
		Outage: n.outbox("audit", floods.Audit), Disk: n.env.Files, Jobs: n.jobs, Now: n.mesh.Now, Logger: n.logger,
	})
	s.ledger = budget.New(s.log.Table(budget.Stream), n.jobs, n.mesh.Now)
	s.control = control.New(n.controlConfig(s))
	s.access, s.lines = access.New(s.control, s.people), webserver.NewLines(n.metrics)
	var awaitCore func(context.Context) error
	if n.isEdge {
		awaitCore = n.uplink.AwaitCore
	}
	s.rooms = rooms.New(rooms.Config{
		Node: n.cfg.ID, Region: n.cfg.Region, Control: s.control, Mesh: n.mesh, Members: n.members.List, Monitor: n.monitor, AwaitCore: awaitCore,
		Media: n.media, SubscribeOptions: n.subscribeOptions, Tasks: n.tasks, NewTimer: n.env.NewTimer,
		Profile: s.people.Profile, Access: s.access,
		Players: func() int { return n.settings.Load().cfg.Limits.Players }, SocketLimits: n.socketLimits,
		ListenerCountsKind: floods.ListenerCounts, Quality: n.quality(), Outcomes: &n.outcomes,
		HandsEvery: n.opts.HandsEvery, IgnoreOverload: n.opts.IgnoreOverload, Watchdog: &n.watchdog, Metrics: n.metrics, Logger: n.logger,
	})
	s.rooms.Observe(s.lines.Observe)
	return nil
}

func (n *Node) quality() room.QualityLimits {
	return room.QualityLimits{Default: room.Quality(n.cfg.Rooms.Quality), Max: room.Quality(n.cfg.Rooms.QualityMax)}
}

// controlConfig configures the control plane. Its hooks read s.features, which is set before the control plane runs.
func (n *Node) controlConfig(s *services) control.Config {
	var upstream func(context.Context, control.UpstreamCommand) (uint64, error)
	if n.isEdge {
		upstream = n.uplink.Command
	}
	return control.Config{
		Log: eventlog.RoomsOnly(s.log), Node: n.cfg.ID, Region: n.cfg.Region, Fence: s.residency, Now: n.mesh.Now, ClockKnown: n.Started, Upstream: upstream,
		CheckpointFile: filepath.Join(n.cfg.Data, "witness"), Outage: n.outbox("outbox", floods.OfflineDecision), Disk: n.env.Files,
		Neighbours: &control.Neighbours{Members: n.mesh.Cores, Call: n.mesh.Call, Announce: n.announce}, PeerEntries: s.peerEntries,
		Retention: n.cfg.Retention(), Expiry: s.expiry,
		Erased: s.people.WasErased, ListenByRoom: !n.isEdge && len(n.logConfig().Endpoints) > 0,
		Deletions: s.people, Teams: s.people, UserGone: s.userGone, CurrentName: s.people.CurrentName, RecordingAllowed: n.cfg.Recording.Allowed,
		Streams: map[rotunda.RoomID]control.RepairFunc{
			people.Chain: s.people.Repair, residency.Chain: s.residency.Repair, audit.Stream: s.audit.Repair, join.Stream: n.joins.Repair,
		},
		DeliveryPending: func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool {
			return s.features.Pending(ctx, id, upTo)
		},
		PruneRows: func(ctx context.Context, state *room.State) error { return s.features.Prune(ctx, state) },
		Jobs:      n.jobs, Metrics: n.metrics, Logger: n.logger, Rand: n.opts.IDSource,
	}
}

// openFeatures opens the features on top of the core.
func (n *Node) openFeatures(s *services) error {
	host := &feature.Host{
		Config: n.cfg, Env: n.env, Node: n, Edge: n.isEdge, Log: s.log, Control: s.control, People: s.people, Audit: s.audit, Rooms: s.rooms,
		Mesh: n.mesh, Members: n.members, Peers: n.peers, Drain: n.drain, Tasks: n.tasks, Jobs: n.jobs, Metrics: n.metrics, Logger: n.logger,
		Dependencies: n.dependencies, Problems: &n.problems, RegionSecrets: n.regionKeys.secrets, Expiry: s.expiry, Avatars: s.avatars,
	}
	if err := host.Open(n.opts.Features); err != nil {
		return err
	}
	s.features = host.Features
	for stream, repair := range s.features.Streams() {
		s.control.AddStream(stream, repair)
	}
	return nil
}

// openAPI creates the API and the admin routes of the core and the features.
func (n *Node) openAPI(s *services, stopping <-chan struct{}) (err error) {
	keys := n.settings.Load().keys
	var renew func(rotunda.UserID, string) (string, error)
	if n.isEdge {
		renew = n.uplink.Renew
	}
	s.api, err = api.New(api.Config{
		Control: s.control, People: s.people, Access: s.access, Pictures: s.avatars, Presence: s.rooms, Replay: s.rooms, Audit: s.audit,
		Mesh: clientMesh{n.mesh, n.monitor}, Lost: n.lostMembers, Self: n.self(), AudioLate: n.media.Late,
		Keyring: keys.keyring, Signer: keys.signer, RenewAtCore: renew, SignIn: s.signIn, Guests: n.cfg.Tokens.Guests,
		PrivateAtCore: n.cfg.Rooms.PrivateAt == "core",
		Creator:       api.Creator(n.cfg.Tokens.CreateRooms), Visibility: room.Visibility(n.cfg.Rooms.Visibility), Quality: n.quality(),
		PublicURL: n.cfg.HTTP.PublicURL, Address: api.Behind(n.cfg.HTTP.Proxies()), Stopping: stopping,
		Log: s.log, Ledger: s.ledger, Now: n.mesh.Now, Metrics: n.metrics, Logger: n.logger,
		Extensions: append([]api.Extension{routes.Extension()}, s.features.API()...),
	})
	n.openGateway(s)
	s.logAdmin = n.openLogAdmin(s)
	s.admin = n.serviceAdminRoutes(s)
	return err
}

// publish makes the services known to the rest of the node, and to the other nodes.
func (n *Node) publish(s *services) error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	if err := s.apply(n.settings.Load()); err != nil { // the configuration may have been reloaded meanwhile
		return err
	}
	holder, _ := feature.Find[drain.Holder](s.features)
	segmenter, _ := feature.Find[drain.Segmenter](s.features)
	n.drain.Attach(drain.Services{API: s.api, Rooms: s.rooms, Holder: holder, Segmenter: segmenter})
	n.services.Store(s)

	calls := peercall.Join(s.features.Calls(), s.control.Calls(), n.shared.Calls(), n.certs.Calls(), n.peers.Calls(), webserver.Calls())
	n.mesh.OnCall(func(ctx context.Context, from peerauth.Peer, request []byte) ([]byte, error) {
		return calls.Serve(ctx, n.callerOf(ctx, s, from), request)
	})
	n.floods.ReceiveSealed(floods.OfflineDecision, s.control.ReceiveDecision)
	floods.Receive(n.floods, floods.Entries, n.receiveAnnouncement)
	n.floods.ReceiveSealed(floods.Refusal, s.people.Heard)
	n.floods.ReceiveSealed(floods.Audit, s.audit.Receive)
	return nil
}

// serveWeb serves the public port until ctx ends.
func (n *Node) serveWeb(ctx context.Context) error {
	s := n.services.Load()
	replays, _ := feature.Find[webserver.Replays](s.features)
	overflow, _ := feature.Find[webserver.Overflow](s.features)
	return webserver.Serve(ctx, webserver.Config{
		Node: n.cfg, Version: n.opts.Build.ID(), TLS: n.certs.WebTLS(),
		Listen: func(secure *tls.Config) net.Listener { return n.reserveDescriptors(n.sockets.web, true, secure) },
		API:    s.api, Control: s.control, Rooms: s.rooms, Media: n.media, Mesh: n.mesh, Lines: s.lines, Replays: replays,
		Attach: n.attachWeb, Started: n.Started, Draining: n.drain.Draining, Outcomes: &n.outcomes,
		NotReady: func() string { cause, _ := n.unready(time.Now()); return cause },
		CDN:      func() string { return n.settings.Load().cfg.HTTP.CDNURL }, Overflow: overflow,
		GeoIP:   func() *geo.Locator { return n.settings.Load().geoIP },
		Metrics: n.metrics, Logger: n.logger,
	})
}

// serveJoins waits until the node is ready, and then admits other nodes until ctx ends.
func (n *Node) serveJoins(ctx context.Context) error {
	if !wait.Receive(ctx, n.ready) {
		return nil
	}
	s := n.services.Load()
	if revoked := s.people.RevokedNodes(); len(revoked) > 0 { // applyRevocations may not have run yet
		n.mesh.SetRevoked(revoked)
	}
	return n.joins.Admit(ctx, s.log)
}

// outbox configures an outbox in the data directory.
func (n *Node) outbox(dir string, kind uint8) *outbox.Config {
	cfg := n.floods.Outbox(filepath.Join(n.cfg.Data, dir), kind)
	cfg.Reserve = n.reserve
	return cfg
}

// close releases what the services have opened.
func (s *services) close(logger *slog.Logger) {
	s.signIn.Close()
	if s.avatars != nil {
		s.avatars.Close()
	}
	s.logClosed.Store(true)
	if err := s.log.Close(); err != nil {
		logger.Warn("the control log did not close cleanly", "error", err)
	}
}
