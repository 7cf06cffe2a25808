// Package apitest helps to test the routes of the core and of features. It sends requests to a handler, and checks every
// response against the committed OpenAPI document.
package apitest

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

// SigningKey signs the tokens of Bearer, under the key ID "k1".
var SigningKey = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize))

// Signer returns a signer with SigningKey.
func Signer(t testing.TB) *token.Signer {
	t.Helper()
	s, err := token.NewSigner("k1", SigningKey)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Keyring returns a keyring that accepts SigningKey.
func Keyring(t testing.TB) *token.Keyring {
	t.Helper()
	ring, err := token.NewKeyring(map[string]ed25519.PublicKey{"k1": SigningKey.Public().(ed25519.PublicKey)})
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

// Bearer returns a token for a user, valid for an hour. edit, if it is not nil, changes its claims.
func Bearer(t testing.TB, user rotunda.UserID, edit func(*token.Claims)) string {
	t.Helper()
	now := time.Now()
	c := token.Claims{User: user, Name: strings.ToUpper(string(user)), Issued: now, Expires: now.Add(time.Hour), ID: "j-" + string(user)}
	if edit != nil {
		edit(&c)
	}
	raw, err := Signer(t).Mint(c)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// Operator returns a token of the operator "olga".
func Operator(t testing.TB) string {
	t.Helper()
	return Bearer(t, "olga", func(c *token.Claims) { c.Operator = true })
}

// Manager returns the token of a back end that manages the room at a path.
func Manager(t testing.TB, room string) string {
	t.Helper()
	return Bearer(t, "backend", func(c *token.Claims) { c.Room, c.Manage = rotunda.RoomID(path.Base(room)), true })
}

// Start runs a control plane and a store of users on log until the test ends.
func Start(t testing.TB, cfg control.Config, log eventlog.Log) (*control.Control, *people.Store) {
	t.Helper()
	store := people.New(people.Config{Log: log})
	cfg.CurrentName, cfg.Deletions, cfg.Teams = store.CurrentName, store, store
	c := control.New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	var running errgroup.Group
	running.Go(func() error { return c.Run(ctx) })
	running.Go(func() error { return store.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		if err := running.Wait(); err != nil {
			t.Errorf("control and people of %s: %v", cfg.Node, err)
		}
	})
	<-store.Ready()
	return c, store
}

// Access runs a registry of open access until the test ends.
func Access(t testing.TB, c *control.Control, users *people.Store) *access.Registry {
	registry := access.New(c, users)
	var running sync.WaitGroup
	// A fuzz test forbids calls of Context once its target runs.
	ctx := t.Context()
	running.Go(func() { _ = registry.Run(ctx) }) // it has no errors
	t.Cleanup(running.Wait)
	return registry
}

// FaultyLog is an in-memory log whose writes can fail.
type FaultyLog struct {
	eventlog.Memory
	Unavailable atomic.Bool // writes fail without effect
	Silent      atomic.Bool // writes have an unknown outcome
}

// Append implements eventlog.Log.
func (l *FaultyLog) Append(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (eventlog.Position, error) {
	if err := l.fault(); err != nil {
		return eventlog.Position{}, err
	}
	return l.Memory.Append(ctx, id, b)
}

func (l *FaultyLog) fault() error {
	switch {
	case l.Unavailable.Load():
		return eventlog.ErrUnavailable
	case l.Silent.Load():
		return eventlog.ErrUnknown
	}
	return nil
}

// Table implements eventlog.Log.
func (l *FaultyLog) Table(id rotunda.RoomID) eventlog.Table {
	return faultyTable{l.Memory.Table(id), l}
}

type faultyTable struct {
	eventlog.Table
	log *FaultyLog
}

func (t faultyTable) Update(ctx context.Context, u eventlog.Update) error {
	if err := t.log.fault(); err != nil {
		return err
	}
	return t.Table.Update(ctx, u)
}

// Response is a recorded response.
type Response struct {
	Status int
	Header http.Header
	Raw    string
	Body   map[string]any // nil unless the body is JSON
}

// Problem returns the last part of the response's problem type, or "".
func (r Response) Problem() string {
	s, _ := r.Body["type"].(string)
	return strings.TrimPrefix(s, "urn:rotunda:problem:")
}

// Client sends requests to a handler.
type Client struct {
	T       testing.TB
	Handler http.Handler
	// Pattern returns the route pattern of a request. If it is nil, responses are not checked.
	Pattern func(*http.Request) string
}

// Do sends one request. bearer and body, which is JSON, may be empty. headers holds pairs of names and values.
func (c Client) Do(method, path, bearer, body string, headers ...string) Response {
	c.T.Helper()
	var reader io.Reader
	if body != "" {
		reader = strings.NewReader(body)
	}
	r := httptest.NewRequest(method, path, reader)
	if bearer != "" {
		r.Header.Set("Authorization", "Bearer "+bearer)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	c.Handler.ServeHTTP(w, r)
	a := Response{Status: w.Code, Header: w.Header(), Raw: w.Body.String()}
	if a.Raw != "" && strings.Contains(w.Header().Get("Content-Type"), "json") {
		if err := json.Unmarshal(w.Body.Bytes(), &a.Body); err != nil {
			c.T.Errorf("%s %s: the body is not JSON: %v: %.200s", method, path, err, a.Raw)
		}
	}
	if c.Pattern != nil {
		CheckResponse(c.T, c.Pattern(r), a)
	}
	return a
}

// Want is like Do, and ends the test unless the response has the given status.
func (c Client) Want(status int, method, path, bearer, body string, headers ...string) Response {
	c.T.Helper()
	a := c.Do(method, path, bearer, body, headers...)
	if a.Status != status {
		c.T.Fatalf("%s %s: %d, want %d: %.400s", method, path, a.Status, status, a.Raw)
	}
	return a
}

// Room creates a live room and returns its path.
func (c Client) Room(host string) string {
	c.T.Helper()
	return c.Want(http.StatusCreated, "POST", "/v1/rooms", host, `{"title":"Tides"}`).Header.Get("Location")
}

// At returns the member of a JSON value at a path of names, or nil.
func At(v any, path ...string) any {
	for _, name := range path {
		m, _ := v.(map[string]any)
		v = m[name]
	}
	return v
}

// Member returns a member of a mesh, ms milliseconds from the origin of the coordinates and with the utilization cpu.
func Member(id string, region rotunda.Region, state rotunda.MemberState, ms, cpu float64) rotunda.Member {
	m := rotunda.Member{ID: rotunda.NodeID(id), Region: region, State: state, Load: rotunda.Load{Utilization: float32(cpu), Listeners: 7}}
	m.Addresses.HTTP = "https://" + id + ".example"
	m.Coordinate.Vec[0] = ms / 1000
	return m
}

// MergePatch applies a JSON merge patch (RFC 7396 §2).
func MergePatch(target, patch any) any {
	p, ok := patch.(map[string]any)
	if !ok {
		return patch
	}
	t, ok := target.(map[string]any)
	out := map[string]any{}
	if ok {
		maps.Copy(out, t)
	}
	for name, v := range p {
		if v == nil {
			delete(out, name)
		} else {
			out[name] = MergePatch(out[name], v)
		}
	}
	return out
}

// WithoutNull makes absent what is null, in objects; arrays are left as they are.
func WithoutNull(v any) any {
	m, ok := v.(map[string]any)
	if !ok {
		return v
	}
	out := map[string]any{}
	for name, v := range m {
		if v != nil {
			out[name] = WithoutNull(v)
		}
	}
	return out
}
