package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

const (
	// EndpointMax is the maximum length of an endpoint's URL, in bytes.
	EndpointMax = 2048

	keySize  = 65 // an uncompressed point on P-256
	authSize = 16
)

var (
	// ErrInvalid means that a subscription is malformed.
	ErrInvalid = errors.New("invalid push subscription")
	// ErrService means that a subscription belongs to a push service that is not allowed.
	ErrService = errors.New("the push service is not allowed")
)

// Subscription is a browser's push subscription.
type Subscription struct {
	Endpoint string `json:"url"`
	Key      []byte `json:"key"`  // the browser's public key (p256dh)
	Auth     []byte `json:"auth"` // the authentication secret
}

// ParseSubscription validates the fields of a PushSubscription. It accepts the keys in base64url or base64, with or
// without padding. The error wraps ErrInvalid.
func ParseSubscription(endpoint, p256dh, auth string) (Subscription, error) {
	s := Subscription{Endpoint: endpoint, Key: decode(p256dh), Auth: decode(auth)}
	if _, ok := parseEndpoint(endpoint); !ok {
		return s, fmt.Errorf("%w: endpoint must be an HTTP URL of at most %d bytes, without credentials", ErrInvalid, EndpointMax)
	}
	if _, err := ecdh.P256().NewPublicKey(s.Key); err != nil {
		return s, fmt.Errorf("%w: keys.p256dh must be an uncompressed P-256 public key in base64url", ErrInvalid)
	}
	if len(s.Auth) != authSize {
		return s, fmt.Errorf("%w: keys.auth must be %d bytes in base64url", ErrInvalid, authSize)
	}
	return s, nil
}

// decode decodes any variant of base64. It returns nil if s is malformed.
func decode(s string) []byte {
	b, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(s))
	if err != nil {
		return nil
	}
	return b
}

// parseEndpoint parses a URL and normalizes its host to the form that an origin uses (RFC 6454 §6.2).
func parseEndpoint(endpoint string) (u *url.URL, ok bool) {
	if len(endpoint) > EndpointMax || strings.ContainsFunc(endpoint, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, false
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
		return nil, false
	}
	u.Host = strings.TrimSuffix(strings.ToLower(u.Host), map[string]string{"https": ":443", "http": ":80"}[u.Scheme])
	return u, true
}

// Service is the origin of a push service. A host that starts with "*." matches all subdomains.
type Service string

// KnownServices returns the push services of Chrome, Firefox, Safari and Edge. Chromium and Chrome's other channels use the
// second one.
func KnownServices() []Service {
	return []Service{
		"https://fcm.googleapis.com", "https://jmt17.google.com", "https://updates.push.services.mozilla.com", "https://*.push.apple.com",
		"https://*.notify.windows.com",
	}
}

// ParseService parses an origin. The scheme defaults to https.
func ParseService(s string) (Service, error) {
	text := strings.TrimSpace(s)
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, ok := parseEndpoint(text)
	if !ok || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || strings.Contains(strings.TrimPrefix(u.Host, "*."), "*") || u.Hostname() == "*." {
		return "", fmt.Errorf("%.80q is not an origin such as https://push.example.org or https://*.example.org", s)
	}
	return Service(u.Scheme + "://" + u.Host), nil
}

// ServiceOf returns the first of the services that an endpoint belongs to. The error wraps ErrService.
func ServiceOf(services []Service, endpoint string) (Service, error) {
	u, ok := parseEndpoint(endpoint)
	if !ok {
		return "", ErrService
	}
	for _, s := range services {
		scheme, host, _ := strings.Cut(string(s), "://")
		domain, wildcard := strings.CutPrefix(host, "*")
		if scheme == u.Scheme && (host == u.Host || wildcard && strings.HasSuffix(u.Host, domain)) {
			return s, nil
		}
	}
	return "", fmt.Errorf("%w: %s://%.100s is not in push.services", ErrService, u.Scheme, u.Host)
}
