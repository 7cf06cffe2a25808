package webhook_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/seed"
	"rotunda/internal/wait"
	"rotunda/node/feature/webhook"
)

// For a longer run, use "make kills".
var killEvents = flag.Int("kill.events", 3000, "TestNothingIsLostUnderKills runs for this many events")

const (
	killRooms = 20
	// aheadMax is the maximum number of events that the test writes before they have been delivered. It is well below
	// the several thousand events per room that the log retains for an endpoint.
	aheadMax = 1000
)

// killableLog is one process's view of the log. Its calls fail after the process is killed, and while the log is
// unavailable.
type killableLog struct {
	eventlog.Log
	dead        atomic.Bool
	unavailable *atomic.Bool
}

func (m *killableLog) failure() error {
	if m.dead.Load() || m.unavailable.Load() {
		return eventlog.ErrUnavailable
	}
	return nil
}

func (m *killableLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	if err := m.failure(); err != nil {
		return eventlog.Position{}, err
	}
	at, err := m.Log.Append(ctx, id, b)
	if m.failure() != nil { // the write was applied, but the response is lost
		return eventlog.Position{}, eventlog.ErrUnknown
	}
	return at, err
}

func (m *killableLog) Read(ctx context.Context, id rotunda.RoomID, after eventlog.Position, limit int) ([]eventlog.Entry, eventlog.Position, error) {
	if err := m.failure(); err != nil {
		return nil, eventlog.Position{}, err
	}
	return m.Log.Read(ctx, id, after, limit)
}

func (m *killableLog) Head(ctx context.Context, id rotunda.RoomID) (eventlog.Position, error) {
	if err := m.failure(); err != nil {
		return eventlog.Position{}, err
	}
	return m.Log.Head(ctx, id)
}

func (m *killableLog) At(ctx context.Context, id rotunda.RoomID, revision uint64) (uint64, bool, error) {
	if err := m.failure(); err != nil {
		return 0, false, err
	}
	return m.Log.At(ctx, id, revision)
}

func (m *killableLog) Ping(ctx context.Context) (string, error) {
	if err := m.failure(); err != nil {
		return "", err
	}
	return m.Log.Ping(ctx)
}

func (m *killableLog) PutSnapshot(ctx context.Context, id rotunda.RoomID, s eventlog.Snapshot) error {
	return errors.Join(m.failure(), m.Log.PutSnapshot(ctx, id, s)) // a snapshot adds no information, so a late write is harmless
}

func (m *killableLog) Prune(ctx context.Context, id rotunda.RoomID, keep func(eventlog.Entry) bool) error {
	if err := m.failure(); err != nil {
		return err
	}
	return m.Log.Prune(ctx, id, keep)
}

// countingEndpoint is an endpoint that counts events. It requires each room's events in order and allows duplicates.
type countingEndpoint struct {
	t      testing.TB
	secret *standardwebhooks.Webhook

	mu       sync.Mutex
	lastSeq  map[string]uint64 // last in-order sequence number per room
	ids      map[string]string // the webhook-id of each event
	all      int
	repeated int
	received chan struct{} // signals a new message; capacity 1
}

func (y *countingEndpoint) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return // the sender was killed mid-request
	}
	var m struct {
		Room, Type string
		Seq        uint64
	}
	if err := errors.Join(y.secret.Verify(body, q.Header), json.Unmarshal(body, &m)); err != nil {
		y.t.Errorf("%v: %s", err, body)
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	event := fmt.Sprintf("%s_%d_", m.Room, m.Seq)
	if id := q.Header.Get("webhook-id"); !strings.HasPrefix(id, event) || id != cmp.Or(y.ids[event], id) {
		y.t.Errorf("event %d of room %s has the wrong ID %s (type %s, earlier ID %q)", m.Seq, m.Room, id, m.Type, y.ids[event])
	}
	y.ids[event] = q.Header.Get("webhook-id")
	switch last := y.lastSeq[m.Room]; {
	case m.Seq == last+1:
		y.lastSeq[m.Room]++
		y.all++
	case m.Seq <= last:
		y.repeated++
	default:
		y.t.Errorf("room %s: got event %d after %d, want no gap", m.Room, m.Seq, last)
	}
	wait.Notify(y.received)
}

