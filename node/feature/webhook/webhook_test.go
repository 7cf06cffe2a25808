package webhook_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"go.uber.org/goleak"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/feed"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/timing"
	"rotunda/internal/wait"
	"rotunda/node/feature/webhook"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// stepTimeout is the timeout for each expected step of a test.
const stepTimeout = 30 * time.Second

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

// mesh is a set of nodes that share a log.
type mesh struct {
	t              testing.TB
	log            *eventlog.Memory
	checkpointFile string                          // checkpoint file for the next node; empty for none
	wrapLog        func(eventlog.Log) eventlog.Log // wraps the next node's log; may be nil
	configure      func(*webhook.Config)           // edits the next node's configuration; may be nil

	mu sync.Mutex
	up map[rotunda.NodeID]bool
}

func newMesh(t testing.TB) *mesh {
	return &mesh{t: t, log: new(eventlog.Memory), up: map[rotunda.NodeID]bool{}}
}

func (m *mesh) members() (out []rotunda.Member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, up := range m.up {
		state := rotunda.Dead
		if up {
			state = rotunda.Alive
		}
		out = append(out, rotunda.Member{ID: id, State: state})
	}
	return out
}

type node struct {
	*webhook.Hooks
	control *control.Control
	stop    func()
}

// start runs a node until stop is called or the test ends.
func (m *mesh) start(id rotunda.NodeID, targets ...webhook.Target) *node {
	var hooks *webhook.Hooks
	var log eventlog.Log = m.log
	if m.wrapLog != nil {
		log = m.wrapLog(log)
	}
	c := control.New(control.Config{Log: eventlog.RoomsOnly(log), Node: id, CheckpointFile: m.checkpointFile, DeliveryPending: func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool {
		return hooks.DeliveryPending(ctx, id, upTo)
	}})
	cfg := webhook.Config{Log: log, Rooms: c, Node: id, Members: m.members, Encode: feed.Message}
	if m.configure != nil {
		m.configure(&cfg)
	}
	hooks = webhook.New(cfg)
	hooks.SetTargets(targets)
	m.mu.Lock()
	m.up[id] = true
	m.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	running.Go(func() { _ = hooks.Run(ctx) })
	n := &node{Hooks: hooks, control: c}
	n.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		m.mu.Lock()
		m.up[id] = false
		m.mu.Unlock()
	})
	m.t.Cleanup(n.stop)
	return n
}

var ada = room.Actor{User: "ada", Name: "Ada"}

func (n *node) create(t testing.TB) rotunda.RoomID {
	t.Helper()
	id, _, err := n.control.Create(t.Context(), ada, room.Create{Title: "Tides"})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// edit generates one event in a room.
func (n *node) edit(t testing.TB, id rotunda.RoomID, i int) {
	t.Helper()
	title := fmt.Sprint("Tides ", i)
	if _, err := n.control.Do(t.Context(), id, ada, room.Edit{Title: &title}); err != nil {
		t.Fatal(err)
	}
}

// receiver is an endpoint that validates the messages it receives.
type receiver struct {
	*httptest.Server
	t      testing.TB
	secret string
	status func(seen int) int // returns the status for the nth message; nil means 204

	mu       sync.Mutex
	seen     int
	ids      map[string]bool
	accepted map[string][]uint64 // per room, in order of first arrival
	types    map[string]int
	received chan struct{} // signals a new message; capacity 1

	bodies []string
}

func receive(t testing.TB, answer func(int) int) *receiver {
	r := &receiver{t: t, secret: webhook.NewSecret(), status: answer, ids: map[string]bool{}, accepted: map[string][]uint64{}, types: map[string]int{}, received: make(chan struct{}, 1)}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	check, _ := standardwebhooks.NewWebhook(r.secret)
	if err != nil || check.Verify(body, q.Header) != nil {
		r.t.Errorf("invalid signature: %v %s", q.Header, body)
	}
	var m struct {
		Room, Type string
		Seq        uint64
	}
	if err := json.Unmarshal(body, &m); err != nil {
		r.t.Errorf("%v: %s", err, body)
	}
	r.mu.Lock()
	r.seen++
	r.bodies = append(r.bodies, string(body))
	status := http.StatusNoContent
	if r.status != nil {
		status = r.status(r.seen)
	}
	if id := q.Header.Get("webhook-id"); status < 300 && !r.ids[id] {
		r.ids[id] = true
		r.accepted[m.Room] = append(r.accepted[m.Room], m.Seq)
		r.types[m.Type]++
	}
	r.mu.Unlock()
	w.WriteHeader(status)
	wait.Notify(r.received)
}

func (r *receiver) target(events ...string) webhook.Target {
	secret, err := webhook.ParseSecret(r.secret)
	if err != nil {
		r.t.Fatal(err)
	}
	return webhook.Target{URL: r.URL, Events: events, Secrets: []webhook.Secret{secret}, Networks: loopback}
}

// want waits for a room's events in the given range and checks that each was recorded once, in order.
func (r *receiver) want(id rotunda.RoomID, from, to uint64) {
	r.t.Helper()
	late := time.After(stepTimeout)
	for {
		r.mu.Lock()
		got := slices.Clone(r.accepted[string(id)])
		r.mu.Unlock()
		if len(got) > 0 && got[len(got)-1] >= to {
			var all []uint64
			for seq := from; seq <= to; seq++ {
				all = append(all, seq)
			}
			if !slices.Equal(got, all) {
				r.t.Errorf("room %s: got %v, want %d to %d", id, got, from, to)
			}
			return
		}
		select {
		case <-r.received:
			late = time.After(stepTimeout) // reset the timeout while events keep arriving
		case <-late:
			r.t.Fatalf("room %s: got %v, want %d to %d", id, got, from, to)
		}
	}
}

// ready waits until the endpoint has a sender.
func (n *node) ready(t testing.TB, id string) webhook.Status {
	t.Helper()
	return n.until(t, id, func(s webhook.Status) bool { return s.Sender != "" })
}

func (n *node) until(t testing.TB, id string, is func(webhook.Status) bool) webhook.Status {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	late := time.After(stepTimeout)
	for {
		all := n.List()
		if i := slices.IndexFunc(all, func(s webhook.Status) bool { return s.ID == id && is(s) }); i >= 0 {
			return all[i]
		}
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("timed out waiting for endpoint %s; got %+v", id, all)
		}
	}
}

