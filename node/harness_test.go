package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/bench/stall"
	"rotunda/node/client/rtc"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/identity"
)

// testMesh is nodes in this process: real sockets, real certificates, a real log.
type testMesh struct {
	t        *testing.T
	nodes    []*Node
	edit     func(*config.Config, *Options) // called for each node before it is created
	urls     []string
	features []feature.Definition
	stops    []func()     // ends one node and waits for it
	stall    *stall.Watch // of this machine and the disk with the nodes' data
}

var testRegions = []rotunda.Region{"us-east", "eu-west", "ap-south", "sa-east"}

// startNodes runs n nodes, each in a region of its own; the first keeps the control log for all. They have only the given
// features, so that the core's tests prove that the core needs none.
func startNodes(t *testing.T, n int, features ...feature.Definition) *testMesh {
	t.Helper()
	return startNodesWith(t, n, func(*config.Config, *Options) {}, features...)
}

// startNodesWith is startNodes with a function that changes each node's configuration and options.
func startNodesWith(t *testing.T, n int, edit func(*config.Config, *Options), features ...feature.Definition) *testMesh {
	t.Helper()
	dir := t.TempDir()
	ca, err := identity.CreateAuthority(dir, "test", time.Now())
	must(t, err)
	_, err = identity.CreateGossipKey(filepath.Join(dir, "gossip.key"))
	must(t, err)
	_, err = identity.CreateSigningKey(filepath.Join(dir, "token.key"), filepath.Join(dir, "token.pub"))
	must(t, err)
	client, gossip := freeAddress(t), freeAddress(t)
	m := &testMesh{t: t, edit: edit, features: features, stall: stall.Start(dir)}
	t.Cleanup(func() { m.stall.Stop() })
	t.Cleanup(func() { // who keeps the log is the last; the others take their leave at once
		var leaving sync.WaitGroup
		for _, stop := range m.stops[min(1, len(m.stops)):] {
			leaving.Go(stop)
		}
		leaving.Wait()
		for _, stop := range m.stops {
			stop()
		}
	})
	for i := range n {
		region := testRegions[i]
		id := rotunda.NodeID(region) + "-1"
		_, err := ca.CreateNode(dir, identity.NodeRequest{ID: id, Region: region, Hosts: []string{"127.0.0.1"}}, time.Now())
		must(t, err)
		web := freeAddress(t)
		cfg := config.Config{
			ID: id, Region: region, Host: "127.0.0.1", Data: filepath.Join(dir, string(id)),
			HTTP: config.HTTP{Listen: web}, Media: config.Media{Listen: "127.0.0.1:0"}, Admin: config.Admin{Listen: "127.0.0.1:0", MetricsListen: "127.0.0.1:0"},
			Cascade: config.Cascade{Listen: freeAddress(t)}, // the others are told of it, so it cannot be 0
			Gossip:  config.Gossip{Listen: freeAddress(t), KeyFile: filepath.Join(dir, "gossip.key"), Label: "test"},
			TLS:     config.TLS{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, string(id)+".crt"), Key: filepath.Join(dir, string(id)+".key"), Region: filepath.Join(dir, string(id)+".region")},
			Tokens:  config.Tokens{SigningKey: filepath.Join(dir, "token.key"), Guests: true},
		}
		if n > 1 {
			cfg.Log.Control = []config.ControlNode{{ID: rotunda.NodeID(testRegions[0]) + "-1", Peer: "127.0.0.1:1", Client: client}}
			if i == 0 {
				cfg.Log.ListenClient, cfg.Gossip.Listen = client, gossip
			} else {
				cfg.Gossip.Seeds = []string{gossip}
			}
		}
		m.start(cfg.WithDefaults())
	}
	for _, node := range m.nodes {
		select {
		case <-node.Ready():
		case <-time.After(patience):
			t.Fatalf("%s is not ready", node.cfg.ID)
		}
	}
	m.eventually("all know each other", func() bool {
		for _, node := range m.nodes {
			if len(node.mesh.Members()) != n {
				return false
			}
		}
		return true
	})
	return m
}

