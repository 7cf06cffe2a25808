package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/identity"
)

// testMesh is a mesh of nodes in this process. It runs in virtual time unless startRealNodes has started it.
type testMesh struct {
	t        *testing.T
	nodes    []*Node
	edit     func(*config.Config, *Options) // called for each node before it is created
	urls     []string
	features []feature.Definition
	stops    []func() // each stops one node and waits for it

	world   *virtualWorld   // nil in real time
	network network.Network // of the clients; nil in real time
	client  *http.Client
}

var testRegions = []rotunda.Region{"us-east", "eu-west", "ap-south", "sa-east"}

// logNode is the first node, which stores the control log.
const logNode rotunda.NodeID = "us-east-1"

// startNodes runs n nodes in the caller's bubble, each in its own region. The first one stores the control log. They have
// only the given features, so that the core's tests prove that the core needs none.
func startNodes(t *testing.T, n int, features ...feature.Definition) *testMesh {
	t.Helper()
	return startNodesWith(t, n, noEdit, features...)
}

func noEdit(*config.Config, *Options) {}

// startNodesWith is startNodes with a function that changes each node's configuration and options.
func startNodesWith(t *testing.T, n int, edit func(*config.Config, *Options), features ...feature.Definition) *testMesh {
	t.Helper()
	w := newVirtualWorld(t)
	m := &testMesh{t: t, edit: edit, features: features, world: w, network: w.clients, client: &http.Client{Transport: w.transport()}}
	m.startAll(n, w.addMachine)
	return m
}

// machine holds the addresses of one node.
type machine struct{ host, web, media, admin, metrics, cascade, gossip, log string }

// startAll starts n nodes, each on a new machine, and waits until they are ready and know each other.
func (m *testMesh) startAll(n int, newMachine func(rotunda.NodeID) machine) {
	t := m.t
	t.Helper()
	dir := t.TempDir()
	ca, err := identity.CreateAuthority(dir, "test", time.Now())
	must(t, err)
	_, err = identity.CreateGossipKey(filepath.Join(dir, "gossip.key"))
	must(t, err)
	_, err = identity.CreateSigningKey(filepath.Join(dir, "token.key"), filepath.Join(dir, "token.pub"))
	must(t, err)
	t.Cleanup(func() { // the node with the log stops last
		var leaving sync.WaitGroup
		for _, stop := range m.stops[min(1, len(m.stops)):] {
			leaving.Go(stop)
		}
		leaving.Wait()
		for _, stop := range m.stops {
			stop()
		}
	})
	var first machine
	for i, region := range testRegions[:n] {
		id := rotunda.NodeID(region) + "-1"
		at := newMachine(id)
		_, err := ca.CreateNode(dir, identity.NodeRequest{ID: id, Region: region, Hosts: []string{at.host}}, time.Now())
		must(t, err)
		cfg := config.Config{
			ID: id, Region: region, Host: at.host, Data: filepath.Join(dir, string(id)),
			HTTP: config.HTTP{Listen: at.web}, Media: config.Media{Listen: at.media}, Admin: config.Admin{Listen: at.admin, MetricsListen: at.metrics},
			Cascade: config.Cascade{Listen: at.cascade},
			Gossip:  config.Gossip{Listen: at.gossip, KeyFile: filepath.Join(dir, "gossip.key"), Label: "test"},
			TLS:     config.TLS{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, string(id)+".crt"), Key: filepath.Join(dir, string(id)+".key"), Region: filepath.Join(dir, string(id)+".region")},
			Tokens:  config.Tokens{SigningKey: filepath.Join(dir, "token.key"), Guests: true},
		}
		if n > 1 {
			if i == 0 {
				first, cfg.Log.ListenClient = at, at.log
			} else {
				cfg.Gossip.Seeds = []string{first.gossip}
			}
			cfg.Log.Control = []config.ControlNode{{ID: logNode, Peer: first.host + ":1", Client: first.log}}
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
}

func (m *testMesh) start(cfg config.Config) {
	m.t.Helper()
	logger := slog.New(slog.NewTextHandler(m.t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo}))
	opts := Options{Build: Build{Version: "test"}, Logger: logger, Features: m.features}
	if m.world != nil {
		opts.Env = m.world.env(cfg.ID)
	} else {
		opts.IgnoreOverload = true // the machine may be busy with other tests
	}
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// patience is how long a test waits for what must happen. It is reached only where the test fails.
const patience = time.Minute

// eventually waits until a condition holds, for at most patience. It checks less often as time passes, because a
// condition such as a scrape of the metrics can cost more CPU time than the nodes do.
func (m *testMesh) eventually(what string, holds func() bool) {
	m.t.Helper()
	m.await(what, holds, func(waited time.Duration) time.Duration {
		return min(10*time.Millisecond+waited/10, 500*time.Millisecond)
	})
}

// every is like eventually, but checks at a fixed interval.
func (m *testMesh) every(pause time.Duration, what string, holds func() bool) {
	m.t.Helper()
	m.await(what, holds, func(time.Duration) time.Duration { return pause })
}

func (m *testMesh) await(what string, holds func() bool, pause func(waited time.Duration) time.Duration) {
	m.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(pause(time.Since(began))) {
		if time.Since(began) > patience {
			m.t.Fatalf("not after %v: %s", patience, what)
		}
	}
}

// took returns the duration of a call.
func took(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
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

// request calls send once in virtual time. In real time, a busy machine can make etcd unavailable, so it retries then.
func (m *testMesh) request(what string, send func() (unavailable bool)) {
	m.t.Helper()
	m.every(askAgain, what+" gets a response", func() bool { return !send() || m.world != nil })
}

// do calls the API and decodes the response, which must have the wanted status.
func (p *person) do(method, path string, body, into any, want int) {
	p.m.t.Helper()
	key := fmt.Sprint("once ", rand.Uint64())
	var status int
	var b []byte
	p.m.request(method+" "+path, func() (unavailable bool) {
		status, b = p.ask(method, path, body, key)
		return status != want && (status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout)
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
	a, err := p.m.client.Do(q)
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
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{Network: p.m.network, URL: fmt.Sprintf("%s/v1/rooms/%s/whip?muted=1", p.url, room), Token: p.Token})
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
	name, _, _ := strings.Cut(series, "{")
	only := url.Values{"name[]": {name, strings.TrimSuffix(name, "_count"), strings.TrimSuffix(name, "_sum")}} // encoding all is slow
	m.nodes[node].metrics.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics?"+only.Encode(), nil))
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