func TestEveryEventArrives(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	n := m.start("n1", r.target())
	n.ready(t, r.target().ID())
	a, b := n.create(t), n.create(t)
	for i := range 20 {
		n.edit(t, a, i)
		n.edit(t, b, i)
	}
	r.want(a, 1, 21)
	r.want(b, 1, 21)
	if r.types["created"] != 2 || r.types["edited"] != 40 {
		t.Errorf("got event types %v, want 2 created and 40 edited", r.types)
	}
}

func TestEventFilter(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	n := m.start("n1", r.target("created", "ended"))
	n.ready(t, r.target().ID())
	id := n.create(t)
	n.edit(t, id, 1)
	if _, err := n.control.Do(t.Context(), id, ada, room.End{}); err != nil {
		t.Fatal(err)
	}
	n.until(t, r.target().ID(), func(webhook.Status) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Equal(r.accepted[string(id)], []uint64{1, 3})
	})
}

// A hung endpoint does not delay the others.
func TestHungEndpointDoesNotDelayOthers(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	hangs := make(chan struct{})
	var timedOut atomic.Bool
	dead := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		select {
		case <-hangs:
		case <-q.Context().Done():
			timedOut.Store(true)
		}
	}))
	defer dead.Close()
	defer close(hangs)
	slow := r.target()
	slow.URL = dead.URL
	n := m.start("n1", slow, r.target())
	n.ready(t, r.target().ID())
	n.ready(t, slow.ID())
	for range 3 {
		id := n.create(t)
		began := time.Now()
		r.want(id, 1, 1)
		if late := time.Since(began); late > time.Second {
			timing.Errorf(t, "the event arrived after %v, want at most 1s", late)
		}
	}
	if timedOut.Load() {
		t.Error("the events arrived only after a request to the hung endpoint had timed out")
	}
	n.stop()
}

// A node without endpoints writes events while the node with the endpoint is down. The events are delivered after that
// node restarts.
func TestProgressSurvivesRestart(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	n := m.start("n1", r.target())
	n.ready(t, r.target().ID())
	a := n.create(t)
	r.want(a, 1, 1)
	n.stop()
	other := m.start("n2")
	other.edit(t, a, 1)
	b := other.create(t)
	n = m.start("n1", r.target())
	r.want(a, 1, 2)
	r.want(b, 1, 1)
	if len(n.List()) != 1 {
		t.Errorf("got endpoints %+v, want one", n.List())
	}
}

func TestPrivateAddressesAndRedirectsAreNotFollowed(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	private := r.target()
	private.Networks = nil
	moved := httptest.NewServer(http.RedirectHandler(r.URL, http.StatusTemporaryRedirect))
	defer moved.Close()
	redirected := r.target()
	redirected.URL = moved.URL
	n := m.start("n1", private, redirected)
	for id, hint := range map[string]string{private.ID(): "private address", redirected.ID(): "redirects are not followed"} {
		n.ready(t, id)
		got, err := n.Test(t.Context(), id)
		if err != nil || got.Accepted || !strings.Contains(got.Reason, hint) {
			t.Errorf("%+v, %v; want %q", got, err, hint)
		}
	}
	n.create(t)
	for _, id := range []string{private.ID(), redirected.ID()} {
		if s := n.until(t, id, func(s webhook.Status) bool { return s.State == "failing" }); s.Reason == "" || s.Waiting != 1 {
			t.Errorf("got status %+v, want a reason and one waiting room", s)
		}
	}
	if r.seen != 0 {
		t.Errorf("%d messages arrived, want none", r.seen)
	}
}