// waitFor waits until the endpoint has received the given number of events.
func (y *countingEndpoint) waitFor(events int) {
	y.t.Helper()
	timeout := time.After(stepTimeout)
	for {
		y.mu.Lock()
		all := y.all
		y.mu.Unlock()
		if all >= events {
			return
		}
		select {
		case <-y.received:
			timeout = time.After(stepTimeout)
		case <-timeout:
			y.t.Fatalf("received %d events, want %d", all, events)
		}
	}
}

// Nodes that write or deliver events are killed at random, and the log is intermittently unavailable. Every event
// arrives in order, and duplicates have the same ID.
func TestNothingIsLostUnderKills(t *testing.T) {
	seed := seed.Random(t)
	random := rand.New(rand.NewPCG(seed, 0))
	secret := webhook.NewSecret()
	check, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	y := &countingEndpoint{t: t, secret: check, lastSeq: map[string]uint64{}, ids: map[string]string{}, received: make(chan struct{}, 1)}
	endpoint := httptest.NewServer(y)
	defer endpoint.Close()
	parsed, err := webhook.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	target := webhook.Target{URL: endpoint.URL, Secrets: []webhook.Secret{parsed}, Networks: loopback}

	m := newMesh(t)
	unavailable := new(atomic.Bool)
	logs := map[rotunda.NodeID]*killableLog{}
	nodes := map[rotunda.NodeID]*node{}
	startNode := func(id rotunda.NodeID, targets ...webhook.Target) {
		nodeLog := &killableLog{Log: m.log, unavailable: unavailable}
		m.wrapLog = func(eventlog.Log) eventlog.Log { return nodeLog }
		logs[id], nodes[id] = nodeLog, m.start(id, targets...)
	}
	startNode("home")
	startNode("n0", target)
	startNode("n1", target)
	nodes["n0"].ready(t, target.ID())
	kills := 0
	fail := func() {
		kills++
		switch who := random.IntN(4); who {
		case 0:
			unavailable.Store(true)
			time.AfterFunc(time.Duration(random.IntN(300))*time.Millisecond, func() { unavailable.Store(false) })
		case 1:
			logs["home"].dead.Store(true)
			nodes["home"].stop()
			startNode("home")
		default:
			id := rotunda.NodeID(fmt.Sprint("n", who-2))
			logs[id].dead.Store(true)
			nodes[id].stop()
			startNode(id, target)
		}
	}

	var rooms []rotunda.RoomID
	for range killRooms {
		rooms = append(rooms, nodes["home"].create(t))
	}
	events := killRooms
	next := 0
	for i := 0; events < *killEvents && !t.Failed(); i++ {
		if events >= next {
			fail()
			next = events + 100 + random.IntN(max(400, *killEvents/500))
		}
		title := fmt.Sprint("Tides ", i)
		before := events
		for began := time.Now(); events == before; {
			_, err := nodes["home"].control.Do(t.Context(), rooms[i%killRooms], ada, room.Edit{Title: &title})
			if err == nil {
				events++
			} else if time.Since(began) > stepTimeout {
				t.Fatal(err)
			}
		}
		if events%100 == 0 {
			y.waitFor(events - aheadMax)
		}
	}
	unavailable.Store(false)
	events = 0
	for _, id := range rooms {
		at, err := m.log.Head(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		events += int(at.Seq)
	}
	y.waitFor(events)
	y.mu.Lock()
	defer y.mu.Unlock()
	t.Logf("seed %d: %d events, %d failures; 0 were lost, %d were duplicated", seed, events, kills, y.repeated)
	if kills < 5 {
		t.Error("too few failures were injected for the test to be meaningful")
	}
}
