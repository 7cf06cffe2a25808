package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/cmd/rotunda/internal/up"
	"rotunda/internal/seed"
	"rotunda/node/feature/webhook"
)

// The webhooks commands show why an endpoint rejects a message, suggest a fix, and confirm delivery afterwards.
func TestWebhooksFromATerminal(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir := t.TempDir()
	m, err := up.NewLocalMesh(dir, "127.0.0.1:0", []rotunda.Region{"us-east"}, 0, false, false)
	if err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(dir, "webhook.secret")
	if err := os.WriteFile(secret, []byte(webhook.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	var status atomic.Int64
	status.Store(http.StatusUnauthorized)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(int(status.Load()))
	}))
	defer endpoint.Close()
	_, _, log := process(t, dir, "node", "--config", m.ConfigFile(0), "--webhooks", fmt.Sprintf("[{url: '%s', secret_files: [%s], networks: 127.0.0.1}]",
		endpoint.URL, secret))
	log.waitFor(t, `"msg":"ready"`)
	admin := strings.TrimPrefix(m.Admin(0), "http://")

	code, stdout, stderr := call(t, "webhooks", "list", "--admin", admin)
	lines := strings.Split(stdout, "\n")
	if code != exitDone || len(lines) != 3 || !strings.Contains(lines[1], endpoint.URL) {
		t.Fatalf("list: %d %s%s", code, stdout, stderr)
	}
	id := strings.Fields(lines[1])[0]
	if code, _, stderr := call(t, "webhooks", "test", id, "--admin", admin); code != exitFailed || !strings.Contains(stderr, "401: check that both sides have the same secret") {
		t.Errorf("test: %d %s", code, stderr)
	}
	status.Store(http.StatusNoContent)
	if code, stdout, stderr := call(t, "webhooks", "test", id, "--admin", admin); code != exitDone || !strings.Contains(stdout, "accepted with 204") {
		t.Errorf("test: %d %s%s", code, stdout, stderr)
	}
	if code, stdout, stderr := call(t, "webhooks", "replay", id, "--admin", admin); code != exitDone {
		t.Errorf("replay: %d %s%s", code, stdout, stderr)
	}
	if code, _, stderr := call(t, "webhooks", "replay", "nobody", "--admin", admin); code != exitFailed || !strings.Contains(stderr, "no such endpoint") {
		t.Errorf("replay to an unknown endpoint: %d %s", code, stderr)
	}
}

// Three control nodes are killed and restarted at random while rooms change. An endpoint that fails occasionally
// still receives every event, in order within each room.
func TestWebhooksSurviveNodeCrashes(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	random := rand.New(rand.NewPCG(seed.Fixed(t, testSeed), 0))
	dir := t.TempDir()
	m, err := up.NewLocalMesh(dir, "127.0.0.1:0", []rotunda.Region{"us-east", "eu-west", "ap-south"}, 0, false, false)
	if err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(dir, "webhook.secret")
	if err := os.WriteFile(secret, []byte(webhook.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex // guards the variables below
	tries, got, ids, repeated, latest := 0, map[string][]uint64{}, map[string]bool{}, 0, time.Duration(0)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e struct {
			Room, Type string
			Seq        uint64
			At         time.Time
		}
		err := json.NewDecoder(r.Body).Decode(&e)
		mu.Lock()
		defer mu.Unlock()
		if tries++; tries%23 == 0 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		id := r.Header.Get("webhook-id")
		if err != nil || !strings.HasPrefix(id, fmt.Sprintf("%s_%d_", e.Room, e.Seq)) {
			t.Errorf("message %s: %+v, %v", id, e, err)
		}
		if ids[id] {
			repeated++
			return
		}
		ids[id], latest = true, max(latest, time.Since(e.At))
		got[e.Room] = append(got[e.Room], e.Seq)
	}))
	defer endpoint.Close()
	hooks := fmt.Sprintf("[{url: '%s', secret_files: [%s], networks: 127.0.0.1}]", endpoint.URL, secret)
	nodes := make([]*exec.Cmd, 3)
	start := func(i int) *transcript {
		cmd, _, log := process(t, dir, "node", "--config", m.ConfigFile(i), "--webhooks", hooks)
		nodes[i] = cmd
		return log
	}
	logs := []*transcript{start(0), start(1), start(2)}
	for _, log := range logs {
		log.waitFor(t, `"msg":"ready"`)
	}

	ada := newRetryingClient(t, m)
	var rooms []string
	for range 4 {
		rooms = append(rooms, ada.want("POST", "/v1/rooms", `{"title":"Tides"}`)["id"].(string))
	}
	for round := range 6 {
		killed := random.IntN(3)
		if err := nodes[killed].Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = nodes[killed].Wait() // it was killed
		for i := range 20 {
			ada.want("PATCH", "/v1/rooms/"+rooms[i%len(rooms)], fmt.Sprintf(`{"title":"Tides %d.%d"}`, round, i))
		}
		start(killed).waitFor(t, `"msg":"ready"`)
	}
	for _, room := range rooms {
		ada.want("POST", "/v1/rooms/"+room+"/end", "")
		length := uint64(ada.want("GET", "/v1/rooms/"+room, "")["seq"].(float64))
		var all []uint64
		for seq := range length {
			all = append(all, seq+1)
		}
		var seen []uint64
		for late := time.Now().Add(time.Minute); !slices.Equal(seen, all) && time.Now().Before(late); time.Sleep(50 * time.Millisecond) {
			mu.Lock()
			seen = slices.Clone(got[room])
			mu.Unlock()
		}
		if !slices.Equal(seen, all) {
			t.Errorf("room %s has %d events, the endpoint got %v", room, length, seen)
		}
	}
	t.Logf("%d messages, %d of them repeated with the same id; the latest came after %v", len(ids), repeated, latest)
}

// retryingClient is an API client that retries each request on the next node until one answers.
type retryingClient struct {
	t     *testing.T
	bases []string
	token string
}

func newRetryingClient(t *testing.T, m *up.LocalMesh) *retryingClient {
	a := &retryingClient{t: t}
	for i := range m.Len() {
		a.bases = append(a.bases, m.URL(i))
	}
	a.token = a.want("POST", "/v1/guests", `{"name":"Ada"}`)["token"].(string)
	return a
}

func (a *retryingClient) want(method, path, body string) (answer map[string]any) {
	a.t.Helper()
	key := fmt.Sprint("once ", rand.Uint64())
	last := ""
	for try, late := 0, time.Now().Add(time.Minute); time.Now().Before(late); try++ {
		r, err := http.NewRequest(method, a.bases[try%len(a.bases)]+path, strings.NewReader(body))
		if err != nil {
			a.t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", key)
		if a.token != "" {
			r.Header.Set("Authorization", "Bearer "+a.token)
		}
		res, err := (&http.Client{Timeout: 5 * time.Second}).Do(r)
		if err != nil {
			last = err.Error()
			time.Sleep(20 * time.Millisecond) // the node is down
			continue
		}
		b, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if last = fmt.Sprint(res.StatusCode, " ", string(b)); res.StatusCode < 300 && json.Unmarshal(b, &answer) == nil {
			return answer
		}
		if res.StatusCode < 500 {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	a.t.Fatalf("%s %s: %.300s", method, path, last)
	return nil
}
