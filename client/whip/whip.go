// Package whip is the client half of WHIP (RFC 9725) and WHEP over HTTP: it opens and deletes the resource of a media
// session. It knows nothing about media.
//
// A client reads at most bodyMax bytes of an answer and follows at most redirect.Max redirects. It never sends a token from
// https to http. Everything here may be called concurrently.
package whip

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"rotunda/client/redirect"
	"rotunda/internal/network"
)

const (
	bodyMax   = 64 << 10 // of an answer
	answerMax = 15 * time.Second
)

// Error is any answer other than the expected one. Title and Detail are the server's words (RFC 9457), or the start of the
// body.
type Error struct {
	Method, URL         string
	Status              int
	Type, Title, Detail string
	RetryAfter          time.Duration // 0: not given
	Position            int           // in the line of a full node; 0: not in line
}

func (e *Error) Error() string {
	text := fmt.Sprintf("%s %s: %d %s", e.Method, e.URL, e.Status, http.StatusText(e.Status))
	if e.Title != "" && e.Title != http.StatusText(e.Status) {
		text += ": " + e.Title
	}
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	return text
}

// Client opens resources at one endpoint.
type Client struct {
	Endpoint string       // URL of the WHIP or WHEP endpoint
	Token    string       // bearer token; empty: none is sent
	HTTP     *http.Client // set by New
	own      bool         // HTTP was made by New
}

// New returns a client for an endpoint. With a nil hc it has its own connections, and keeps at most idle of them open between
// requests.
func New(endpoint, token string, hc *http.Client, idle int) *Client {
	return NewOn(nil, endpoint, token, hc, idle)
}

// NewOn is like New, but the client's own connections use n. A nil n means the system's network.
func NewOn(n network.Network, endpoint, token string, hc *http.Client, idle int) *Client {
	c := &Client{Endpoint: endpoint, Token: token, own: hc == nil}
	if c.own {
		transport := network.Transport(n)
		transport.MaxIdleConnsPerHost = max(idle, http.DefaultMaxIdleConnsPerHost)
		transport.MaxIdleConns = max(transport.MaxIdleConns, idle)
		hc = &http.Client{Timeout: answerMax, Transport: transport}
	}
	plain := *hc // only redirects that keep the method are followed, by package redirect
	plain.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.HTTP = &plain
	return c
}

// Close closes the client's own connections. Sessions stay open.
func (c *Client) Close() {
	if c.own {
		c.HTTP.CloseIdleConnections()
	}
}

// Opened is a media session that the server has accepted.
type Opened struct {
	Resource string // URL of the session
	Endpoint string // URL of the endpoint that answered, after redirects
	Answer   string // SDP
	Name     string // what a publisher sends as the parameter replaces when it reconnects
}

// Open posts an offer. It follows temporary redirects to other nodes. A refusal is an *Error.
func (c *Client) Open(ctx context.Context, offer string) (Opened, error) {
	res, body, err := c.do(ctx, http.MethodPost, c.Endpoint, []byte(offer))
	if err != nil {
		return Opened{}, err
	}
	if res.StatusCode != http.StatusCreated {
		return Opened{}, Refusal(res, body)
	}
	target := res.Request.URL.String()
	location, err := res.Location() // resolved against the request
	if err != nil {
		return Opened{}, fmt.Errorf("POST %s: 201 without the session's Location", target)
	}
	// An edge could otherwise have the client delete any resource at a core node, with the user's token.
	if endpoint := res.Request.URL.Path; strings.HasPrefix(endpoint, "/v1/rooms/") && path.Dir(path.Clean(location.Path)) != endpoint {
		return Opened{}, fmt.Errorf("POST %s: the session's Location %s is outside the endpoint", target, location)
	}
	if media, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")); media != "application/sdp" {
		return Opened{}, fmt.Errorf("POST %s: the answer is %q, not application/sdp", target, res.Header.Get("Content-Type"))
	}
	return Opened{Resource: location.String(), Endpoint: target, Answer: string(body), Name: res.Header.Get("Rotunda-Session")}, nil
}

// Delete ends a session. It succeeds for a session that is already over.
func (c *Client) Delete(ctx context.Context, resource string) error {
	_, err := c.End(ctx, resource)
	return err
}

// End is Delete, and returns why the server had already ended the session (Rotunda-Ended), or "".
func (c *Client) End(ctx context.Context, resource string) (why string, err error) {
	res, body, err := c.do(ctx, http.MethodDelete, resource, nil)
	if err != nil {
		return "", err
	}
	if res.StatusCode/100 != 2 && res.StatusCode != http.StatusNotFound {
		err = Refusal(res, body)
	}
	return res.Header.Get("Rotunda-Ended"), err
}

// do sends one request and reads the body within bounds.
func (c *Client) do(ctx context.Context, method, target string, body []byte) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/sdp")
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	res, err := redirect.Do(c.HTTP, req)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, bodyMax))
	if err != nil {
		return nil, nil, fmt.Errorf("%s %s: %w", method, target, err)
	}
	return res, answer, nil
}

// Refusal makes an Error from an answer and the start of its body.
func Refusal(res *http.Response, body []byte) error {
	e := &Error{Method: res.Request.Method, URL: res.Request.URL.String(), Status: res.StatusCode}
	if s, err := strconv.Atoi(res.Header.Get("Retry-After")); err == nil && s > 0 {
		e.RetryAfter = time.Duration(s) * time.Second
	}
	e.Position, _ = strconv.Atoi(res.Header.Get("Rotunda-Position")) // 0 if it is absent
	var problem struct{ Type, Title, Detail string }
	if json.Unmarshal(body, &problem) == nil {
		e.Type, e.Title, e.Detail = problem.Type, problem.Title, problem.Detail
	} else {
		e.Detail = string(body[:min(len(body), 200)])
	}
	return e
}
