// Package webhook delivers room events to external servers, following Standard Webhooks 1.0.
//
// The rooms' logs serve as the queue. An endpoint's progress is a log revision plus a sequence number for each room
// that is behind or ahead of it, and is stored in a separate stream of the log. One node at a time sends to an
// endpoint; it claims that role by appending to the stream. If it dies, another node resumes from the last checkpoint
// and resends later messages with the same IDs. Package queue schedules the deliveries.
//
// An endpoint's deliveries are split into shards, each with its own sender and checkpoint. One shard covers all
// unrestricted rooms. Rooms that are restricted to a set of regions (a residency) have one shard per residency. Only
// nodes in those regions send their events, and only to endpoints in those nodes' own configuration.
//
// Invariant: an endpoint receives every event of a room in log order, or a snapshot of the room in place of events that
// have been compacted.
//
// Endpoints with a format receive announcements instead of events; see announcer.
//
// Hooks is safe for concurrent use. Its goroutines end when Run returns.
package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
	"rotunda/internal/jobstatus"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/feature/webhook/announce"
	"rotunda/node/feature/webhook/queue"
)

const (
	// senderCheckEvery is how often a node checks that an endpoint's sender is still alive.
	senderCheckEvery = time.Second
	// BodyMax is the maximum size of a message body, in bytes.
	BodyMax = 20_000
)

// Target is an endpoint defined in the configuration.
type Target struct {
	URL      string
	Events   []string // event types to send; empty means all
	Secrets  []Secret
	Networks []netip.Prefix // private networks that the endpoint may be in

	Headers http.Header    // extra request headers; see ParseHeaders
	Roots   *x509.CertPool // trusted certificate authorities; nil means the system's
	Proxy   *url.URL       // nil means Config.Proxy
	Direct  bool           // ignore Config.Proxy

	Announce announce.Endpoint // set if the endpoint has a format; it then receives announcements instead of events
}

func (t Target) announces() bool { return t.Announce.Format != "" }

// ID returns the target's ID. It depends only on the URL, so it is the same in every configuration. It does not depend
// on the URL's user name and password, so changing them keeps the pending deliveries.
func (t Target) ID() string {
	sum := sha256.Sum256([]byte("rotunda webhook 1\n" + userInfo.ReplaceAllString(t.URL, "$1")))
	return "c" + hex.EncodeToString(sum[:6])
}

// userInfo matches a URL up to the end of its user information. Formatting the parsed URL instead could change other parts.
var userInfo = regexp.MustCompile(`^([^/]*//)[^/?#]*@`)

// Config configures Hooks. Log, Rooms, Node and Encode are required.
type Config struct {
	Log              eventlog.Log // holds the streams that do not belong to a room
	Rooms            *control.Control
	Node             rotunda.NodeID
	ServesRestricted bool                    // whether this node serves rooms with a residency restriction
	Members          func() []rotunda.Member // nil for a standalone node
	Jobs             *jobstatus.Board        // receives the results of compactions; may be nil
	Dependencies     *dependency.Board       // receives the results of deliveries; may be nil
	// Proxy returns the proxy for endpoints that have none of their own; nil means no proxy.
	Proxy   func(*http.Request) (*url.URL, error)
	Network network.Network // nil means the system's
	// Encode returns a message body of at most max bytes.
	Encode  func(c control.Change, max int) ([]byte, error)
	Now     func() time.Time // nil: time.Now
	Metrics *metrics.Set     // nil disables metrics
	Logger  *slog.Logger     // nil disables logging
}

// Hooks runs webhook delivery on this node.
type Hooks struct {
	cfg   Config
	store *store
	peers delivery.Peers // set by Run
	// emptyAt records the shards that could not start because the log was empty and a backup might still be restored
	// into it (see firstRevision). It maps each such shard to the last revision at which the log had no rooms.
	emptyAt sync.Map

	mu          sync.Mutex // guards the rest
	configured  map[string]*target
	created     map[string]*target        // endpoints created through the API, cached from the stream
	residencies map[string]rotunda.Fence  // residencies of the rooms that this node serves
	senders     map[queue.ShardID]*sender // shards that this node sends
	changed     chan struct{}             // closed and replaced when configured or residencies change
}