// An endpoint receives every event, even if it missed more than a room's log normally retains before compaction.
func TestRecoveredEndpointGetsAllEvents(t *testing.T) {
	m := newMesh(t)
	var unavailable atomic.Bool
	unavailable.Store(true)
	r := receive(t, func(int) int {
		if unavailable.Load() {
			return http.StatusServiceUnavailable
		}
		return http.StatusOK
	})
	n, id := m.start("n1", r.target()), r.target().ID()
	n.ready(t, id)
	a := n.create(t)
	const events = 1600
	for i := range events {
		n.edit(t, a, i)
	}
	unavailable.Store(false)
	if err := n.Replay(t.Context(), id, "", 0); err != nil {
		t.Fatal(err)
	}
	r.want(a, 1, events+1)
	snapshots := func() uint64 {
		s, err := m.log.Snapshots(t.Context(), a)
		if err != nil || len(s) == 0 {
			t.Fatalf("%d snapshots, %v", len(s), err)
		}
		return s[0].At.Seq
	}
	if at := snapshots(); at > 1000 {
		t.Errorf("the log was compacted up to %d, want at most 1000", at)
	}
}

// blockedWatchLog is a log whose Watch blocks callers that have no deadline.
type blockedWatchLog struct{ eventlog.Log }

func (s blockedWatchLog) Watch(ctx context.Context, fn func(bool, []eventlog.Head) error) error {
	if _, soon := ctx.Deadline(); !soon {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.Log.Watch(ctx, fn)
}

// A restore from backup resets the revisions and loses later entries. Events after the restore are still delivered.
func TestDeliveryAfterRestore(t *testing.T) {
	m, r := newMesh(t), receive(t, nil)
	n := m.start("n1", r.target())
	n.ready(t, r.target().ID())
	a := n.create(t)
	n.edit(t, a, 1)
	r.want(a, 1, 2)
	n.stop()
	backup := m.backup(webhook.Stream, a)
	m.log, m.wrapLog = backup, func(log eventlog.Log) eventlog.Log { return blockedWatchLog{log} }
	n = m.start("n1", r.target())
	b := n.create(t)
	n.edit(t, a, 2)
	r.want(b, 1, 1)
	r.want(a, 1, 3)
}

// An endpoint that was down when a room was erased is notified of the erasure but receives none of the room's content.
func TestErasedContentIsNotDelivered(t *testing.T) {
	m := newMesh(t)
	refused := math.MaxInt // how many requests the endpoint refuses; guarded by r.mu
	r := receive(t, func(seen int) int {
		if seen <= refused {
			return http.StatusBadGateway
		}
		return http.StatusOK
	})
	n, id := m.start("n1", r.target()), r.target().ID()
	n.ready(t, id)
	a := n.create(t)
	n.edit(t, a, 1)
	n.until(t, id, func(s webhook.Status) bool { return s.State == "failing" })
	if _, err := n.control.Do(t.Context(), a, ada, room.End{}); err != nil {
		t.Fatal(err)
	}
	if err := n.control.Erase(t.Context(), a, ada); err != nil {
		t.Fatal(err)
	}
	r.mu.Lock()
	refused = r.seen + 1 // a retry that began before the erasure may be in flight
	r.mu.Unlock()
	if err := n.Replay(t.Context(), id, "", 0); err != nil {
		t.Fatal(err)
	}
	n.until(t, id, func(s webhook.Status) bool { return s.State == "ok" && s.Waiting == 0 })
	r.mu.Lock()
	defer r.mu.Unlock()
	if all := strings.Join(r.bodies[refused:], "\n"); r.types["snapshot"] != 1 || len(r.accepted[string(a)]) != 1 || strings.Contains(all, "Tides") {
		t.Errorf("got types %v and bodies %s, want one snapshot without the title", r.types, all)
	}
}

// Status 410 stops deliveries. An operator can resume them and replay a room with the same message IDs.
func TestReplay(t *testing.T) {
	m := newMesh(t)
	r := receive(t, func(seen int) int {
		if seen == 2 {
			return http.StatusGone
		}
		return http.StatusOK
	})
	n, id := m.start("n1", r.target()), r.target().ID()
	n.ready(t, id)
	a := n.create(t)
	r.want(a, 1, 1)
	n.edit(t, a, 1)
	n.until(t, id, func(s webhook.Status) bool { return s.State == "ended" })
	if err := n.Replay(t.Context(), id, "", 0); err != nil {
		t.Fatal(err)
	}
	r.want(a, 1, 2)
	if err := n.Replay(t.Context(), id, a, 0); err != nil {
		t.Fatal(err)
	}
	n.until(t, id, func(webhook.Status) bool { r.mu.Lock(); defer r.mu.Unlock(); return r.seen == 5 })
	r.want(a, 1, 2)
	if err := n.Replay(t.Context(), "nobody", "", 0); err == nil {
		t.Error("Replay succeeded for an unknown endpoint, want an error")
	}
}
