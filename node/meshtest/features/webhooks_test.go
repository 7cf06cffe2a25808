package features_test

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
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature/webhook"
	"rotunda/node/meshtest"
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
	noError(t, os.WriteFile(h.secret, []byte(webhook.NewSecret()+"\n"), 0o600))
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
func webhooks(m *meshtest.Mesh, node int) (all []webhook.Status) {
	m.T().Helper()
	_, body := m.Nth(node).AdminRequest("GET", "/v1/webhooks", nil)
	noError(m.T(), json.Unmarshal(body, &all))
	return all
}

// Endpoints receive events promptly, whichever node sends them. Events of a room that is restricted to certain regions go
// only to endpoints configured in those regions.
func TestWebhooksOfAMesh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		inside, outside := newTestEndpoint(t, 8001), newTestEndpoint(t, 8002)
		m := meshtest.StartNodesWith(t, 3, func(c *config.Config, o *node.Options) {
			c.Webhooks = []config.Webhook{inside.serve(o.Env)}
			if c.Region == "us-east" {
				c.Webhooks = []config.Webhook{outside.serve(o.Env)}
			}
		}, webhook.Feature())
		sender := func(node int, of *testEndpoint) (id rotunda.NodeID) {
			for _, s := range webhooks(m, node) {
				if s.URL == of.URL {
					id = s.Sender
				}
			}
			return id
		}
		m.Await("both endpoints have a sender", func() bool { return sender(0, outside) != "" && sender(1, inside) != "" && sender(2, inside) != "" })
		var delays []time.Duration
		var host *meshtest.User
		perHost := meshtest.Scale(4, 40) // below the per-user limit on new rooms
		for i := range 5 * perHost {
			if i%perHost == 0 {
				host = m.Nth(i / perHost % 3).Guest("Ada")
			}
			var room string
			delays = append(delays, meshtest.Took(func() {
				room = host.CreateTitledRoom("Open to all")
				m.AwaitEvery(time.Millisecond, "both endpoints have the event", func() bool {
					return !inside.receivedAt("created "+room).IsZero() && !outside.receivedAt("created "+room).IsZero()
				})
			}))
			host.Do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
		}
		slices.Sort(delays)
		p99 := delays[len(delays)*99/100]
		t.Logf("time from creating a room to delivery at both endpoints: p50 %v, p99 %v", delays[len(delays)/2], p99)
		if p99 > time.Second {
			t.Errorf("p99 delivery time is %v, want at most 1s", p99)
		}

		var kept struct{ ID string }
		m.Nth(1).Guest("Eve").Do("POST", "/rooms", map[string]any{"title": "Zanzibar minutes", "regions": []string{"eu-west"}}, &kept, http.StatusCreated)
		m.Await("the endpoint in the region has the event", func() bool { return !inside.receivedAt("created " + kept.ID).IsZero() })

		stopped := 1
		if sender(1, inside) == "ap-south-1" {
			stopped = 2
		}
		m.Stop(m.Nth(stopped))
		left := m.Nth(0).Guest("Bob")
		room := left.CreateTitledRoom("After the storm")
		began := time.Now()
		m.Await("another node takes over", func() bool { return !inside.receivedAt("created " + room).IsZero() })
		t.Logf("another node took over after %v", time.Since(began))
		m.Await("the endpoint outside the region has the event too", func() bool { return !outside.receivedAt("created " + room).IsZero() })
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
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		now := time.Now()
		raw, err := m.Signer().Mint(token.Claims{User: "olga", Operator: true, Issued: now, Expires: now.Add(time.Hour), ID: "j1"})
		noError(t, err)
		follow := func(node int, last string) (next func() string, stop func()) {
			ctx, cancel := context.WithTimeout(t.Context(), meshtest.WaitMax)
			q, err := http.NewRequestWithContext(ctx, "GET", m.Nth(node).URL+"/v1/events", nil)
			noError(t, err)
			q.Header.Set("Authorization", "Bearer "+raw)
			q.Header.Set("Last-Event-ID", last)
			a, err := m.Client().Do(q)
			noError(t, err)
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
		ada := m.Nth(1).Guest("Ada")
		var kept struct{ ID string }
		ada.Do("POST", "/rooms", map[string]any{"title": "Inside", "regions": []string{"eu-west"}}, &kept, http.StatusCreated)
		first := ada.CreateTitledRoom("One")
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
		ada.Do("POST", "/rooms/"+first+"/end", nil, nil, http.StatusOK)
		second := ada.CreateTitledRoom("Two")
		next, stop = follow(0, last)
		defer stop()
		either := []string{next(), next()} // the order between rooms is undefined
		slices.Sort(either)
		if !strings.HasPrefix(either[0], "created "+second) || !strings.HasPrefix(either[1], "ended "+first) {
			t.Errorf("after resuming: got %q, want the end of %s and the creation of %s", either, first, second)
		}
		ada.Do("POST", "/rooms/"+second+"/end", nil, nil, http.StatusOK)
		want("ended " + second)
	})
}

// A reload applies endpoints and their secrets. An invalid configuration changes nothing.
func TestWebhooksReload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newTestEndpoint(t, 8001)
		m := meshtest.StartNodes(t, 1, webhook.Feature())
		n := m.Nth(0)
		cfg := n.Config()
		cfg.Webhooks = []config.Webhook{h.serve(n.Parts().Env)}
		noError(t, n.ReloadWith(cfg))
		listed := func() int { return len(webhooks(m, 0)) }
		m.Await("the endpoint has a sender", func() bool { l := webhooks(m, 0); return len(l) == 1 && l[0].Sender != "" })
		room := m.Nth(0).Guest("Ada").CreateTitledRoom("Tides")
		m.Await("the endpoint has the event", func() bool { return !h.receivedAt("created " + room).IsZero() })
		noError(t, os.WriteFile(h.secret, []byte("no secret"), 0o600))
		if err := n.ReloadWith(cfg); err == nil || !strings.Contains(err.Error(), "webhooks[0].secret_files[0]") || listed() != 1 {
			t.Errorf("invalid secret: got error %v and %d endpoints, want an error that names the key and 1 endpoint", err, listed())
		}
		cfg.Webhooks = nil
		noError(t, n.ReloadWith(cfg))
		if listed() != 0 {
			t.Errorf("got %d endpoints after removing all, want 0", listed())
		}
	})
}