func (m *testMesh) start(cfg config.Config) {
	m.t.Helper()
	logger := slog.New(slog.NewTextHandler(testWriter{m.t}, &slog.HandlerOptions{Level: slog.LevelInfo}))
	opts := Options{Build: Build{Version: "test"}, Logger: logger, Features: m.features, IgnoreOverload: true} // two voices are heard on a busy machine too
	m.edit(&cfg, &opts)
	node, err := New(cfg, opts)
	must(m.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	stop := sync.OnceFunc(func() {
		cancel()
		select {
		case err := <-done:
			if err != nil {
				m.t.Errorf("%s ended with %v", cfg.ID, err)
			}
		case <-time.After(patience):
			m.t.Errorf("%s does not end", cfg.ID)
		}
	})
	m.nodes = append(m.nodes, node)
	m.urls = append(m.urls, cfg.HTTP.URL)
	m.stops = append(m.stops, stop)
}

// allowRecording is an argument of startNodesWith.
func allowRecording(c *config.Config, _ *Options) { c.Recording.Allowed = true }

// setLimits reloads a node with changed limits.
func (m *testMesh) setLimits(node int, edit func(*config.Limits)) {
	m.t.Helper()
	cfg := m.nodes[node].settings.Load().cfg
	edit(&cfg.Limits)
	must(m.t, m.nodes[node].Reload(cfg))
}

// testWriter sends a node's log to the test's, while the test runs.
type testWriter struct{ t *testing.T }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Helper()
	w.t.Log(strings.TrimSpace(string(p)))
	return len(p), nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// nextPort is where freeAddress goes on looking: a port that one test has found free is not found by another before its node listens.
var nextPort atomic.Int64

// freeAddress is one that is free for TCP and for UDP, below the ports that the kernel gives to outgoing connections (32768 and up).
func freeAddress(t *testing.T) string {
	t.Helper()
	for range 100 {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+nextPort.Add(1)%22_000))
		if err != nil {
			continue
		}
		u, err := net.ListenPacket("udp", l.Addr().String())
		l.Close()
		if err == nil {
			u.Close()
			return l.Addr().String()
		}
	}
	t.Fatal("no address is free for TCP and UDP")
	return ""
}

// patience is how long a test waits for what must happen. It is reached only where the test fails.
const patience = time.Minute

// eventually waits until holds does, for as long as patience.
func (m *testMesh) eventually(what string, holds func() bool) {
	m.t.Helper()
	m.every(10*time.Millisecond, what, holds)
}

// every waits until something holds, and looks once in each pause.
func (m *testMesh) every(pause time.Duration, what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(pause) {
		if time.Now().After(deadline) {
			m.t.Fatalf("not after %v: %s", patience, what)
		}
	}
}

// took is how long something takes, without what the machine itself stood still meanwhile.
func (m *testMesh) took(do func()) time.Duration {
	began, stood := time.Now(), m.stall.Stood()
	do()
	return time.Since(began) - (m.stall.Stood() - stood)
}

// person is a guest of one node.
type person struct {
	m     *testMesh
	url   string
	User  string `json:"user"`
	Token string `json:"token"`
	pass  string // into a locked room

	language string // the interpretation channel that WHEP sessions request
}

func (m *testMesh) guest(node int, name string) *person {
	m.t.Helper()
	p := &person{m: m, url: m.urls[node]}
	p.do("POST", "/guests", map[string]any{"name": name}, p, http.StatusCreated)
	return p
}

// askAgain is the pause between two tries of one call: half as often as a person may call at all.
const askAgain = 100 * time.Millisecond

