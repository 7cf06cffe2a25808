// Package api calls a node's HTTP API for one person: as a guest, or as the holder of a token.
//
// A Client reads a bounded part of every answer and never sends its token from https to http. Nodes renew the token of whoever
// watches a room; all copies of a Client share the new one. A Client may be used concurrently.
package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Bounds on what a node's answers may cost this process.
const (
	answerMax     = 4 << 20 // bytes of one answer; a room with a long queue has some hundred kilobytes
	feedLineMax   = 1 << 20 // bytes of one line of the event feed
	answerWithin  = 15 * time.Second
	feedRetryWait = time.Second
)

// Client calls one node. Make it with New or Enter.
type Client struct {
	Base   string         // the node's address, without a slash at the end
	User   rotunda.UserID // empty: nobody in particular
	Key    string         // admits to a private room; empty: none
	bearer *bearer
	http   *http.Client
}

// bearer is the person's token, shared by all copies of their client.
type bearer struct{ held atomic.Pointer[string] }

func (b *bearer) set(token string) { b.held.Store(&token) }

// New returns a client without a token, as for a node's admin address.
func New(base string, h *http.Client) *Client {
	c := &Client{Base: base, bearer: &bearer{}, http: h}
	c.bearer.set("")
	return c
}

// Token returns the newest token that the person has; empty: none.
func (c *Client) Token() string { return *c.bearer.held.Load() }

// At returns a client of the same person at another node.
func (c *Client) At(base string) *Client {
	other := *c
	other.Base = base
	return &other
}

// Edges lists the nodes that serve a room, best guess first.
func (c *Client) Edges(ctx context.Context, id rotunda.RoomID) (edges []Edge, err error) {
	var body struct{ Edges []Edge }
	err = c.Call(ctx, http.MethodGet, "/v1/edges?room="+url.QueryEscape(string(id)), nil, &body)
	return body.Edges, err
}

// RegionEdges returns the node that answers, and one node for each region that may serve a room. An older node lists only its neighbours.
func (c *Client) RegionEdges(ctx context.Context, id rotunda.RoomID) (self Edge, edges []Edge, err error) {
	var body struct {
		Self  Edge
		Edges []Edge
	}
	err = c.Call(ctx, http.MethodGet, "/v1/edges/regions?room="+url.QueryEscape(string(id)), nil, &body)
	if Refused(err, http.StatusNotFound) {
		body.Edges, err = c.Edges(ctx, id)
	}
	return body.Self, body.Edges, err
}

// Edge is a node that can be tried.
type Edge struct {
	Node, Region, URL string
	Load              int   // percent of its CPU; only from RegionEdges
	Position          []int // network coordinates in milliseconds; only from RegionEdges
}

// Error is a node's refusal (RFC 9457).
type Error struct {
	Status        int
	Title, Detail string
	Said          string `json:"error"` // an admin address's way
	Reason        string // why a node is not ready
	Body          []byte `json:"-"` // the start of the answer
}

func (e *Error) Error() string {
	text := cmp.Or(e.Title, e.Said, fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status)))
	if e.Detail != "" && e.Detail != e.Title {
		text += ": " + e.Detail
	}
	return text
}

// Refused reports whether err is a node's answer with that status.
func Refused(err error, status int) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == status
}

// Enter returns a client that acts with the place's token. If there is none, it acts as a new guest called name. A bad token is
// a TokenError.
func Enter(ctx context.Context, at Place, name string) (*Client, error) {
	c := New(at.Base, &http.Client{CheckRedirect: sentOn})
	c.bearer.set(at.Token)
	if at.Room.Private() {
		c.Key = cmp.Or(at.Invitation, at.Key)
	}
	if at.Token == "" {
		var guest struct{ Token string }
		if err := c.Call(ctx, http.MethodPost, "/v1/guests", map[string]string{"name": name}, &guest); err != nil {
			if Refused(err, http.StatusForbidden) || Refused(err, http.StatusUnauthorized) {
				return nil, fmt.Errorf("%s takes no guests (%w): give a --token", c.Base, err)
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

// sentOnMax is how many redirects a request follows.
const sentOnMax = 5

// sentOn follows a redirect to another node and takes the token along, as media sessions do (RFC 9725 §4.5).
func sentOn(next *http.Request, before []*http.Request) error {
	first := before[0]
	if len(before) > sentOnMax || first.URL.Scheme == "https" && next.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	if token := first.Header.Get("Authorization"); token != "" {
		next.Header.Set("Authorization", token)
	}
	return nil
}

// Claims are what a token says about its holder. Only nodes check it.
type Claims struct {
	User rotunda.UserID `json:"sub"`
	Room rotunda.RoomID `json:"room"`
	Role rotunda.Role   `json:"role"`
}

// Claims returns what the person's token says.
func (c *Client) Claims() Claims {
	claims, _ := readClaims(c.Token()) // a token that says nothing claims nothing
	return claims
}

// TokenError says that a token cannot be one of Rotunda's.
type TokenError string

func (e TokenError) Error() string { return string(e) }

func readClaims(token string) (c Claims, err error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return c, TokenError("the token is not a token: three parts with dots between")
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err == nil {
		err = json.Unmarshal(payload, &c)
	}
	if err != nil || c.User.Valid() != nil {
		return c, TokenError("the token is not one of Rotunda's: it names no user")
	}
	return c, nil
}

// Call sends one request and decodes the answer. Body and into may be nil. A refusal is an *Error.
func (c *Client) Call(ctx context.Context, method, path string, body, into any) error {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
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
	answer, err := io.ReadAll(io.LimitReader(res.Body, answerMax))
	if err != nil {
		return fmt.Errorf("%s: %w", c.Base, err)
	}
	if into == nil {
		return nil
	}
	if err := json.Unmarshal(answer, into); err != nil {
		return fmt.Errorf("%s%s did not answer in JSON; is it a node of Rotunda?", c.Base, path)
	}
	return nil
}

// Send returns an answer of success. The caller closes its body. A refusal is an *Error.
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
	}
	res, err := c.http.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, fmt.Errorf("no node answers at %s: %w", c.Base, failed.Err) // the rest of it says the address again
	}
	if err != nil {
		return nil, err
	}
	if res.StatusCode < 300 {
		return res, nil
	}
	defer res.Body.Close()
	refusal := &Error{Status: res.StatusCode}
	text, _ := io.ReadAll(io.LimitReader(res.Body, 64<<10)) // what is cut off is only shown
	_ = json.Unmarshal(text, refusal)                       // a proxy's HTML leaves the status
	refusal.Status, refusal.Body = res.StatusCode, text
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

// Link returns the room's address for people.
func (c *Client) Link(id rotunda.RoomID) string { return c.Base + "/r/" + string(id) }

// ErrPrivate means that a private room does not admit the caller, or does not exist. Nodes answer both cases in the same way.
var ErrPrivate = errors.New("it is private")

// Room fetches a room.
func (c *Client) Room(ctx context.Context, id rotunda.RoomID) (v room.View, err error) {
	err = c.Call(ctx, http.MethodGet, RoomPath(id, ""), nil, &v)
	if Refused(err, http.StatusNotFound) {
		err = fmt.Errorf("there is no room %s at %s", id, c.Base)
		if id.Private() {
			err = fmt.Errorf("%w, or %w: use an invitation link that has not been revoked, in quotes, or a --token for the room", err, ErrPrivate)
		}
	}
	return v, err
}
