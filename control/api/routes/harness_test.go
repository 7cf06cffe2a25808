package routes

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	signer            = apitest.Signer
	bearer            = apitest.Bearer
	operator          = apitest.Operator
	managerOf         = apitest.Manager
	at                = apitest.At
	committedDocument = apitest.Document
	conforms          = apitest.Conforms
	member            = apitest.Member
	mergeApply        = apitest.MergePatch
	withoutNull       = apitest.WithoutNull
)

const problemPrefix = "urn:rotunda:problem:"

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// withRecording makes a node offer recording.
func withRecording(c *api.Config) {
	c.Extensions = append(c.Extensions, api.Extension{Routes: func(r *api.Router) {
		r.OfferRecording(api.RecordingOffer{Allowed: true, Keep: room.Retention{Period: time.Hour}})
	}})
}

// do gives a command that only a feature has a route for.
func (n *node) do(path string, user rotunda.UserID, cmd room.Command) {
	n.t.Helper()
	if _, err := n.control.Do(n.t.Context(), rotunda.RoomID(strings.TrimPrefix(path, "/v1/rooms/")), room.Actor{User: user}, cmd); err != nil {
		n.t.Fatal(err)
	}
}

// ban bans a user from the mesh.
func (n *node) ban(user rotunda.UserID) {
	n.t.Helper()
	n.must(n.people.Ban(n.t.Context(), "olga", user, "Spam."))
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// members is a mesh that stands still.
type members []rotunda.Member

func (m members) Members() []rotunda.Member { return m }

// node is one node's control and API.
type node struct {
	t       testing.TB
	control *control.Control
	people  *people.Store
	api     *api.API
	handler http.Handler
	probe   func(context.Context, error) // receives the result of the route that authenticate adds
}

func newNode(t testing.TB, id rotunda.NodeID, log eventlog.Log, edit func(*api.Config)) *node {
	t.Helper()
	return newNodeOf(t, control.Config{Log: eventlog.RoomsOnly(log), Node: id}, log, edit)
}

// newNodeOf is newNode with a control of one's own.
func newNodeOf(t testing.TB, of control.Config, log eventlog.Log, edit func(*api.Config)) *node {
	t.Helper()
	id := of.Node
	c, store := apitest.Start(t, of, log)
	cfg := api.Config{Control: c, People: store, Access: apitest.Access(t, c, store), Mesh: members{}, Keyring: apitest.Keyring(t), Signer: signer(t),
		Guests: true, Creator: api.CreatorEveryone, Self: rotunda.Member{ID: id, Region: "us-east", State: rotunda.Alive}}
	if edit != nil {
		edit(&cfg)
	}
	cfg.Extensions = append([]api.Extension{Extension()}, cfg.Extensions...)
	a, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return &node{t: t, control: c, people: store, api: a, handler: a.Handler()}
}

// answer is what a request got.
type answered struct {
	status int
	header http.Header
	raw    string
	body   map[string]any // nil where it is not JSON
}

// slug is the last part of a problem's type.
func (a answered) slug() string {
	s, _ := a.body["type"].(string)
	return strings.TrimPrefix(s, problemPrefix)
}

// ask sends one request. body is JSON text, "" for none; headers are name, value pairs.
func (n *node) ask(method, path, bearer, body string, headers ...string) answered {
	n.t.Helper()
	client := apitest.Client{T: n.t, Handler: n.handler}
	if n.api != nil {
		client.Pattern = n.api.Pattern
	}
	a := client.Do(method, path, bearer, body, headers...)
	return answered{a.Status, a.Header, a.Raw, a.Body}
}

// want is ask with an expected status.
func (n *node) want(status int, method, path, bearer, body string, headers ...string) answered {
	n.t.Helper()
	a := n.ask(method, path, bearer, body, headers...)
	if a.status != status {
		n.t.Fatalf("%s %s: %d, want %d: %.400s", method, path, a.status, status, a.raw)
	}
	return a
}

// room makes a room and returns its path.
func (n *node) room(host string) string {
	n.t.Helper()
	return n.want(201, "POST", "/v1/rooms", host, `{"title":"Tides"}`).header.Get("Location")
}

// inDays returns a time some days from now, as in a request.
func inDays(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format(time.RFC3339) }

// authenticate returns the context that the handler of a media route gets for a token, or why the pipeline refuses the token.
func (n *node) authenticate(raw string) (ctx context.Context, err error) {
	if n.probe == nil {
		n.api.Handle(api.Operation{
			Method: "GET", Path: "/v1/rooms/{room}/probe", Kind: api.Media, Guard: api.Unguarded, NeedsToken: true, Edge: api.Serve, Tokens: api.MediaTokens,
			Audit:  api.NotAudited,
			Refuse: func(_ http.ResponseWriter, r *http.Request, err error) { n.probe(r.Context(), err) },
		}, func(_ http.ResponseWriter, r *http.Request) { n.probe(r.Context(), nil) })
	}
	n.probe = func(got context.Context, refusal error) { ctx, err = got, refusal }
	apitest.Client{T: n.t, Handler: n.handler}.Do("GET", "/v1/rooms/r/probe", raw, "")
	return ctx, err
}

// claims returns the claims of a token that the node accepts.
func (n *node) claims(raw string) (token.Claims, error) {
	ctx, err := n.authenticate(raw)
	if err != nil {
		return token.Claims{}, err
	}
	return api.ClaimsOf(ctx), nil
}
