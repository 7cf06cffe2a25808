// Package node assembles one process of the mesh. It opens the sockets, joins the mesh, opens the control log, and starts the
// core's services and the features. It contains no policy: control/room authorizes commands, package rooms runs this
// node's part of each room, and package cascade routes frames.
//
// Read node.go first, then services.go. A node starts in two stages: New and Run start what works without the control log,
// and the services start once the log is open.
//
// Run returns only after everything that it started has ended. A Node's methods may be called concurrently.
package node

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/outbox"
	"rotunda/internal/dependency"
	"rotunda/internal/health"
	"rotunda/internal/jobstatus"
	"rotunda/internal/network"
	"rotunda/internal/problem"
	"rotunda/internal/wait"
	"rotunda/internal/watchdog"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/edge"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/internal/floods"
	"rotunda/node/internal/outcome"
	"rotunda/node/internal/quota"
	"rotunda/node/internal/tasks"
	"rotunda/node/media"
	"rotunda/node/membership"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/join"
	meshsettings "rotunda/node/ops/settings"
	"rotunda/node/ops/tlsreload"
)

// Options holds what a node needs besides its configuration.
type Options struct {
	Build    Build
	Logger   *slog.Logger
	Features []feature.Definition // usually Features(); nil starts only the core
	Env      env.Env              // the zero value uses the operating system

	// ConfigFile is the operator's configuration file, which backups include. It may be empty.
	ConfigFile string
	// Process lets the node follow the mesh's settings, and restart.
	Process meshsettings.Process
	// DroppedLogLines, if not nil, counts the lines that the output of Logger has dropped.
	DroppedLogLines func() uint64

	// IgnoreOverload and HandsEvery are passed to rooms.Config. Only tests set them.
	IgnoreOverload bool
	HandsEvery     time.Duration
	// IgnoreAnnouncements, if it returns true, makes the node receive log entries only from the log. Tests use it to make a node lag.
	IgnoreAnnouncements func() bool
	// IDSource, if not nil, replaces crypto/rand as the source of room IDs and event IDs. Tests use it to replay a seed.
	IDSource io.Reader
}

// Node is one process of the mesh. Create it with New, and then call Run once.
type Node struct {
	quota quota.Quota // set before the node runs

	cfg     config.Config // the configuration at startup
	opts    Options
	env     env.Env
	logger  *slog.Logger
	metrics *metrics.Set
	tasks   *tasks.Tasks
	began   time.Time
	ready   chan struct{} // closed when the node serves rooms

	certs        *tlsreload.Store
	isEdge       bool // according to the certificate at startup
	regionKeys   regionKeys
	names        *network.Cache // the network for the traffic within the mesh
	sockets      sockets
	media        *media.Server
	mesh         *cascade.Mesh
	uplink       *edge.Uplink // nil on a core node
	monitor      *cascade.Monitor
	watchdog     watchdog.Watchdog // of the media path
	outcomes     outcome.Recorder
	problems     problem.List
	verdict      atomic.Pointer[verdict]
	floods       floods.Floods
	jobs         *jobstatus.Board
	dependencies *dependency.Board
	reserve      *outbox.Reserve // disk space for offline decisions
	unique       *membership.Uniqueness
	members      *membership.Members
	peers        *membership.Peers
	drain        *drain.Drainer
	joins        *join.Service
	shared       *meshsettings.Service

	logPeer func(leaf *x509.Certificate) error // admits a permanent client of the log; nil admits all; set before the node runs
	leaving func(rotunda.NodeID) bool          // reports whether a node is being or has been removed; may be nil; set before the node runs

	reloading sync.Mutex               // serializes reloads with each other and with the start of the services
	settings  atomic.Pointer[settings] // replaced by each successful reload
	logStart  logStart
	voters    atomic.Pointer[health.VoterStatus] // set by watchLogRisk
	services  atomic.Pointer[services]           // nil until the control log is open

	control     atomic.Pointer[[]config.ControlNode] // the members of a growing log; nil until they have been read
	expiries    atomic.Pointer[[]tlsreload.Expiry]
	logDistance atomic.Pointer[logDistance]

	backupWarnings      atomic.Pointer[[]string]
	localBackupWarnings atomic.Pointer[[]string] // nil if this node keeps no local backups
	backsUpElsewhere    atomic.Bool              // see backup.Elsewhere
}

