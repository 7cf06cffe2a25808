package webhook_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/control/webhook"
)

// For a longer run, use "make kills".
var killEvents = flag.Int("kill.events", 3000, "TestNothingIsLostUnderKills goes on until so many events have happened")

const (
	killRooms = 20
	// aheadMax is the maximum number of undelivered events. The log retains several thousand per room for an endpoint.
	aheadMax = 1000
)

// mortal is one process's view of the log. Its writes fail after it is killed, and while the log is unavailable.
type mortal struct {
	eventlog.Log
	dead atomic.Bool
	away *atomic.Bool
}

func (m *mortal) gone() error {
	if m.dead.Load() || m.away.Load() {
		return eventlog.ErrUnavailable
	}
	return nil
}

func (m *mortal) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	if err := m.gone(); err != nil {
		return eventlog.Position{}, err
	}
	at, err := m.Log.Append(ctx, id, b)
	if m.gone() != nil { // the write was applied, but the response is lost
		return eventlog.Position{}, eventlog.ErrUnknown
	}
	return at, err
}

func (m *mortal) Read(ctx context.Context, id rotunda.RoomID, after eventlog.Position, limit int) ([]eventlog.Entry, eventlog.Position, error) {
	if err := m.gone(); err != nil {
		return nil, eventlog.Position{}, err
	}
	return m.Log.Read(ctx, id, after, limit)
}

func (m *mortal) Head(ctx context.Context, id rotunda.RoomID) (eventlog.Position, error) {
	if err := m.gone(); err != nil {
		return eventlog.Position{}, err
	}
	return m.Log.Head(ctx, id)
}

func (m *mortal) At(ctx context.Context, id rotunda.RoomID, revision uint64) (uint64, bool, error) {
	if err := m.gone(); err != nil {
		return 0, false, err
	}
	return m.Log.At(ctx, id, revision)
}

func (m *mortal) Ping(ctx context.Context) (string, error) {
	if err := m.gone(); err != nil {
		return "", err
	}
	return m.Log.Ping(ctx)
}

func (m *mortal) PutSnapshot(ctx context.Context, id rotunda.RoomID, s eventlog.Snapshot) error {
	return errors.Join(m.gone(), m.Log.PutSnapshot(ctx, id, s)) // a snapshot adds no information, so a late write is harmless
}

func (m *mortal) Prune(ctx context.Context, id rotunda.RoomID, keep func(eventlog.Entry) bool) error {
	if err := m.gone(); err != nil {
		return err
	}
	return m.Log.Prune(ctx, id, keep)
}

// tally is an endpoint that counts events. It requires each room's events in order and allows duplicates.
type tally struct {
	t      testing.TB
	secret *standardwebhooks.Webhook

	mu       sync.Mutex
	known    map[string]uint64 // last in-order sequence number per room
	all      int
	repeated int
	came     chan struct{} // capacity 1
}

func (y *tally) ServeHTTP(w http.ResponseWriter, q *http.Request) {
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
	if id := q.Header.Get("webhook-id"); id != fmt.Sprintf("%s_%d", m.Room, m.Seq) {
		y.t.Errorf("event %d of room %s comes as %s, a %s", m.Seq, m.Room, id, m.Type)
	}
	switch last := y.known[m.Room]; {
	case m.Seq == last+1:
		y.known[m.Room]++
		y.all++
	case m.Seq <= last:
		y.repeated++
	default:
		y.t.Errorf("room %s: %d comes after %d", m.Room, m.Seq, last)
	}
	select {
	case y.came <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// reach waits until the endpoint has received the given number of events.
func (y *tally) reach(events int) {
	y.t.Helper()
	late := time.After(patience)
	for {
		y.mu.Lock()
		all := y.all
		y.mu.Unlock()
		if all >= events {
			return
		}
		select {
		case <-y.came:
			late = time.After(patience)
		case <-late:
			y.t.Fatalf("%d events have come, want %d", all, events)
		}
	}
}

// Nodes that write or deliver events are killed at random, and the log is intermittently unavailable. Every event
// arrives in order, and duplicates have the same ID.
func TestNothingIsLostUnderKills(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	if s, err := strconv.ParseUint(os.Getenv("ROTUNDA_SEED"), 10, 64); err == nil {
		seed = s
	}
	random := rand.New(rand.NewPCG(seed, 0))
	secret := webhook.NewSecret()
	check, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	y := &tally{t: t, secret: check, known: map[string]uint64{}, came: make(chan struct{}, 1)}
	endpoint := httptest.NewServer(y)
	defer endpoint.Close()
	parsed, err := webhook.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	target := webhook.Target{URL: endpoint.URL, Secrets: []webhook.Secret{parsed}, Networks: loopback}

	m := newMesh(t)
	away := new(atomic.Bool)
	lives := map[rotunda.NodeID]*mortal{}
	nodes := map[rotunda.NodeID]*node{}
	live := func(id rotunda.NodeID, targets ...webhook.Target) {
		life := &mortal{Log: m.log, away: away}
		m.seen = func(eventlog.Log) eventlog.Log { return life }
		lives[id], nodes[id] = life, m.start(id, targets...)
	}
	live("home")
	live("n0", target)
	live("n1", target)
	nodes["n0"].ready(t, target.ID())
	kills := 0
	fail := func() {
		kills++
		switch who := random.IntN(4); who {
		case 0:
			away.Store(true)
			time.AfterFunc(time.Duration(random.IntN(300))*time.Millisecond, func() { away.Store(false) })
		case 1:
			lives["home"].dead.Store(true)
			nodes["home"].stop()
			live("home")
		default:
			id := rotunda.NodeID(fmt.Sprint("n", who-2))
			lives[id].dead.Store(true)
			nodes[id].stop()
			live(id, target)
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
			} else if time.Since(began) > patience {
				t.Fatal(err)
			}
		}
		if events%100 == 0 {
			y.reach(events - aheadMax)
		}
	}
	away.Store(false)
	events = 0
	for _, id := range rooms {
		at, err := m.log.Head(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		events += int(at.Seq)
	}
	y.reach(events)
	y.mu.Lock()
	defer y.mu.Unlock()
	t.Logf("seed %d: %d events, %d failures; 0 were lost, %d came again", seed, events, kills, y.repeated)
	if kills < 5 {
		t.Error("too few failures: the test shows nothing")
	}
}