// target is an endpoint that this node can send to.
type target struct {
	Target
	id             string
	secrets        []Secret
	encodedSecrets []string // encoded secrets, for endpoints created through the API
	client         *http.Client
}

// newTarget prepares an endpoint for sending. configured is false for an endpoint created through the API, whose URL is
// less trusted.
func (cfg Config) newTarget(id string, t Target, configured bool) *target {
	route := delivery.Route{Networks: t.Networks, Roots: t.Roots, Proxy: t.Proxy, AllowUnresolved: configured, Network: cfg.Network}
	if !t.Direct {
		route.DefaultProxy = cfg.Proxy
	}
	return &target{Target: t, id: id, secrets: t.Secrets, client: route.Client(queue.ParallelMax)}
}

// New returns a Hooks with no configured endpoints. It panics if a required field of cfg is missing.
func New(cfg Config) *Hooks {
	if cfg.Log == nil || cfg.Rooms == nil || cfg.Node == "" || cfg.Encode == nil {
		panic("webhook: Config requires Log, Rooms, Node and Encode")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	h := &Hooks{
		cfg: cfg, configured: map[string]*target{}, created: map[string]*target{}, residencies: map[string]rotunda.Fence{}, senders: map[queue.ShardID]*sender{},
		changed: make(chan struct{}),
	}
	h.store = newStore(cfg.Log, cfg.Now, cfg.Jobs, func(err error) {
		cfg.Logger.Warn("webhook: failed to read or compact the webhook stream in the control log", "error", err)
	})
	return h
}

// SetTargets replaces the configured endpoints. Pending deliveries use the new settings.
func (h *Hooks) SetTargets(targets []Target) {
	h.mu.Lock()
	defer h.mu.Unlock()
	configured := map[string]*target{}
	for _, t := range targets {
		configured[t.ID()] = h.cfg.newTarget(t.ID(), t, true)
	}
	h.configured = configured
	h.notify()
}

// notify signals that the set of shards may have changed. The caller holds h.mu.
func (h *Hooks) notify() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// Repair checks and repairs the webhook stream. Pass it in control.Config so that it runs with the other log repairs.
func (h *Hooks) Repair(ctx context.Context) ([]string, error) { return h.store.Repair(ctx) }

// Run delivers webhooks until ctx ends.
func (h *Hooks) Run(ctx context.Context) error {
	h.peers = delivery.Peers{Self: h.cfg.Node, Members: h.cfg.Members, Now: h.cfg.Now, Started: h.cfg.Now()}
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { h.store.Run(gctx); return nil })
	g.Go(func() error { return h.discoverResidencies(gctx) })
	g.Go(func() error { return h.supervise(gctx, g) })
	err := g.Wait()
	if ctx.Err() != nil {
		return nil // cancellation is not an error
	}
	return err
}

// running tracks the goroutine of one shard.
type running struct {
	target *target
	stop   context.CancelFunc
	done   chan struct{} // closed when the goroutine exits
}

// supervise runs one goroutine for each shard of each endpoint that this node can send to.
func (h *Hooks) supervise(ctx context.Context, g *errgroup.Group) error {
	if !wait.Receive(ctx, h.store.Ready()) {
		return nil
	}
	shards := map[queue.ShardID]running{}
	for {
		want, reconfigured, changed := h.shards()
		for id, r := range shards {
			if want[id] != r.target {
				r.stop()
				<-r.done
				h.cfg.Dependencies.Forget(dependency.Webhook, r.target.name())
				delete(shards, id)
			}
		}
		for id, endpoint := range want {
			if _, runs := shards[id]; runs {
				continue
			}
			lctx, stop := context.WithCancel(ctx)
			r := running{target: endpoint, stop: stop, done: make(chan struct{})}
			shards[id] = r
			g.Go(func() error {
				defer close(r.done)
				defer stop()
				h.runShard(lctx, id, endpoint)
				return nil
			})
		}
		if !wait.Either(ctx, reconfigured, changed) {
			return nil
		}
	}
}

