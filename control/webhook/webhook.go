// Package webhook delivers room events to external servers, following Standard Webhooks 1.0.
//
// The rooms' logs serve as the queue. An endpoint's progress is a log revision plus a sequence number for each room
// that is behind or ahead of it, and is stored in a separate stream of the log. One node at a time sends to an
// endpoint; it claims that role by appending to the stream. If it dies, another node resumes from the last checkpoint
// and resends later messages with the same IDs. Package queue schedules the deliveries.
//
// Rooms with a residency restriction have separate checkpoints. Only nodes in the permitted regions send their events,
// and only to endpoints in those nodes' own configuration.
//
// Invariant: an endpoint receives every event of a room in log order, or a snapshot of the room in place of events that
// have been compacted.
//
// Hooks is safe for concurrent use. Its goroutines end when Run returns.
package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/webhook/queue"
	"rotunda/metrics"
)

const (
	// settleTime is how long after startup a node assumes that nodes it has not discovered yet are alive.
	settleTime = 10 * time.Second
	// lookEvery is how often a node checks that an endpoint's sender is still alive.
	lookEvery = time.Second
	// BodyMax is the maximum size of a message body, in bytes.
	BodyMax = 20_000
)

// Target is an endpoint defined in the configuration.
type Target struct {
	URL      string
	Events   []string // event types to send; empty means all
	Secrets  []Secret
	Networks []netip.Prefix // private networks that the endpoint may be in
}

// ID returns the target's ID. It depends only on the URL, so it is the same in every configuration.
func (t Target) ID() string {
	sum := sha256.Sum256([]byte("rotunda webhook 1\n" + t.URL))
	return "c" + hex.EncodeToString(sum[:6])
}

// Config configures Hooks. Log, Rooms, Node and Encode are required.
type Config struct {
	Log     eventlog.Log // holds the streams that do not belong to a room
	Rooms   *control.Control
	Node    rotunda.NodeID
	Fences  bool                    // whether this node serves rooms with a residency restriction
	Members func() []rotunda.Member // nil for a standalone node
	Alike   func() bool             // see control.Config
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
	began time.Time
	// emptyAt maps each lane that waited for a restore to the last revision at which the log had no rooms.
	emptyAt sync.Map

	mu      sync.Mutex // guards the rest
	named   map[string]*target
	made    map[string]*target       // endpoints created through the API, cached from the stream
	fences  map[string]rotunda.Fence // residencies of the rooms that this node serves
	senders map[queue.LaneID]*post   // lanes that this node sends
	changed chan struct{}            // closed and replaced when named or fences change
}

// target is an endpoint that this node can send to.
type target struct {
	Target
	id      string
	secrets []Secret
	texts   []string // encoded secrets, for endpoints created through the API
	client  *http.Client
}

func newTarget(id string, t Target) *target {
	return &target{Target: t, id: id, secrets: t.Secrets, client: newClient(t.Networks)}
}

// New returns a Hooks with no configured endpoints. It panics if a required field of cfg is missing.
func New(cfg Config) *Hooks {
	if cfg.Log == nil || cfg.Rooms == nil || cfg.Node == "" || cfg.Encode == nil {
		panic("webhook: Config without Log, Rooms, Node or Encode")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Alike == nil {
		cfg.Alike = func() bool { return true }
	}
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	h := &Hooks{
		cfg: cfg, named: map[string]*target{}, made: map[string]*target{}, fences: map[string]rotunda.Fence{}, senders: map[queue.LaneID]*post{},
		changed: make(chan struct{}),
	}
	h.store = newStore(cfg.Log, cfg.Now, cfg.Alike, func(err error) { cfg.Logger.Warn("chain of the webhooks", "error", err) })
	return h
}

// SetTargets replaces the configured endpoints. Pending deliveries use the new settings.
func (h *Hooks) SetTargets(targets []Target) {
	h.mu.Lock()
	defer h.mu.Unlock()
	named := map[string]*target{}
	for _, t := range targets {
		named[t.ID()] = newTarget(t.ID(), t)
	}
	h.named = named
	h.tell()
}

// tell signals that the set of lanes may have changed. The caller holds h.mu.
func (h *Hooks) tell() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// Mend checks and repairs the webhook stream. It is intended for control.Config.Chains.
func (h *Hooks) Mend(ctx context.Context) ([]string, error) { return h.store.copy.Mend(ctx) }

// Run delivers webhooks until ctx ends.
func (h *Hooks) Run(ctx context.Context) error {
	h.began = h.cfg.Now()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return h.store.run(gctx) })
	g.Go(func() error { return h.meetFences(gctx) })
	g.Go(func() error { return h.supervise(gctx, g) })
	err := g.Wait()
	if ctx.Err() != nil {
		return nil // being asked to stop is not an error
	}
	return err
}

