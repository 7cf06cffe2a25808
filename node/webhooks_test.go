package node

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/webhook"
	"rotunda/node/config"
)

// hooked is an endpoint of webhooks that remembers what it was told.
type hooked struct {
	*httptest.Server
	secret string // the name of its file

	mu   sync.Mutex
	told []string // bodies
	at   map[string]time.Time
}

func newHooked(t *testing.T) *hooked {
	h := &hooked{secret: filepath.Join(t.TempDir(), "webhook.secret"), at: map[string]time.Time{}}
	must(t, os.WriteFile(h.secret, []byte(webhook.NewSecret()+"\n"), 0o600))
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		var m struct{ Room, Type string }
		_ = json.Unmarshal(b, &m)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.told = append(h.told, string(b))
		if _, again := h.at[m.Type+" "+m.Room]; !again {
			h.at[m.Type+" "+m.Room] = time.Now()
		}
	}))
	t.Cleanup(h.Close)
	return h
}

func (h *hooked) named() config.Webhook {
	return config.Webhook{URL: h.URL, SecretFiles: []string{h.secret}, Networks: []string{"127.0.0.0/8"}}
}

func (h *hooked) heard(what string) (at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at[what]
}

// Endpoints hear of rooms at once, whichever node sends; what is kept in a region goes only to those that are named there.
func TestWebhooksOfAMesh(t *testing.T) {
	t.Parallel()
	inside, outside := newHooked(t), newHooked(t)
	m := startNodesWith(t, 3, func(n *Node) {
		if n.cfg.Region == "us-east" {
			must(t, n.takeTargets([]config.Webhook{outside.named()}))
		} else {
			must(t, n.takeTargets([]config.Webhook{inside.named()}))
		}
	})
	sender := func(node int, of *hooked) (id rotunda.NodeID) {
		for _, s := range m.nodes[node].hooks.Load().List() {
			if s.URL == of.URL {
				id = s.Sender
			}
		}
		return id
	}
	m.eventually("both endpoints have a sender", func() bool { return sender(0, outside) != "" && sender(1, inside) != "" && sender(2, inside) != "" })
	var took []time.Duration
	var host *person
	for i := range 200 {
		if i%40 == 0 { // nobody may open more at once
			host = m.guest(i/40%3, "Ada")
		}
		var room string
		took = append(took, m.took(func() {
			room = host.createRoom("Open to all")
			m.every(time.Millisecond, "both are told", func() bool {
				return !inside.heard("created "+room).IsZero() && !outside.heard("created "+room).IsZero()
			})
		}))
		host.do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	}
	slices.Sort(took)
	t.Logf("from the request for a room to two endpoints that know it: p50 %v, p99 %v", took[100], took[198])
	if took[198] > time.Second {
		t.Errorf("one room of a hundred was told of after %v", took[198])
	}

	var kept struct{ ID string }
	m.guest(1, "Eve").do("POST", "/rooms", map[string]any{"title": "Zanzibar minutes", "regions": []string{"eu-west"}}, &kept, http.StatusCreated)
	m.eventually("who is named inside is told", func() bool { return !inside.heard("created " + kept.ID).IsZero() })

	stopped := 1
	if sender(1, inside) == "ap-south-1" {
		stopped = 2
	}
	m.stops[stopped]()
	left := m.guest(0, "Bob")
	room := left.createRoom("After the storm")
	began := time.Now()
	m.eventually("another node goes on", func() bool { return !inside.heard("created " + room).IsZero() })
	t.Logf("another node went on after %v", time.Since(began))
	m.eventually("the one outside is told of that too", func() bool { return !outside.heard("created " + room).IsZero() })
	outside.mu.Lock()
	defer outside.mu.Unlock()
	if all := strings.Join(outside.told, "\n"); strings.Contains(all, kept.ID) || strings.Contains(all, "Zanzibar") {
		t.Error("an endpoint that is named outside heard of a room that is kept inside")
	}
}

// The feed of all rooms goes on at another node where its reader left off, and has nothing of rooms that are kept elsewhere.
func TestAllRoomsOfAMesh(t *testing.T) {
	t.Parallel()
	m := startNodes(t, 3)
	now := time.Now()
	raw, err := m.nodes[0].keys.Load().signer.Mint(token.Claims{User: "olga", Operator: true, Issued: now, Expires: now.Add(time.Hour), ID: "j1"})
	must(t, err)
	follow := func(node int, last string) (next func() string, stop func()) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		q, err := http.NewRequestWithContext(ctx, "GET", m.urls[node]+"/v1/events", nil)
		must(t, err)
		q.Header.Set("Authorization", "Bearer "+raw)
		q.Header.Set("Last-Event-ID", last)
		a, err := http.DefaultClient.Do(q)
		must(t, err)
		if a.StatusCode != http.StatusOK {
			t.Fatalf("node %d answers %d", node, a.StatusCode)
		}
		lines := bufio.NewScanner(a.Body)
		return func() (what string) { // of the next event of a kind that people make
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
			t.Errorf("told %q, want %q", got, event)
		}
		last = got[strings.LastIndexByte(got, ' ')+1:]
	}
	want("created " + first)
	stop()
	ada.do("POST", "/rooms/"+first+"/end", nil, nil, http.StatusOK)
	second := ada.createRoom("Two")
	next, stop = follow(0, last)
	defer stop()
	either := []string{next(), next()} // in each room's order, whichever room comes first
	slices.Sort(either)
	if !strings.HasPrefix(either[0], "created "+second) || !strings.HasPrefix(either[1], "ended "+first) {
		t.Errorf("after a pause %q, want the end of %s and %s", either, first, second)
	}
	ada.do("POST", "/rooms/"+second+"/end", nil, nil, http.StatusOK)
	want("ended " + second)
}

// A reload takes endpoints and their secrets over, and one with a mistake changes nothing.
func TestWebhooksAreReloaded(t *testing.T) {
	t.Parallel()
	h := newHooked(t)
	m := startNodes(t, 1)
	n := m.nodes[0]
	cfg := n.cfg
	cfg.Webhooks = []config.Webhook{h.named()}
	must(t, n.Reload(cfg))
	listed := func() int { return len(n.hooks.Load().List()) }
	m.eventually("somebody sends", func() bool { l := n.hooks.Load().List(); return len(l) == 1 && l[0].Sender != "" })
	room := m.guest(0, "Ada").createRoom("Tides")
	m.eventually("it is told", func() bool { return !h.heard("created " + room).IsZero() })
	must(t, os.WriteFile(h.secret, []byte("no secret"), 0o600))
	if err := n.Reload(cfg); err == nil || !strings.Contains(err.Error(), "webhooks[0].secret_files[0]") || listed() != 1 {
		t.Errorf("with a mistake: %v, and %d endpoints", err, listed())
	}
	cfg.Webhooks = nil
	must(t, n.Reload(cfg))
	if listed() != 0 {
		t.Errorf("%d endpoints are left", listed())
	}
}
