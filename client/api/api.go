// Package api is a client for a node's HTTP API. It acts for one user, either as a guest or with a token.
//
// A Client limits the size of the responses that it reads, and never follows a redirect from https to http. Nodes renew
// the token of a user who watches a room; all copies of a Client share the renewed token. They also read their own
// writes at any node, and show edges only room tokens. A Client is safe for concurrent use.
package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/client/redirect"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/internal/roomlink"
)

// Limits on responses.
const (
	responseMax     = 4 << 20 // bytes per response; a room with a long queue has a few hundred kilobytes
	feedLineMax     = 1 << 20 // bytes per line of the event feed
	responseTimeout = 15 * time.Second
	feedRetryWait   = time.Second
)

// Client calls one node. Create it with New or SignIn.
type Client struct {
	Base    string          // the node's URL, without a trailing slash
	User    rotunda.UserID  // empty: anonymous
	Key     string          // grants access to a private room; empty: none
	Network network.Network // the Target's, for the user's media sessions; nil: the system's
	bearer  *bearer
	writes  *writes
	trust   *trust // nil: every node gets the token
	http    *http.Client
}

// bearer holds the user's token. All copies of a client share it.
type bearer struct{ token atomic.Pointer[string] }

func (b *bearer) set(token string) { b.token.Store(&token) }

// New returns a client without a token, for example for a node's admin address.
func New(base string, h *http.Client) *Client {
	c := &Client{Base: base, bearer: &bearer{}, writes: &writes{}, http: h}
	c.bearer.set("")
	return c
}

// Token returns the user's current token, or "" if there is none.
func (c *Client) Token() string { return *c.bearer.token.Load() }

// At returns a client for the same user at another node.
func (c *Client) At(base string) *Client {
	other := *c
	other.Base = base
	return &other
}

// Anonymous returns a client for the node at base that shares c's connections but sends no token.
func (c *Client) Anonymous(base string) *Client {
	other := New(base, c.HTTP())
	other.Network = c.Network
	return other
}

// HTTP returns an HTTP client that shares c's connections and its guard. It adds no token.
func (c *Client) HTTP() *http.Client { return &http.Client{Transport: c.http.Transport} }

// Edges lists the nodes that serve a room. The node that is probably best for this client comes first.
func (c *Client) Edges(ctx context.Context, id rotunda.RoomID) (edges []Edge, err error) {
	var body struct{ Edges []Edge }
	err = c.Call(ctx, http.MethodGet, "/v1/edges?room="+url.QueryEscape(string(id)), nil, &body)
	c.trust.prepare(ctx, c.Base, id, body.Edges)
	return body.Edges, err
}

// RegionEdges returns the responding node and one node for each region that may serve a room.
func (c *Client) RegionEdges(ctx context.Context, id rotunda.RoomID) (self Edge, edges []Edge, err error) {
	var body struct {
		Self  Edge
		Edges []Edge
	}
	err = c.Call(ctx, http.MethodGet, "/v1/edges/regions?room="+url.QueryEscape(string(id)), nil, &body)
	c.trust.prepare(ctx, c.Base, id, body.Edges)
	return body.Self, body.Edges, err
}

// Edge is a node that a client can connect to.
type Edge struct {
	Node, Region, URL string
	Edge              bool  // it is not a core node
	Load              int   // CPU utilization in percent; only from RegionEdges
	Position          []int // network coordinates in milliseconds; only from RegionEdges
	Shared            bool  // the mesh has a name that leads to any node; only for the responding node of RegionEdges
}

// Error is an error response from a node (RFC 9457).
type Error struct {
	Status        int
	Title, Detail string
	Message       string `json:"error"` // error message in the admin API's format
	Reason        string // why a node is not ready
	Body          []byte `json:"-"` // the start of the response body

	RetryAfter time.Duration `json:"-"` // 0: not given
}

func (e *Error) Error() string {
	text := cmp.Or(e.Title, e.Message, fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status)))
	if e.Detail != "" && e.Detail != e.Title {
		text += ": " + e.Detail
	}
	return text
}

// HasStatus reports whether err is an error response with the given status.
func HasStatus(err error, status int) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == status
}

// Connect returns a client for a target without signing in. It is anonymous unless the target has a token.
func Connect(at Target) *Client {
	c := New(at.Base, &http.Client{CheckRedirect: checkRedirect, Transport: at.Transport})
	if at.Network != nil {
		c.Network, c.http.Transport = at.Network, network.Transport(at.Network)
	}
	c.trust = newTrust(at.Base, c.bearer, c.http.Transport)
	c.http.Transport = c.Guard(c.http.Transport)
	c.bearer.set(at.Token)
	if at.Room.Private() {
		c.Key = cmp.Or(at.Invitation, at.Key)
	}
	return c
}

const guestsPath = "/v1/guests"

// SignIn returns a client that uses at.Token. If there is no token, it signs in as a new guest with the given name. It
// returns a TokenError for a malformed token.
func SignIn(ctx context.Context, at Target, name string) (*Client, error) {
	c := Connect(at)
	if at.Token == "" {
		var guest struct{ Token string }
		if err := c.Call(ctx, http.MethodPost, guestsPath, map[string]string{"name": name}, &guest); err != nil {
			if HasStatus(err, http.StatusForbidden) || HasStatus(err, http.StatusUnauthorized) {
				return nil, fmt.Errorf("%s does not allow guests (%w): pass a token with --token", c.Base, err)
			}
			return nil, err
		}
		c.bearer.set(guest.Token)
	}
	claims, err := readClaims(c.Token())
	if err != nil {
		return nil, err
	}
	c.User = claims.User
	return c, nil
}

