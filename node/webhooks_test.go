package node

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature/webhook"
)

// testEndpoint is a webhook endpoint that records what it receives.
type testEndpoint struct {
	t       *testing.T
	address string // on the loopback interface of each node that uses the endpoint
	URL     string
	secret  string // path of the secret file

	mu     sync.Mutex
	bodies []string // request bodies, in order of arrival
	at     map[string]time.Time
}

func newTestEndpoint(t *testing.T, port int) *testEndpoint {
	address := fmt.Sprint("127.0.0.1:", port)
	h := &testEndpoint{t: t, address: address, URL: "http://" + address, secret: filepath.Join(t.TempDir(), "webhook.secret"), at: map[string]time.Time{}}
	must(t, os.WriteFile(h.secret, []byte(webhook.NewSecret()+"\n"), 0o600))
	return h
}

func (h *testEndpoint) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	b, _ := io.ReadAll(r.Body)
	var m struct{ Room, Type string }
	_ = json.Unmarshal(b, &m)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.bodies = append(h.bodies, string(b))
	if _, again := h.at[m.Type+" "+m.Room]; !again {
		h.at[m.Type+" "+m.Room] = time.Now()
	}
}

// serve makes the endpoint reachable from a node, and returns its configuration.
func (h *testEndpoint) serve(node env.Env) config.Webhook {
	serveBeside(h.t, node, h.address, h)
	return config.Webhook{URL: h.URL, SecretFiles: []string{h.secret}, Networks: []string{"127.0.0.0/8"}}
}

func (h *testEndpoint) receivedAt(what string) (at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at[what]
}

// webhooks returns the endpoints that a node lists on its admin port.
func (m *testMesh) webhooks(node int) (all []webhook.Status) {
	m.t.Helper()
	_, body := m.admin(node, "GET", "/v1/webhooks", nil)
	must(m.t, json.Unmarshal(body, &all))
	return all
}

// Endpoints receive events promptly, whichever node sends them. Events of a room that is restricted to certain regions go
// only to endpoints configured in those regions.
func TestWebhooksOfAMesh(t *testing.T) {
	virtual(t, func(t *testing.T) {
		inside, outside := newTestEndpoint(t, 8001), newTestEndpoint(t, 8002)
		m := startNodesWith(t, 3, func(c *config.Config, o *Options) {
			c.Webhooks = []config.Webhook{inside.serve(o.Env)}
			if c.Region == "us-east" {
				c.Webhooks = []config.Webhook{outside.serve(o.Env)}
			}
		}, webhook.Feature())
		sender := func(node int, of *testEndpoint) (id rotunda.NodeID) {
			for _, s := range m.webhooks(node) {
				if s.URL == of.URL {
					id = s.Sender
				}
			}
			return id
		}
		m.eventually("both endpoints have a sender", func() bool { return sender(0, outside) != "" && sender(1, inside) != "" && sender(2, inside) != "" })
		var delays []time.Duration
		var host *person
		for i := range 200 {
			if i%40 == 0 { // stay below the per-user limit on new rooms
				host = m.guest(i/40%3, "Ada")
			}
			var room string
			delays = append(delays, took(func() {
				room = host.createRoom("Open to all")
				m.every(time.Millisecond, "both endpoints have the event", func() bool {
					return !inside.receivedAt("created "+room).IsZero() && !outside.receivedAt("created "+room).IsZero()
				})
			}))
			host.do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
		}
		slices.Sort(delays)
		t.Logf("time from creating a room to delivery at both endpoints: p50 %v, p99 %v", delays[100], delays[198])
		if delays[198] > time.Second {
			t.Errorf("p99 delivery time is %v, want at most 1s", delays[198])
		}

		var kept struct{ ID string }
		m.guest(1, "Eve").do("POST", "/rooms", map[string]any{"title": "Zanzibar minutes", "regions": []string{"eu-west"}}, &kept, http.StatusCreated)
		m.eventually("the endpoint in the region has the event", func() bool { return !inside.receivedAt("created " + kept.ID).IsZero() })

		stopped := 1
		if sender(1, inside) == "ap-south-1" {
			stopped = 2
		}
		m.stops[stopped]()
		left := m.guest(0, "Bob")
		room := left.createRoom("After the storm")
		began := time.Now()
		m.eventually("another node takes over", func() bool { return !inside.receivedAt("created " + room).IsZero() })
		t.Logf("another node took over after %v", time.Since(began))
		m.eventually("the endpoint outside the region has the event too", func() bool { return !outside.receivedAt("created " + room).IsZero() })
		outside.mu.Lock()
		defer outside.mu.Unlock()
		if all := strings.Join(outside.bodies, "\n"); strings.Contains(all, kept.ID) || strings.Contains(all, "Zanzibar") {
			t.Error("an endpoint outside the region received an event of a region-restricted room")
		}
	})
}

