// Package announcetest has mocks of Discord, Slack and Mastodon for tests. They refuse what those services document that they refuse.
package announcetest

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/big"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

// The credentials that the mocks accept. Each contains Secret.
const (
	Secret        = "s3cr3t"
	DiscordPath   = "/api/webhooks/1234/" + Secret + "-discord"
	SlackPath     = "/services/T1/B1/" + Secret + "slack"
	MastodonToken = Secret + "-mastodon"
)

// Message is a message that a service has posted.
type Message struct {
	Service, Text string
	Mentions      bool // it notifies a user or a channel, or has a hashtag
	Private       bool
}

// Services serves all three mocks, and tells them apart by the path. The zero value is ready for use.
type Services struct {
	// Intercept, if not nil, is called with each request's service. It returns an HTTP status with which to fail, or 0.
	Intercept func(service string) int
	// Posted, if not nil, is called after a message has been posted and before the response.
	Posted func(r *http.Request)

	mu       sync.Mutex // guards the rest
	messages []Message
	requests map[string]int
	accepted map[string][]time.Time // in each service's current rate limit window
	keys     map[string]time.Time   // Mastodon's idempotency keys
}

// Messages returns what a service has posted.
func (s *Services) Messages(service string) []Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.messages), func(m Message) bool { return m.Service != service })
}

// Requests returns the number of requests that a service has received.
func (s *Services) Requests(service string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests[service]
}

func (s *Services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	service, check := "slack", slack
	if strings.Contains(r.URL.Path, "/webhooks/") {
		service, check = "discord", discord
	} else if r.URL.Path == "/api/v1/statuses" {
		service, check = "mastodon", mastodon
	}
	var b body
	data, err := io.ReadAll(r.Body)
	b.invalid = err != nil || r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/json" || json.Unmarshal(data, &b) != nil
	m, status, text := check(r, b)
	if s.Intercept != nil {
		if failure := s.Intercept(service); failure != 0 {
			status, text = failure, "intercepted"
		}
	}
	m.Service = service
	if !s.admit(w.Header(), r, m, status < 300) {
		status, text = http.StatusTooManyRequests, "rate_limited"
	} else if status < 300 && s.Posted != nil {
		s.Posted(r)
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text)
}

// admit applies a service's rate limit, sets its headers, and posts a valid message unless it is a duplicate.
func (s *Services) admit(h http.Header, r *http.Request, m Message, valid bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requests == nil {
		s.requests, s.accepted, s.keys = map[string]int{}, map[string][]time.Time{}, map[string]time.Time{}
	}
	s.requests[m.Service]++
	if !valid {
		return true
	}
	limit := map[string]int{"discord": 5, "slack": 1, "mastodon": 300}[m.Service]
	window := map[string]time.Duration{"discord": 30 * time.Second, "slack": time.Second, "mastodon": 5 * time.Minute}[m.Service]
	now, recent := time.Now(), s.accepted[m.Service]
	if len(recent) > 0 && now.Sub(recent[0]) >= window {
		recent = nil
	}
	admitted := len(recent) < limit
	if admitted {
		recent = append(recent, now)
	}
	s.accepted[m.Service] = recent
	reset := recent[0].Add(window)
	switch m.Service {
	case "discord":
		h.Set("X-RateLimit-Remaining", fmt.Sprint(limit-len(recent)))
		h.Set("X-RateLimit-Reset", fmt.Sprint(reset.Unix()))
		h.Set("X-RateLimit-Reset-After", fmt.Sprintf("%.3f", reset.Sub(now).Seconds()+0.001))
	case "mastodon":
		h.Set("X-RateLimit-Remaining", fmt.Sprint(limit-len(recent)))
		h.Set("X-RateLimit-Reset", reset.UTC().Format(time.RFC3339Nano))
	}
	if !admitted && m.Service != "mastodon" {
		h.Set("Retry-After", fmt.Sprint(math.Ceil(reset.Sub(now).Seconds())))
	}
	key := r.Header.Get("Idempotency-Key")
	if duplicate := m.Service == "mastodon" && key != "" && now.Sub(s.keys[key]) < time.Hour; admitted && !duplicate {
		s.keys[key], s.messages = now, append(s.messages, m)
	}
	return admitted
}

type body struct {
	invalid                           bool
	Content, Text, Status, Visibility string
	AllowedMentions                   *struct{ Parse []string } `json:"allowed_mentions"`
}

var (
	discordMention  = regexp.MustCompile(`@everyone|@here|<@[!&]?\d+>`)
	slackMention    = regexp.MustCompile(`<[!@#]|@(room|channel|here|all)\b`) // the second form applies to Matrix and Mattermost
	mastodonMention = regexp.MustCompile(`(^|[^=/\pL\d_])[@#＃][\pL\d_]`)
	link            = regexp.MustCompile(`https?://\S+`)
)

func discord(r *http.Request, b body) (m Message, status int, text string) {
	m = Message{Text: b.Content, Mentions: (b.AllowedMentions == nil || len(b.AllowedMentions.Parse) > 0) && discordMention.MatchString(b.Content)}
	switch {
	case !strings.HasPrefix(r.URL.Path, "/api/webhooks/1234/"):
		return m, http.StatusNotFound, `{"message":"Unknown Webhook","code":10015}`
	case r.URL.Path != DiscordPath:
		return m, http.StatusUnauthorized, `{"message":"Invalid Webhook Token","code":50027}`
	case b.invalid || utf8.RuneCountInString(b.Content) > 2000:
		return m, http.StatusBadRequest, `{"message":"Invalid Form Body","code":50035}`
	case strings.TrimSpace(b.Content) == "":
		return m, http.StatusBadRequest, `{"message":"Cannot send an empty message","code":50006}`
	case r.URL.Query().Get("wait") != "true":
		return m, http.StatusNoContent, ""
	}
	return m, http.StatusOK, `{"id":"1"}`
}

func slack(r *http.Request, b body) (m Message, status int, text string) {
	m = Message{Text: b.Text, Mentions: slackMention.MatchString(b.Text)}
	switch {
	case r.URL.Path != SlackPath:
		return m, http.StatusNotFound, "no_service"
	case b.invalid:
		return m, http.StatusBadRequest, "invalid_payload"
	case b.Text == "":
		return m, http.StatusBadRequest, "no_text"
	}
	return m, http.StatusOK, "ok"
}

func mastodon(r *http.Request, b body) (m Message, status int, text string) {
	m = Message{Text: b.Status, Mentions: mastodonMention.MatchString(b.Status), Private: b.Visibility == "direct"}
	switch {
	case r.Header.Get("Authorization") != "Bearer "+MastodonToken:
		return m, http.StatusUnauthorized, `{"error":"The access token is invalid"}`
	case b.invalid:
		return m, http.StatusBadRequest, `{"error":"There was a problem in the JSON you submitted"}`
	case strings.TrimSpace(b.Status) == "":
		return m, http.StatusUnprocessableEntity, `{"error":"Validation failed: Text can't be blank"}`
	case utf8.RuneCountInString(link.ReplaceAllString(b.Status, strings.Repeat("x", 23))) > 500:
		return m, http.StatusUnprocessableEntity, `{"error":"Validation failed: Text character limit of 500 exceeded"}`
	}
	return m, http.StatusOK, `{"id":"1"}`
}

// Certificate returns a new self-signed certificate for host names or addresses. It is also valid in virtual time.
func Certificate(hosts ...string) (tls.Certificate, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<32, 0)}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return tls.Certificate{}, err
	}
	der, err := x509.CreateCertificate(nil, template, template, public, private)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, err
}