// checkRedirect forwards the token on the redirects that package redirect leaves to net/http, such as those of a proxy.
func checkRedirect(next *http.Request, before []*http.Request) error {
	first := before[0]
	if len(before) > redirect.Max || first.URL.Scheme == "https" && next.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	if token := first.Header.Get("Authorization"); token != "" {
		next.Header.Set("Authorization", token)
	}
	return nil
}

// Claims are the claims of a token. The client does not verify them.
type Claims struct {
	User rotunda.UserID `json:"sub"`
	Room rotunda.RoomID `json:"room"`
	Role rotunda.Role   `json:"role"`
}

// Claims returns the claims of the user's token.
func (c *Client) Claims() Claims {
	claims, _ := readClaims(c.Token()) // a malformed token has no claims
	return claims
}

// TokenError reports a malformed token.
type TokenError string

func (e TokenError) Error() string { return string(e) }

func readClaims(token string) (c Claims, err error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return c, TokenError("the value is not a token: expected a JWT with three dot-separated parts")
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err == nil {
		err = json.Unmarshal(payload, &c)
	}
	if err != nil || c.User.Valid() != nil {
		return c, TokenError("the token is not a Rotunda token: it has no valid subject")
	}
	return c, nil
}

// Call sends one request and decodes the JSON response. Both body and into may be nil. An error response is returned as
// an *Error.
func (c *Client) Call(ctx context.Context, method, path string, body, into any) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	var payload io.Reader
	if body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return err
		}
		payload = bytes.NewReader(data)
	}
	res, err := c.Send(ctx, method, path, payload, "application/json")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, responseMax))
	if err != nil {
		return fmt.Errorf("%s: %w", c.Base, err)
	}
	if into == nil {
		return nil
	}
	if err := json.Unmarshal(answer, into); err != nil {
		return fmt.Errorf("%s%s did not return JSON, so it may not be a Rotunda node", c.Base, path)
	}
	return nil
}

// markRepeatable lets net/http repeat a harmless write if its idle connection has just been closed. net/http repeats a request
// that has an Idempotency-Key entry, and does not send the header if its value is nil.
func markRepeatable(req *http.Request) { req.Header["Idempotency-Key"] = nil }

// Send sends one request and returns a successful response, whose body the caller must close. An error response is
// returned as an *Error.
func (c *Client) Send(ctx context.Context, method, path string, body io.Reader, accept string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.URL(path), body)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	req.Header.Set("Accept", accept)
	if token := c.Token(); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
		if method != http.MethodGet && method != http.MethodHead { // net/http then repeats the write if its idle connection has just been closed
			req.Header.Set("Idempotency-Key", rand.Text())
		}
	} else if path == guestsPath {
		markRepeatable(req)
	}
	c.writes.demand(req)
	res, err := redirect.Do(c.http, req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, fmt.Errorf("no node answers at %s: %w", c.Base, failed.Err) // the url.Error would repeat the address
	}
	if err != nil {
		return nil, err
	}
	if res.StatusCode < 300 {
		c.writes.record(req, res)
		return res, nil
	}
	defer res.Body.Close()
	refusal := &Error{Status: res.StatusCode}
	text, _ := io.ReadAll(io.LimitReader(res.Body, 64<<10)) // only for display, so truncation is harmless
	_ = json.Unmarshal(text, refusal)                       // if it is not JSON, only the status is set
	refusal.Status, refusal.Body = res.StatusCode, text
	if seconds, err := strconv.Atoi(res.Header.Get("Retry-After")); err == nil && seconds > 0 {
		refusal.RetryAfter = time.Duration(seconds) * time.Second
	}
	return nil, refusal
}

// URL returns the address of a path at the client's node, with the key to a private room if the client has one.
func (c *Client) URL(path string) string {
	if c.Key == "" {
		return c.Base + path
	}
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	return c.Base + path + separator + "key=" + url.QueryEscape(c.Key)
}

// RoomPath returns the path of a room's resource; rest is empty for the room itself.
func RoomPath(id rotunda.RoomID, rest string) string { return "/v1/rooms/" + string(id) + rest }

// Link returns the URL of the room's web page, under the mesh's public name if the node reports one.
func (c *Client) Link(ctx context.Context, id rotunda.RoomID) string {
	var options struct{ PublicURL string }
	_ = c.Call(ctx, http.MethodGet, "/v1/door", nil, &options) // without an answer, the link leads to this node
	return roomlink.Room(cmp.Or(options.PublicURL, c.Base), id)
}

// ErrPrivate means that a private room does not admit the caller, or does not exist. Nodes answer both cases in the
// same way.
var ErrPrivate = errors.New("it is private")

// Room fetches a room.
func (c *Client) Room(ctx context.Context, id rotunda.RoomID) (v room.View, err error) {
	err = c.Call(ctx, http.MethodGet, RoomPath(id, ""), nil, &v)
	if HasStatus(err, http.StatusNotFound) {
		err = fmt.Errorf("there is no room %s at %s", id, c.Base)
		if id.Private() {
			err = fmt.Errorf("%w, or %w: use an invitation link that has not been revoked, in quotes, or a --token for the room", err, ErrPrivate)
		}
	}
	return v, err
}