// running tracks the goroutine of one lane.
type running struct {
	of   *target
	stop context.CancelFunc
	done chan struct{} // closed when the goroutine exits
}

// supervise runs one goroutine for each lane of each endpoint that this node can send to.
func (h *Hooks) supervise(ctx context.Context, g *errgroup.Group) error {
	select {
	case <-h.store.ready:
	case <-ctx.Done():
		return nil
	}
	lanes := map[queue.LaneID]running{}
	for {
		want, renamed, changed := h.lanes()
		for id, r := range lanes {
			if want[id] != r.of {
				r.stop()
				<-r.done
				delete(lanes, id)
			}
		}
		for id, of := range want {
			if _, runs := lanes[id]; runs {
				continue
			}
			lctx, stop := context.WithCancel(ctx)
			r := running{of: of, stop: stop, done: make(chan struct{})}
			lanes[id] = r
			g.Go(func() error {
				defer close(r.done)
				defer stop()
				h.attend(lctx, id, of)
				return nil
			})
		}
		select {
		case <-ctx.Done():
			return nil
		case <-renamed:
		case <-changed:
		}
	}
}

// lanes returns the lanes that this node can send, and two channels that are closed when that set may have changed.
func (h *Hooks) lanes() (want map[queue.LaneID]*target, renamed, changed <-chan struct{}) {
	var made map[string]queue.Endpoint
	changed = h.store.look(func(s *queue.State) { made = maps.Clone(s.Endpoints) })
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.made, func(id string, _ *target) bool { _, still := made[id]; return !still })
	want = map[queue.LaneID]*target{}
	for id, e := range made {
		if t := h.made[id]; t == nil || !slices.Equal(t.texts, e.Secrets) {
			h.made[id] = newTarget(id, targetOf(e))
			h.made[id].texts = e.Secrets
		}
		want[queue.LaneOf(id, nil)] = h.made[id]
	}
	for id, t := range h.named {
		want[queue.LaneOf(id, nil)] = t
		for _, f := range h.fences {
			want[queue.LaneOf(id, f)] = t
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

// meetFences discovers the residencies of the rooms that this node serves. Each residency has its own lanes.
func (h *Hooks) meetFences(ctx context.Context) error {
	for { // do not watch the log until an endpoint is configured
		h.mu.Lock()
		some, changed := h.cfg.Fences && len(h.named) > 0, h.changed
		h.mu.Unlock()
		if some {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
	for ctx.Err() == nil {
		_ = h.cfg.Rooms.Order(ctx, 0, func(_ uint64, heads []eventlog.Head) error {
			for _, head := range heads {
				if f := h.fenceOf(ctx, head.Room); len(f) > 0 {
					h.meet(f)
				}
			}
			return nil
		})
		select {
		case <-ctx.Done():
		case <-time.After(retryWait):
		}
	}
	return nil
}

// fenceOf returns a room's residency, or nil if the room is unrestricted or this node does not serve it.
func (h *Hooks) fenceOf(ctx context.Context, id rotunda.RoomID) rotunda.Fence {
	if !id.Fenced() || !h.cfg.Fences || h.cfg.Rooms.Enter(ctx, id) != nil {
		return nil
	}
	f, _ := h.cfg.Rooms.Fence(id)
	return f
}

func (h *Hooks) meet(f rotunda.Fence) {
	name := string(queue.LaneOf("", f))
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.fences[name] == nil {
		h.fences[name] = f
		h.tell()
	}
}

// up reports whether this node considers the given node alive.
func (h *Hooks) up(node rotunda.NodeID) bool {
	if node == h.cfg.Node || h.cfg.Members == nil {
		return true // a standalone node takes over only after the sender stops reporting
	}
	members := h.cfg.Members()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == node })
	if i < 0 {
		return h.cfg.Now().Sub(h.began) < settleTime
	}
	return members[i].State.Up() && members[i].State != rotunda.Suspect // a false suspicion only causes duplicate messages
}

// attend ensures that a lane has a sender until ctx ends. It claims the lane when possible and sends while this node
// holds it.
func (h *Hooks) attend(ctx context.Context, id queue.LaneID, of *target) {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for ctx.Err() == nil {
		var lane queue.Lane
		changed := h.store.look(func(s *queue.State) { lane = s.Lanes[id] })
		switch {
		case lane.Sender == h.cfg.Node:
			h.send(ctx, id, of)
		case lane.MayTake(h.cfg.Now(), h.cfg.Node, h.up):
			if err := h.takeLane(ctx, id); err == nil || errors.Is(err, errMoot) {
				continue
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-look.C:
		}
	}
}

// takeLane makes this node the lane's sender, unless another node claims it first.
func (h *Hooks) takeLane(ctx context.Context, id queue.LaneID) error {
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
	return h.store.write(ctx, func(s *queue.State, now time.Time) (f queue.Fact, err error) {
		lane, known := s.Lanes[id]
		if known && !lane.MayTake(now, h.cfg.Node, h.up) {
			return f, errMoot
		}
		is := queue.Lane{Sender: h.cfg.Node, Heard: now, Log: log, UpTo: revision, Began: revision}
		if len(id.Fence()) > 0 && !known { // none of this lane's rooms has been delivered yet
			open, there := s.Lanes[queue.LaneOf(id.Endpoint(), nil)]
			if !there {
				return f, errors.New("the endpoint is not known yet")
			}
			is.UpTo, is.Began = open.Began, open.Began
		}
		return queue.Fact{Type: queue.FactTaken, Lane: id, Is: &is}, nil
	})
}

var errAwaitsRestore = errors.New("the log is empty and may be restored")

// firstRevision returns the revision after which a new lane starts. It fails while a replaced log is still empty, because a backup
// cannot be restored once the webhook stream has entries. Rooms that are created instead lose no events by the wait.
func (h *Hooks) firstRevision(ctx context.Context, id queue.LaneID, log string, revision uint64) (uint64, error) {
	if h.store.copy.At().Seq == 0 && h.cfg.Rooms.LogReplaced(log) {
		rooms, err := h.cfg.Rooms.RoomsNow(ctx)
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

// errEnough stops a call to Order early.
var errEnough = errors.New("enough")

// revision returns the log's current revision.
func (h *Hooks) revision(ctx context.Context) (revision uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, writeMax)
	defer cancel()
	err = h.cfg.Rooms.Order(ctx, eventlog.Newest, func(upTo uint64, _ []eventlog.Head) error {
		revision = upTo
		return errEnough
	})
	if errors.Is(err, errEnough) {
		return revision, nil
	}
	return 0, err
}

// forgottenAfter is how long events are retained for an endpoint without a sender. After that, the endpoint is assumed
// to be in no configuration.
const forgottenAfter = 24 * time.Hour

// Wanted reports whether any endpoint still needs one of the room's events up to the sequence number upTo. It is
// intended for control.Config.
func (h *Hooks) Wanted(ctx context.Context, room rotunda.RoomID, upTo uint64) bool {
	lanes := map[queue.LaneID]queue.Lane{}
	h.store.look(func(s *queue.State) {
		for id, l := range s.Lanes {
			if room.Fenced() == (len(id.Fence()) > 0) && !l.Ended && h.cfg.Now().Sub(l.Heard) < forgottenAfter {
				lanes[id] = l
			}
		}
	})
	if len(lanes) == 0 {
		return false
	}
	var fence rotunda.Fence
	if room.Fenced() {
		fence, _ = h.cfg.Rooms.Fence(room)
	}
	for id, l := range lanes {
		if !slices.Equal(id.Fence(), fence) {
			continue
		}
		told, exact := l.Rooms[room]
		if !exact {
			seq, sure, err := h.cfg.Rooms.At(ctx, room, l.UpTo)
			if err == nil && !sure {
				continue // already compacted
			}
			told = seq
		}
		if told < upTo {
			return true
		}
	}
	return false
}