// The event feed of all rooms resumes on another node where the client left off. It omits rooms that are restricted to
// other regions than the node's.
func TestEventFeedResumesOnAnotherNode(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		now := time.Now()
		raw, err := m.nodes[0].settings.Load().keys.signer.Mint(token.Claims{User: "olga", Operator: true, Issued: now, Expires: now.Add(time.Hour), ID: "j1"})
		must(t, err)
		follow := func(node int, last string) (next func() string, stop func()) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			q, err := http.NewRequestWithContext(ctx, "GET", m.urls[node]+"/v1/events", nil)
			must(t, err)
			q.Header.Set("Authorization", "Bearer "+raw)
			q.Header.Set("Last-Event-ID", last)
			a, err := m.client.Do(q)
			must(t, err)
			if a.StatusCode != http.StatusOK {
				t.Fatalf("node %d: got status %d, want 200", node, a.StatusCode)
			}
			lines := bufio.NewScanner(a.Body)
			return func() (what string) { // returns the next created or ended event
				for lines.Scan() {
					if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
						last = id
					}
					var e struct{ Room, Type string }
					if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && json.Unmarshal([]byte(data), &e) == nil && (e.Type == "created" || e.Type == "ended") {
						return e.Type + " " + e.Room + " " + last
					}
				}
				t.Fatal(lines.Err())
				return ""
			}, func() { cancel(); a.Body.Close() }
		}
		next, stop := follow(2, "")
		ada := m.guest(1, "Ada")
		var kept struct{ ID string }
		ada.do("POST", "/rooms", map[string]any{"title": "Inside", "regions": []string{"eu-west"}}, &kept, http.StatusCreated)
		first := ada.createRoom("One")
		last := ""
		want := func(event string) {
			t.Helper()
			got := next()
			if !strings.HasPrefix(got, event+" ") {
				t.Errorf("got %q, want %q", got, event)
			}
			last = got[strings.LastIndexByte(got, ' ')+1:]
		}
		want("created " + first)
		stop()
		ada.do("POST", "/rooms/"+first+"/end", nil, nil, http.StatusOK)
		second := ada.createRoom("Two")
		next, stop = follow(0, last)
		defer stop()
		either := []string{next(), next()} // the order between rooms is undefined
		slices.Sort(either)
		if !strings.HasPrefix(either[0], "created "+second) || !strings.HasPrefix(either[1], "ended "+first) {
			t.Errorf("after resuming: got %q, want the end of %s and the creation of %s", either, first, second)
		}
		ada.do("POST", "/rooms/"+second+"/end", nil, nil, http.StatusOK)
		want("ended " + second)
	})
}

// A reload applies endpoints and their secrets. An invalid configuration changes nothing.
func TestWebhooksReload(t *testing.T) {
	virtual(t, func(t *testing.T) {
		h := newTestEndpoint(t, 8001)
		m := startNodes(t, 1, webhook.Feature())
		n := m.nodes[0]
		cfg := n.cfg
		cfg.Webhooks = []config.Webhook{h.serve(n.env)}
		must(t, n.Reload(cfg))
		listed := func() int { return len(m.webhooks(0)) }
		m.eventually("the endpoint has a sender", func() bool { l := m.webhooks(0); return len(l) == 1 && l[0].Sender != "" })
		room := m.guest(0, "Ada").createRoom("Tides")
		m.eventually("the endpoint has the event", func() bool { return !h.receivedAt("created " + room).IsZero() })
		must(t, os.WriteFile(h.secret, []byte("no secret"), 0o600))
		if err := n.Reload(cfg); err == nil || !strings.Contains(err.Error(), "webhooks[0].secret_files[0]") || listed() != 1 {
			t.Errorf("invalid secret: got error %v and %d endpoints, want an error that names the key and 1 endpoint", err, listed())
		}
		cfg.Webhooks = nil
		must(t, n.Reload(cfg))
		if listed() != 0 {
			t.Errorf("got %d endpoints after removing all, want 0", listed())
		}
	})
}