// do calls the API and decodes the answer, which must have the status wanted. While the log is away it asks again, as clients should:
// under the same key, so that what was done is not done twice.
func (p *person) do(method, path string, body, into any, want int) {
	p.m.t.Helper()
	key := fmt.Sprint("once ", rand.Uint64())
	var status int
	var b []byte
	p.m.every(askAgain, method+" "+path+" is decided", func() bool {
		status, b = p.ask(method, path, body, key)
		return status == want || status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout
	})
	if status != want {
		p.m.t.Fatalf("%s %s: %d %s, want %d", method, path, status, b, want)
	}
	if into != nil {
		must(p.m.t, json.Unmarshal(b, into))
	}
}

// ask calls the API once.
func (p *person) ask(method, path string, body any, key string) (status int, answer []byte) {
	p.m.t.Helper()
	var in io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		must(p.m.t, err)
		in = bytes.NewReader(b)
	}
	q, err := http.NewRequest(method, p.url+"/v1"+path, in)
	must(p.m.t, err)
	q.Header.Set("Idempotency-Key", key)
	if body != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	if p.Token != "" {
		q.Header.Set("Authorization", "Bearer "+p.Token)
	}
	a, err := http.DefaultClient.Do(q)
	must(p.m.t, err)
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	must(p.m.t, err)
	return a.StatusCode, answer
}

// createRoom makes p the host of a live room.
func (p *person) createRoom(title string) string {
	p.m.t.Helper()
	var r struct {
		ID string `json:"id"`
	}
	p.do("POST", "/rooms", map[string]any{"title": title}, &r, http.StatusCreated)
	return r.ID
}

// at is the same person at another node.
func (p *person) at(node int) *person {
	q := *p
	q.url = p.m.urls[node]
	return &q
}

// encodedTone is a second of a tone, for the whole hertz that are used here without a seam when it is played over and over.
type encodedTone struct {
	packets [][]byte
	level   uint8 // -dBov, RFC 6464
}

// tones are those that were encoded already: with the race detector an encoder for each speaker would ask for more than the
// nodes under test do.
var tones struct {
	sync.Mutex
	of map[float64]encodedTone
}

func toneOf(hertz float64) (encodedTone, error) {
	tones.Lock()
	defer tones.Unlock()
	if t, ok := tones.of[hertz]; ok {
		return t, nil
	}
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		return encodedTone{}, err
	}
	var t encodedTone
	tone, samples, packet := pcm.Tone{Hertz: hertz, Amplitude: 0.3}, make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	for range time.Second / rotunda.FrameDuration {
		tone.Fill(samples)
		n, err := enc.Encode(samples, packet)
		if err != nil {
			return encodedTone{}, err
		}
		t.packets, t.level = append(t.packets, bytes.Clone(packet[:n])), pcm.Level(samples)
	}
	if tones.of == nil {
		tones.of = map[float64]encodedTone{}
	}
	tones.of[hertz] = t
	return t, nil
}

// sayTone opens p's microphone and plays a tone into it until the test ends or stop is called.
func (p *person) sayTone(room string, hertz float64) (stop func()) {
	p.m.t.Helper()
	tone, err := toneOf(hertz)
	must(p.m.t, err)
	return p.say(room, tone)
}

func (p *person) say(room string, tone encodedTone) (stop func()) {
	p.m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{URL: fmt.Sprintf("%s/v1/rooms/%s/whip?muted=1", p.url, room), Token: p.Token})
	must(p.m.t, err)
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			if pub.Write(tone.packets[i%len(tone.packets)], rotunda.FrameDuration, tone.level, true) != nil {
				return
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		close(quit)
		<-done
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		pub.Close(ctx)
	})
	p.m.t.Cleanup(stop)
	return stop
}

// counted reads one series of a node's /metrics.
func (m *testMesh) counted(node int, series string) float64 {
	m.t.Helper()
	w := httptest.NewRecorder()
	m.nodes[node].metrics.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil)) // asked often: neither a connection nor compression
	for line := range strings.Lines(w.Body.String()) {
		if value, ok := strings.CutPrefix(line, series+" "); ok {
			var v float64
			_, err := fmt.Sscan(value, &v)
			must(m.t, err)
			return v
		}
	}
	m.t.Fatalf("no series %s", series)
	return 0
}
