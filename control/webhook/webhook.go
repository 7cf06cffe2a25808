// Package webhook tells people's own servers what happens in rooms, by Standard Webhooks 1.0.
//
// The rooms' logs are the queue: an endpoint is a place in the log's order and a number for each room that is not there yet, kept in a chain beside
// the rooms'. One node sends to an endpoint at a time; which one is settled by an append to that chain. When it dies another one goes on from
// where the chain says. What came after that is sent again, with the same ids. Package delivery decides what is sent when.
//
// Rooms that are kept in regions have places of their own: only nodes inside send of them, to endpoints of their own configuration.
//
// The invariant: an endpoint gets every event of a room in the log's order, or the room's whole state in the place of what the log has folded.
//
// Hooks may be used concurrently. Its goroutines end with Run.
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
	// settleTime is how long after its start a node takes one that it has not met yet for alive.
	settleTime = 10 * time.Second
	// lookEvery is how often a node looks whether the sender of an endpoint still lives.
	lookEvery = time.Second
	// BodyMax is how long a message is at most, in bytes.
	BodyMax = 20_000
)

// Target is an endpoint of the configuration.
type Target struct {
	URL      string
	Events   []string // only these; none: all
	Secrets  []Secret
	Networks []netip.Prefix // private ones that it may be in
}

// ID names the target: the same in every configuration that has its URL.
func (t Target) ID() string {
	sum := sha256.Sum256([]byte("rotunda webhook 1\n" + t.URL))
	return "c" + hex.EncodeToString(sum[:6])
}

// Config is what Hooks need. Log, Rooms, Node and Encode are required.
type Config struct {
	Log     eventlog.Log // with the chains that are no rooms'
	Rooms   *control.Control
	Node    rotunda.NodeID
	Fences  bool                    // whether this node has a part in rooms that are kept in regions
	Members func() []rotunda.Member // nil: this node is alone
	Alike   func() bool             // see control.Config
	// Encode makes the body of a message, of at most max bytes.
	Encode  func(c control.Change, max int) ([]byte, error)
	Now     func() time.Time // nil: time.Now
	Metrics *metrics.Set     // nil: counts nothing
	Logger  *slog.Logger     // nil: discards
}

// Hooks are this node's part in telling the endpoints.
type Hooks struct {
	cfg   Config
	store *store
	began time.Time
	// emptyAt maps each lane that waited for a restore to the last revision at which the log had no rooms.
	emptyAt sync.Map

	mu      sync.Mutex // guards the rest
	named   map[string]*target
	made    map[string]*target       // by the API; as in the chain
	fences  map[string]rotunda.Fence // that rooms have in which this node has a part
	senders map[queue.LaneID]*post   // what this node sends
	changed chan struct{}            // closed and replaced when named or fences change
}

// target is an endpoint that this node can send to.
type target struct {
	Target
	id      string
	secrets []Secret
	texts   []string // of the secrets, where it was made by the API
	client  *http.Client
}

func newTarget(id string, t Target) *target {
	return &target{Target: t, id: id, secrets: t.Secrets, client: newClient(t.Networks)}
}

// New returns Hooks without endpoints of the configuration. It panics where something required is missing.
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

// SetTargets replaces the endpoints of the configuration. What one has still to get it gets by its new settings.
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

// tell says that there is something else to do. The caller holds h.mu.
func (h *Hooks) tell() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// Mend is for control.Config.Chains.
func (h *Hooks) Mend(ctx context.Context) ([]string, error) { return h.store.copy.Mend(ctx) }

// Run tells the endpoints until ctx ends.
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

// running is a goroutine for one lane.
type running struct {
	of   *target
	stop context.CancelFunc
	done chan struct{} // closed when it has ended
}

// supervise has one goroutine for each lane of each endpoint that this node can send to.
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

// lanes lists what this node can send, and returns what is closed when that may be something else.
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

// targetOf is an endpoint of the API. Its secrets were checked when it was made.
func targetOf(e queue.Endpoint) Target {
	t := Target{URL: e.URL, Events: e.Events}
	for _, s := range e.Secrets {
		if secret, err := ParseSecret(s); err == nil {
			t.Secrets = append(t.Secrets, secret)
		}
	}
	return t
}

// meetFences notes the fences of the rooms in which this node has a part: each has lanes of its own.
func (h *Hooks) meetFences(ctx context.Context) error {
	for { // without endpoints nobody looks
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

// fenceOf is the fence of a room in which this node has a part; nil for others.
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

// up reports whether a node lives, as far as this one knows.
func (h *Hooks) up(node rotunda.NodeID) bool {
	if node == h.cfg.Node || h.cfg.Members == nil {
		return true // a node that is alone waits for others until they say nothing
	}
	members := h.cfg.Members()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == node })
	if i < 0 {
		return h.cfg.Now().Sub(h.began) < settleTime
	}
	return members[i].State.Up() && members[i].State != rotunda.Suspect // if it lives after all, some messages are repeated
}

// attend sees to it that somebody sends a lane, until ctx ends: this node, where it is its turn.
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

// takeLane makes this node the sender, unless another one was faster.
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
		if len(id.Fence()) > 0 && !known { // its rooms were told of to nobody yet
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

// errEnough ends a look at the log's order.
var errEnough = errors.New("enough")

// revision is that of the log now.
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

// forgottenAfter is how long a room's log waits for an endpoint to which nobody sends: it is in no configuration any more.
const forgottenAfter = 24 * time.Hour

// Wanted reports whether an endpoint has still to be told of an event of a room, up to the number upTo. It is for control.Config.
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
				continue // it is folded already
			}
			told = seq
		}
		if told < upTo {
			return true
		}
	}
	return false
}
