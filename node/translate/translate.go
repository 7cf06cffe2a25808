// Package translate is the client of the operator's translation server, which is a chat endpoint or LibreTranslate.
//
// The server receives only a line's text and two languages. Speech can contain instructions for a language model, so every
// answer is checked before it is returned.
package translate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"rotunda/control/caption"
	"rotunda/control/sanitize"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
)

const (
	// Timeout limits one request.
	Timeout = 8 * time.Second
	// responseMax limits a response, in bytes. It leaves room for a model's reasoning.
	responseMax = 256 << 10
	// idleMax is how many connections are kept. Each line needs one for each language.
	idleMax = 64
)

var (
	// ErrLanguage is wrapped when the server does not translate between two languages.
	ErrLanguage = errors.New("the server lacks the language")
	// ErrAnswer is wrapped when the server's answer is not a plausible translation.
	ErrAnswer = errors.New("the answer is not a translation")
)

var keys = dependency.Keys{Address: "translation.url", Credentials: "translation.key_file"}

// Config describes a translation server.
type Config struct {
	URL     string // one that ends in /translate selects LibreTranslate
	Model   string // of a chat endpoint
	APIKey  string
	Network network.Network // nil: the system's
}

// protocol is the API of one kind of server.
type protocol interface {
	// request returns the JSON body and the bearer token of a request.
	request(text, source, target string) (body any, bearer string)
	// answer returns the text of a successful response. ok is false if the response belongs to another API.
	answer(body []byte) (text string, ok bool)
	// refine improves the diagnosis of an error response. The message is in lower case.
	refine(fault *dependency.Fault, status int, message string)
}

// Client translates lines of text. It is safe for concurrent use.
type Client struct {
	url      *url.URL
	key      string
	protocol protocol
	http     *http.Client
}

// New returns a client. It makes no request.
func New(c Config) (*Client, error) {
	u, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("must start with http:// or https://, and name a host")
	}
	var p protocol = chat{model: c.Model, key: c.APIKey}
	switch u.Path = strings.TrimRight(u.Path, "/"); {
	case strings.HasSuffix(u.Path, "/translate"):
		p = libreTranslate{key: c.APIKey}
	case u.Path == "":
		u.Path = "/v1/chat/completions"
	case strings.HasSuffix(u.Path, "/v1"):
		u.Path += "/chat/completions"
	}
	transport := network.Transport(c.Network)
	transport.MaxIdleConnsPerHost = idleMax
	// Redirects are not followed, so that the text and the key go only to the configured server.
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{url: u, key: c.APIKey, protocol: p, http: &http.Client{Transport: transport, CheckRedirect: noRedirect}}, nil
}

// Name returns the server's URL without its password and query.
func (c *Client) Name() string { return c.url.Scheme + "://" + c.url.Host + c.url.Path }

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Translate translates a line between two BCP 47 tags. The source may be caption.Undetermined. An error wraps a *dependency.Fault,
// and contains neither the line nor the key.
func (c *Client) Translate(ctx context.Context, text, source, target string) (string, error) {
	body, bearer := c.protocol.request(text, source, target)
	status, response, err := c.post(ctx, body, bearer)
	if err != nil {
		return "", keys.Fault(err)
	}
	if status != http.StatusOK {
		message := errorMessage(response)
		fault := keys.Status(status, redact(message, text, c.key, c.url.RawQuery))
		c.protocol.refine(fault, status, strings.ToLower(message))
		return "", fault
	}
	answer, ok := c.protocol.answer(response)
	if !ok {
		return "", &dependency.Fault{Cause: dependency.Configuration, Key: keys.Address, Remedy: pathRemedy, Err: errors.New("the response has no translation")}
	}
	if answer, err = check(text, answer); err != nil {
		const remedy = "use a model that translates without reasoning first; translation.model names that of a chat endpoint"
		return "", &dependency.Fault{Cause: dependency.Failing, Key: "translation.model", Remedy: remedy, Err: err}
	}
	return answer, nil
}

const pathRemedy = "check the path in translation.url, which ends in /translate for LibreTranslate, and in /v1 or /chat/completions for a chat endpoint"

func (c *Client) post(ctx context.Context, body any, bearer string) (status int, response []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	encoded, _ := json.Marshal(body) // it has only strings
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url.String(), bytes.NewReader(encoded))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header["Idempotency-Key"] = nil // is not sent, but makes net/http retry if the server has just closed an idle connection
	if bearer != "" {
		req.Header.Set("Authorization", "Bearer "+bearer)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	response, err = io.ReadAll(io.LimitReader(res.Body, responseMax))
	return res.StatusCode, response, err
}

// errorMessage returns the message of a JSON error response, or "". Other bodies may repeat the request in any encoding.
func errorMessage(body []byte) string {
	var nested struct{ Error struct{ Message string } }
	var flat struct{ Error, Message string }
	_, _ = json.Unmarshal(body, &nested), json.Unmarshal(body, &flat) // at most one of them fits
	return cmp.Or(nested.Error.Message, flat.Error, flat.Message)
}

func redact(message string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "[…]")
		}
	}
	return message
}

// link matches a URL or a domain name, but not an abbreviation such as "EE.UU." or a missing space after a full stop.
var link = regexp.MustCompile(`(?i:[a-z]+://|www\.|[\w-]+\.[a-z]{2,}/)[\w./?=&%#@:~+-]*[\w/]|[\w-]{3,}(?:\.[a-z]{2,}|\.[A-Z]{2,})+\b`)

// check returns the cleaned answer, unless it is empty, is far longer than the original, or adds a link.
func check(original, answer string) (string, error) {
	// Counting the original's bytes allows for scripts such as Chinese, which need few characters.
	answer, err := sanitize.Line(answer, min(40+3*len(original), 4*caption.TextMax))
	switch {
	case err != nil:
		return "", fmt.Errorf("%w: it is far longer than the original", ErrAnswer)
	case answer == "":
		return "", fmt.Errorf("%w: it is empty", ErrAnswer)
	}
	for _, found := range link.FindAllString(answer, -1) {
		if !strings.Contains(strings.ToLower(original), strings.ToLower(found)) {
			return "", fmt.Errorf("%w: it adds a link", ErrAnswer)
		}
	}
	return answer, nil
}