// New reads the files and opens the sockets specified in cfg, so that errors are reported before Run. cfg
// must come from config.Load or Config.WithDefaults.
func New(cfg config.Config, opts Options) (*Node, error) {
	configured := cfg
	cfg = withStoredControl(cfg)
	n := &Node{
		cfg: cfg, opts: opts, env: opts.Env.WithDefaults(), logger: opts.Logger.With("node", cfg.ID),
		metrics: metrics.New(opts.Build.Version, opts.Build.Revision), tasks: tasks.New(), began: time.Now(), ready: make(chan struct{}),
		reserve: outbox.NewReserve(filepath.Join(cfg.Data, "spare")),
	}
	n.verdict.Store(new(verdict))
	n.metrics.SetPlace(string(cfg.ID), string(cfg.Region))
	n.metrics.SetDroppedLogLines(opts.DroppedLogLines)
	n.jobs, n.dependencies = jobstatus.New(n.logAvailable), new(dependency.Board)
	n.metrics.SetDependencies(n.dependencies)
	var err error
	if n.certs, err = tlsreload.Open(cfg, n.env.Network, n.dependencies, n.metrics, n.logger); err != nil {
		return nil, err
	}
	n.isEdge = n.certs.Identity().Edge()
	if problems := cfg.EdgeProblems(); n.isEdge && len(problems) > 0 {
		return nil, problems
	}
	if err := n.reloadRegionKeys(n.certs.Identity(), cfg); err != nil {
		return nil, err
	}
	initial, err := n.loadSettings(cfg)
	if err != nil {
		return nil, err
	}
	n.names = n.openNames()
	if err := n.openSockets(); err != nil {
		return nil, errors.Join(err, n.closeSockets())
	}
	if err := n.openMesh(); err != nil {
		return nil, errors.Join(err, n.closeSockets())
	}
	n.drain = drain.New(drain.Config{
		Node: cfg.ID, Mesh: n.mesh, Members: n.members, Floods: n.floods, LogAvailable: n.logAvailable, Metrics: n.metrics, Logger: n.logger,
	})
	n.openJoins(configured)
	n.setSettings(initial)
	n.Reloaded(nil)
	n.refreshExpiries()
	n.registerProblems()
	n.publishHealth(n.members.View()) // so that the first scrape has all metrics
	return n, nil
}

// Run serves until ctx ends or the node has been drained. After drain.ErrRestart, the caller must start a new node.
func (n *Node) Run(ctx context.Context) error {
	defer n.names.Close()
	// The media server stops last, so that it can notify the clients of the sessions that end.
	mediaCtx, stopMedia := context.WithCancel(context.WithoutCancel(ctx))
	mediaDone := make(chan error, 1)
	go func() { mediaDone <- n.media.Run(mediaCtx) }()
	err := runAll(ctx,
		n.serveAdmin,
		n.exportProblems,
		func(ctx context.Context) error { n.watchdog.Run(ctx, n.logger); return nil },
		func(ctx context.Context) error { return n.unique.Run(ctx, n.mesh, n.certs.Identity().Autoscaled()) },
		func(ctx context.Context) error { return n.members.Run(ctx, n.ready, n.publishHealth) },
		func(ctx context.Context) error { return n.joins.Run(ctx, n.sockets.joins) },
		n.runSettings, n.monitor.Run, n.peers.Run, n.tasks.Run, n.refreshCandidates, n.watchCertificates, n.watchEtcd, n.monitorDisks,
		n.watchLogRisk, n.names.Run, n.runServices,
	)
	stopMedia()
	err = errors.Join(err, <-mediaDone)
	if ctx.Err() != nil || errors.Is(err, drain.ErrDrained) {
		n.logger.Info("stopped")
		return nil
	}
	return err
}

// runAll runs the functions concurrently. The first error cancels the others.
func runAll(ctx context.Context, all ...func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, run := range all {
		g.Go(func() error { return run(ctx) })
	}
	return g.Wait()
}

// Ready is closed when the node serves rooms.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Started reports whether Ready is closed.
func (n *Node) Started() bool {
	return wait.Closed(n.ready)
}

// Leave drains the node. Run returns when the drain completes, or shortly after the timeout. Leave reports false and does
// nothing if the node is still starting.
func (n *Node) Leave(timeout time.Duration) bool {
	if !n.Started() {
		return false
	}
	n.drain.Leave(timeout, false)
	return true
}

// Terminate is like Leave, for a permanent node that keeps its recordings. It returns when ctx ends or the caller must end Run's
// context, because the node is still starting or has outlasted the timeout.
func (n *Node) Terminate(ctx context.Context, timeout time.Duration) {
	if n.Started() {
		n.drain.Leave(timeout, true)
		wait.Sleep(ctx, timeout+time.Second) // an operator may cancel or extend the drain
	}
}

// AdminListeners returns the listeners of the admin port and of its local socket, which may be nil.
func (n *Node) AdminListeners() (port, local net.Listener) { return n.sockets.admin, n.sockets.local }
