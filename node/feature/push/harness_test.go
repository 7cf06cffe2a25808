package push

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
)

// The push services of these tests exist only as an http.RoundTripper.
const fast, other = "https://fast.invalid", "https://other.invalid"

var ada = room.Actor{User: "ada", Name: "Ada"}

// mesh is a set of nodes that share a log and mock push services. It runs in a synctest bubble, so time.Sleep advances a
// fake clock.
type mesh struct {
	t      *testing.T
	log    *eventlog.Memory
	table  *eventlog.MemoryTable
	key    *ecdh.PrivateKey // of all subscriptions
	adjust func(*control.Config, *Config)

	mu       sync.Mutex // guards the rest
	members  []rotunda.Member
	respond  func(m received, attempt int) (status int, delay time.Duration) // nil: 201 at once
	attempts map[rotunda.UserID][]received
}

type received struct {
	Payload
	user    rotunda.UserID
	service string
	topic   string
	at      time.Time
}

func newMesh(t *testing.T) *mesh {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	must(t, err)
	return &mesh{t: t, log: new(eventlog.Memory), table: new(eventlog.MemoryTable), key: key, attempts: map[rotunda.UserID][]received{}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *mesh) subscription(service string, u rotunda.UserID) *webpush.Subscription {
	return &webpush.Subscription{Endpoint: service + "/" + string(u), Key: m.key.PublicKey().Bytes(), Auth: make([]byte, 16)}
}

func (m *mesh) RoundTrip(r *http.Request) (*http.Response, error) {
	got := received{user: rotunda.UserID(r.URL.Path[1:]), service: "https://" + r.URL.Host, topic: r.Header.Get("Topic"), at: time.Now()}
	body, _ := io.ReadAll(r.Body)
	payload, err := webpush.Decrypt(*m.subscription("", ""), m.key, body)
	if err != nil || json.Unmarshal(payload, &got.Payload) != nil {
		m.t.Errorf("unreadable message %q: %v", payload, err)
	}
	status, delay := http.StatusCreated, time.Duration(0)
	m.mu.Lock()
	if m.respond != nil {
		status, delay = m.respond(got, len(m.attempts[got.user]))
	}
	m.attempts[got.user] = append(m.attempts[got.user], got)
	m.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	header := http.Header{}
	if status == http.StatusTooManyRequests {
		header.Set("Retry-After", "90")
	}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func (m *mesh) setResponse(respond func(received, int) (int, time.Duration)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.respond = respond
}

// after waits for d and returns the requests since the last call.
func (m *mesh) after(d time.Duration) map[rotunda.UserID][]received {
	time.Sleep(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	got := m.attempts
	m.attempts = map[rotunda.UserID][]received{}
	return got
}

// want checks that exactly the given users receive one message each in the next 20 seconds.
func (m *mesh) want(step string, users ...rotunda.UserID) map[rotunda.UserID][]received {
	m.t.Helper()
	got := m.after(20 * time.Second)
	ok := len(got) == len(users)
	for _, u := range users {
		ok = ok && len(got[u]) == 1
	}
	if !ok {
		m.t.Fatalf("%s: got %+v, want one message each for %v", step, got, users)
	}
	return got
}

// rows returns the number of rows with a prefix.
func (m *mesh) rows(prefix string) int {
	rows, err := m.table.Scan(m.t.Context(), prefix, "", eventlog.ScanMax)
	must(m.t, err)
	return len(rows)
}

type node struct {
	*Notifier
	m    *mesh
	kill func() // stops the node without a last checkpoint
}

// mortalLog rejects appends once its node is dead.
type mortalLog struct {
	eventlog.Log
	dead atomic.Bool
}

func (l *mortalLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	if l.dead.Load() {
		return eventlog.Position{}, eventlog.ErrUnavailable
	}
	return l.Log.Append(ctx, id, b)
}

func (m *mesh) start(id rotunda.NodeID) *node {
	log := &mortalLog{Log: m.log}
	rooms := control.Config{Log: eventlog.RoomsOnly(log), Node: id}
	cfg := Config{
		Log: log, Table: m.table, People: people.New(people.Config{Log: log}), Node: id, Services: []webpush.Service{fast, other},
		Members: func() []rotunda.Member {
			m.mu.Lock()
			defer m.mu.Unlock()
			return append([]rotunda.Member{}, m.members...)
		},
	}
	if m.adjust != nil {
		m.adjust(&rooms, &cfg)
	}
	cfg.Rooms = control.New(rooms)
	n := &node{Notifier: New(cfg), m: m}
	n.client.Transport = m
	m.mu.Lock()
	index := len(m.members)
	m.members = append(m.members, rotunda.Member{ID: id, State: rotunda.Alive})
	m.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{cfg.Rooms.Run, cfg.People.Run, n.Run} {
		running.Go(func() { _ = run(ctx) })
	}
	n.kill = func() {
		log.dead.Store(true)
		cancel()
		running.Wait()
		m.mu.Lock()
		defer m.mu.Unlock()
		m.members[index].State = rotunda.Dead
	}
	m.t.Cleanup(n.kill)
	time.Sleep(time.Second)
	return n
}

func (n *node) follow(service string, users ...rotunda.UserID) {
	n.m.t.Helper()
	for _, u := range users {
		_, err := n.Follow(n.m.t.Context(), u, ada.User, n.m.subscription(service, u))
		must(n.m.t, err)
	}
}

func (n *node) remind(id rotunda.RoomID, c token.Claims, v room.Visitor) {
	n.m.t.Helper()
	s, err := n.cfg.Rooms.Get(n.m.t.Context(), id)
	must(n.m.t, err)
	_, err = n.Remind(n.m.t.Context(), c, v, s, n.m.subscription(fast, c.User))
	must(n.m.t, err)
}

// create creates a room of Ada's. It is live unless startsIn is positive.
func (n *node) create(startsIn time.Duration, c room.Create) rotunda.RoomID {
	n.m.t.Helper()
	c.Title, c.Node = "Tides", n.cfg.Node
	if startsIn > 0 {
		c.StartsAt = new(time.Now().Add(startsIn))
	}
	id, _, err := n.cfg.Rooms.Create(n.m.t.Context(), ada, c)
	must(n.m.t, err)
	return id
}

func (n *node) do(id rotunda.RoomID, c room.Command) {
	n.m.t.Helper()
	_, err := n.cfg.Rooms.Do(n.m.t.Context(), id, ada, c)
	must(n.m.t, err)
}
