package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"rotunda/control/webhook/queue"
)

const (
	// responseTimeout is the timeout for an endpoint's response.
	responseTimeout = 20 * time.Second
	// drainMax is the number of response body bytes drained so that the connection can be reused.
	drainMax = 16 << 10
)

// ErrPrivate means that the endpoint's host resolves to a private address outside its configured networks.
var ErrPrivate = errors.New("private address outside the endpoint's configured networks")

// reservedNetworks lists non-public networks in addition to those that netip classifies as private, local or multicast.
var reservedNetworks = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"), netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("240.0.0.0/4"), netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("2002::/16"),
	netip.MustParsePrefix("2001::/32"), netip.MustParsePrefix("fec0::/10"),
}

// allowed reports whether a is a public address or belongs to one of the given networks.
func allowed(a netip.Addr, networks []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	for _, n := range reservedNetworks {
		if n.Contains(a) {
			return false
		}
	}
	return a.IsGlobalUnicast() && !a.IsPrivate()
}

// newClient returns the HTTP client for one endpoint. It follows no redirects, uses no proxy and dials only allowed
// addresses. The address is checked after name resolution, so DNS cannot bypass the check.
func newClient(networks []netip.Prefix) *http.Client {
	dialer := &net.Dialer{Timeout: responseTimeout, Control: func(_, address string, _ syscall.RawConn) error {
		a, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		if !allowed(a.Addr(), networks) {
			return fmt.Errorf("%s: %w", a.Addr(), ErrPrivate)
		}
		return nil
	}}
	return &http.Client{
		Timeout:       responseTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dialer.DialContext, TLSHandshakeTimeout: responseTimeout, MaxIdleConnsPerHost: queue.ParallelMax, IdleConnTimeout: 90 * time.Second,
			ForceAttemptHTTP2: true, MaxResponseHeaderBytes: 64 << 10,
		},
	}
}

// message is the ID and body of one webhook request.
type message struct {
	id   string
	body []byte
}

// post makes one attempt to deliver a message. It returns an error only if there was no response.
func (t *target) post(ctx context.Context, now time.Time, m message) (queue.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(m.body))
	if err != nil {
		return queue.Response{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "rotunda-webhooks/1")
	sign(r.Header, t.secrets, m.id, now, m.body)
	resp, err := t.client.Do(r)
	if err != nil {
		return queue.Response{}, err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, drainMax)) // only the status and headers matter
	return queue.Response{Status: resp.StatusCode, RetryAfter: retryAfter(resp.Header.Get("Retry-After"), now)}, nil
}

// retryAfter parses a Retry-After header, which holds seconds or a date (RFC 9110 §10.2.3).
func retryAfter(s string, now time.Time) time.Duration {
	if n, err := strconv.ParseUint(s, 10, 31); err == nil {
		return time.Duration(n) * time.Second
	}
	if at, err := http.ParseTime(s); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