// shards returns the shards that this node can send, and two channels that are closed when that set may have changed.
func (h *Hooks) shards() (want map[queue.ShardID]*target, reconfigured, changed <-chan struct{}) {
	var created map[string]queue.Endpoint
	changed = h.store.View(func(s *queue.State) { created = maps.Clone(s.Endpoints) })
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.created, func(id string, _ *target) bool { _, still := created[id]; return !still })
	want = map[queue.ShardID]*target{}
	for id, e := range created {
		if t := h.created[id]; t == nil || !slices.Equal(t.encodedSecrets, e.Secrets) {
			h.created[id] = h.cfg.newTarget(id, targetOf(e), false)
			h.created[id].encodedSecrets = e.Secrets
		}
		want[queue.ShardOf(id, nil)] = h.created[id]
	}
	for id, t := range h.configured {
		want[queue.ShardOf(id, nil)] = t
		for _, f := range h.residencies {
			want[queue.ShardOf(id, f)] = t
		}
	}
	return want, h.changed, changed
}

// targetOf converts an endpoint created through the API. Its secrets were validated at creation.
func targetOf(e queue.Endpoint) Target {
	t := Target{URL: e.URL, Events: e.Events}
	for _, s := range e.Secrets {
		if secret, err := ParseSecret(s); err == nil {
			t.Secrets = append(t.Secrets, secret)
		}
	}
	return t
}

// discoverResidencies discovers the residencies of the rooms that this node serves. Each residency has its own shards.
func (h *Hooks) discoverResidencies(ctx context.Context) error {
	for { // do not watch the log until an endpoint is configured
		h.mu.Lock()
		needed, changed := h.cfg.ServesRestricted && len(h.configured) > 0, h.changed
		h.mu.Unlock()
		if needed {
			break
		}
		if !wait.Receive(ctx, changed) {
			return nil
		}
	}
	for ctx.Err() == nil {
		_ = h.cfg.Rooms.Order(ctx, 0, func(_ uint64, heads []eventlog.Head) error {
			for _, head := range heads {
				if f := h.residencyOf(ctx, head.Room); len(f) > 0 {
					h.addResidency(f)
				}
			}
			return nil
		})
		wait.Sleep(ctx, retryWait)
	}
	return nil
}

// residencyOf returns a room's residency, or nil if the room is unrestricted or this node does not serve it.
func (h *Hooks) residencyOf(ctx context.Context, id rotunda.RoomID) rotunda.Fence {
	if !id.Fenced() || !h.cfg.ServesRestricted || h.cfg.Rooms.Enter(ctx, id) != nil {
		return nil
	}
	f, _ := h.cfg.Rooms.Fence(id)
	return f
}

func (h *Hooks) addResidency(f rotunda.Fence) {
	name := string(queue.ShardOf("", f))
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.residencies[name] == nil {
		h.residencies[name] = f
		h.notify()
	}
}

// runShard ensures that a shard has a sender until ctx ends. It claims the shard when possible and sends while this node
// holds it.
func (h *Hooks) runShard(ctx context.Context, id queue.ShardID, endpoint *target) {
	tick := time.NewTicker(senderCheckEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		var shard queue.Shard
		changed := h.store.View(func(s *queue.State) { shard = s.Shards[id] })
		switch {
		case shard.Sender == h.cfg.Node:
			h.send(ctx, id, endpoint)
		case shard.CanClaim(h.cfg.Now(), h.cfg.Node, h.peers.Up):
			if err := h.claimShard(ctx, id); err == nil || errors.Is(err, errNoChange) {
				continue
			}
		}
		wait.Either(ctx, changed, tick.C)
	}
}

