// Package push stores followers and reminders, and sends their Web Push notifications.
//
// Followers are rows of a table in the control log's store. Nodes read them on demand and do not keep them in memory.
// Every node derives the tasks that are due from the room directory. One node claims a task as a job by appending to a
// stream, and saves its cursor there once a second. If it dies, another node resumes from that cursor. A repeated
// message has the same topic and tag, so it replaces the first, except on iOS. ADR 29 describes the design, and FORMATS.md the stored formats.
//
// Invariant: a message is sent only while its room is in the state that the message announces, and only to a user who
// may know of the room.
//
// A Notifier is safe for concurrent use. Its goroutines end when Run returns.
package push

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control"
	"rotunda/control/delivery"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/internal/dependency"
	"rotunda/internal/jobstatus"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/feature/push/jobs"
)

// Streams of the control log.
const (
	KeyStream rotunda.RoomID = "_push_key" // holds the VAPID key; the table belongs to it
	JobStream rotunda.RoomID = "_push"
)

// DefaultStorageMax is the default of Config.StorageMax.
const DefaultStorageMax = 256 << 20

// tableTimeout is the timeout for one read or update of the table.
const tableTimeout = 3 * time.Second

var (
	// ErrDisabled means that this node does not send push notifications.
	ErrDisabled = errors.New("push notifications are disabled")
	// ErrLimit means that the user or the mesh has reached a limit.
	ErrLimit = errors.New("limit reached")
)

// Config configures a Notifier. Log, Table, Rooms, People and Node are required.
type Config struct {
	Log     eventlog.Log
	Table   eventlog.Table // the table of KeyStream
	Rooms   *control.Control
	People  *people.Store
	Node    rotunda.NodeID
	Network network.Network // nil means the system's

	Contact    string            // the operator's mailto: or https: address
	Services   []webpush.Service // the allowed push services; if empty, nothing is sent
	Networks   []netip.Prefix    // private networks that the services may be in
	StorageMax int64             // limit of the table's size in bytes; 0 means DefaultStorageMax
	// Followed is called when a user has begun to follow a host. It may be nil.
	Followed func(host, follower rotunda.UserID)
	// RegionSecrets is feature.Host.RegionSecrets, or nil. The secrets hide the hosts of rooms that are restricted to regions.
	RegionSecrets func() [][]byte

	Members      func() []rotunda.Member // nil for a standalone node
	Jobs         *jobstatus.Board        // receives the results of compactions; may be nil
	Dependencies *dependency.Board       // receives the results of deliveries; may be nil
	Now          func() time.Time        // nil: time.Now
	Horizon      func() time.Time        // by which idle users and old reminders expire; nil: Now
	Metrics      *metrics.Set            // nil disables metrics
	Logger       *slog.Logger            // nil disables logging
}

// Notifier manages followers and sends notifications on this node. Methods that access the log can return errors that
// wrap delivery.ErrUnavailable or delivery.ErrUnknownOutcome.
type Notifier struct {
	cfg      Config
	store    *delivery.Store[jobs.State, jobs.Entry]
	client   *http.Client
	services map[webpush.Service]*service // never changed after New
	peers    delivery.Peers               // set by Run
	key      keyCache
	counts   *lru.Cache[rotunda.UserID, followerCount]
	refusals refusedOrigins
	writing  [buckets]wait.Mutex // keeps this node's writes to one bucket from conflicting
}

// New returns a Notifier. It panics if a required field of cfg is missing.
func New(cfg Config) *Notifier {
	if cfg.Log == nil || cfg.Table == nil || cfg.Rooms == nil || cfg.People == nil || cfg.Node == "" {
		panic("push: Config requires Log, Table, Rooms, People and Node")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Horizon == nil {
		cfg.Horizon = cfg.Now
	}
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.StorageMax = cmp.Or(cfg.StorageMax, DefaultStorageMax)
	n := &Notifier{cfg: cfg, client: delivery.NewClient(cfg.Network, cfg.Networks, parallelMax), services: map[webpush.Service]*service{}}
	n.counts, _ = lru.New[rotunda.UserID, followerCount](countsCached) // fails only for a size below 1
	for _, name := range cfg.Services {
		n.services[name] = &service{name: name, slots: make(chan struct{}, parallelMax), retrying: map[string]int{}}
	}
	n.store = delivery.NewStore(delivery.StoreConfig[jobs.State, jobs.Entry]{
		Log: cfg.Log, Stream: JobStream, New: jobs.NewState, Apply: (*jobs.State).Apply, Now: cfg.Now, Jobs: cfg.Jobs,
		Valid: func(s *jobs.State) bool { return s.Jobs != nil && s.Announced != nil },
		Stamp: func(e *jobs.Entry, at time.Time) { e.At = at },
		Report: func(err error) {
			cfg.Logger.Warn("push: failed to read or compact the job stream in the control log", "error", err)
		},
	})
	return n
}

// Run sends notifications and deletes obsolete rows until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	defer n.client.CloseIdleConnections()
	n.peers = delivery.Peers{Self: n.cfg.Node, Members: n.cfg.Members, Now: n.cfg.Now, Started: n.cfg.Now()}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { n.store.Run(ctx) })
	for _, ready := range []<-chan struct{}{n.store.Ready(), n.cfg.People.Ready()} {
		if !wait.Receive(ctx, ready) {
			return nil
		}
	}
	running.Go(func() { n.scrub(ctx) })
	n.supervise(ctx, &running)
	return nil
}

// scrubEvery is how often the history of the job stream is deleted, because its cursors name followers.
const scrubEvery = 10 * time.Minute

func (n *Notifier) scrub(ctx context.Context) {
	var scrubbed uint64
	for wait.Sleep(ctx, scrubEvery) {
		seq := n.store.Tail().At.Seq
		if seq == scrubbed || !n.cfg.Rooms.Maintains(JobStream) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		err := n.store.Finalize(limited)
		cancel()
		if n.cfg.Jobs.Record(jobstatus.StreamCompaction, string(JobStream), err); err == nil {
			scrubbed = seq
		}
	}
}