// claimShard makes this node the shard's sender, unless another node claims it first.
func (h *Hooks) claimShard(ctx context.Context, id queue.ShardID) error {
	log, err := h.cfg.Rooms.LogID(ctx)
	if err != nil {
		return err
	}
	revision, err := h.revision(ctx)
	if err != nil {
		return err
	}
	if revision, err = h.firstRevision(ctx, id, log, revision); err != nil {
		return err
	}
	return h.store.Write(ctx, func(s *queue.State, now time.Time) (f queue.Entry, err error) {
		shard, known := s.Shards[id]
		if known && !shard.CanClaim(now, h.cfg.Node, h.peers.Up) {
			return f, errNoChange
		}
		claim := queue.Shard{Sender: h.cfg.Node, ReportedAt: now, Log: log, UpTo: revision, Began: revision, UniqueFrom: queue.Always}
		if known { // decide this now, because the claim replaces ReportedAt
			claim.UniqueFrom = shard.NextUniqueFrom(now, log)
		}
		if len(id.Residency()) > 0 && !known { // none of this shard's rooms has been delivered yet
			open, ok := s.Shards[queue.ShardOf(id.Endpoint(), nil)]
			if !ok {
				return f, errors.New("the endpoint is not known yet")
			}
			claim.UpTo, claim.Began = open.Began, open.Began
		}
		return queue.Entry{Type: queue.EntryClaimed, Shard: id, Update: &claim}, nil
	})
}

var errAwaitsRestore = errors.New("the log is empty and may be restored")

// firstRevision returns the log revision after which a new shard starts to deliver events. If the log has been replaced
// and is still empty, it returns errAwaitsRestore: starting the shard would write to the webhook stream, and a backup
// could then no longer be restored. If users create new rooms in that log instead, the shard starts from the last
// revision at which the log was empty, so that no events are lost.
func (h *Hooks) firstRevision(ctx context.Context, id queue.ShardID, log string, revision uint64) (uint64, error) {
	if h.store.Empty() && h.cfg.Rooms.LogReplaced(log) {
		rooms, err := h.cfg.Rooms.Directory.RoomsNow(ctx)
		if err != nil {
			return 0, err
		}
		if len(rooms) == 0 {
			h.emptyAt.Store(id, revision)
			return 0, errAwaitsRestore
		}
	}
	if empty, waited := h.emptyAt.Load(id); waited {
		return empty.(uint64), nil
	}
	return revision, nil
}

// errStop stops a call to Order early.
var errStop = errors.New("stop")

// revision returns the log's current revision.
func (h *Hooks) revision(ctx context.Context) (revision uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, delivery.WriteTimeout)
	defer cancel()
	err = h.cfg.Rooms.Order(ctx, eventlog.Newest, func(upTo uint64, _ []eventlog.Head) error {
		revision = upTo
		return errStop
	})
	if errors.Is(err, errStop) {
		return revision, nil
	}
	return 0, err
}

// retainFor is how long events are retained for an endpoint that has no sender. After that, the endpoint is assumed to
// have been removed from every node's configuration.
const retainFor = 24 * time.Hour

// DeliveryPending reports whether any endpoint still needs one of the room's events up to the sequence number upTo. Pass it in
// control.Config to postpone the compaction of those events.
func (h *Hooks) DeliveryPending(ctx context.Context, room rotunda.RoomID, upTo uint64) bool {
	shards := map[queue.ShardID]queue.Shard{}
	h.store.View(func(s *queue.State) {
		for id, l := range s.Shards {
			if room.Fenced() == (len(id.Residency()) > 0) && !l.Ended && h.cfg.Now().Sub(l.ReportedAt) < retainFor {
				shards[id] = l
			}
		}
	})
	if len(shards) == 0 {
		return false
	}
	var residency rotunda.Fence
	if room.Fenced() {
		residency, _ = h.cfg.Rooms.Fence(room)
	}
	for id, l := range shards {
		if !slices.Equal(id.Residency(), residency) {
			continue
		}
		delivered, exact := l.Rooms[room]
		if !exact {
			seq, sure, err := h.cfg.Rooms.At(ctx, room, l.UpTo)
			if err == nil && !sure {
				continue // already compacted
			}
			delivered = seq
		}
		if delivered < upTo {
			return true
		}
	}
	return false
}
