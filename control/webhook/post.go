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
	// answerMax is how long an endpoint may take to answer.
	answerMax = 20 * time.Second
	// saidMax is how much of an answer is read, so that the connection can be used again.
	saidMax = 16 << 10
)

// ErrPrivate: the endpoint's name leads to an address inside the operator's own network, which its configuration does not name.
var ErrPrivate = errors.New("a private address that the endpoint's networks do not name")

// inside lists networks that are nobody's public server, besides those that netip knows as private, local or multicast.
var inside = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"), netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("240.0.0.0/4"), netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("2002::/16"),
	netip.MustParsePrefix("2001::/32"), netip.MustParsePrefix("fec0::/10"),
}

// allowed reports whether an endpoint may be at an address.
func allowed(a netip.Addr, networks []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	for _, n := range inside {
		if n.Contains(a) {
			return false
		}
	}
	return a.IsGlobalUnicast() && !a.IsPrivate()
}

// newClient returns what sends to one endpoint: no redirects, no proxy, and no address that is not allowed. The address is looked at
// when the name has been resolved, so that the name can promise nothing.
func newClient(networks []netip.Prefix) *http.Client {
	dialer := &net.Dialer{Timeout: answerMax, Control: func(_, address string, _ syscall.RawConn) error {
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
		Timeout:       answerMax,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dialer.DialContext, TLSHandshakeTimeout: answerMax, MaxIdleConnsPerHost: queue.ParallelMax, IdleConnTimeout: 90 * time.Second,
			ForceAttemptHTTP2: true, MaxResponseHeaderBytes: 64 << 10,
		},
	}
}

// message is one event on its way.
type message struct {
	id   string
	body []byte
}

// post sends a message once. The error says why there is no answer.
func (t *target) post(ctx context.Context, now time.Time, m message) (queue.Answer, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(m.body))
	if err != nil {
		return queue.Answer{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "rotunda-webhooks/1")
	sign(r.Header, t.secrets, m.id, now, m.body)
	resp, err := t.client.Do(r)
	if err != nil {
		return queue.Answer{}, err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, saidMax)) // what it says besides is nothing to us
	return queue.Answer{Status: resp.StatusCode, RetryAfter: retryAfter(resp.Header.Get("Retry-After"), now)}, nil
}

// retryAfter reads the header: seconds, or a date (RFC 9110 §10.2.3).
func retryAfter(s string, now time.Time) time.Duration {
	if n, err := strconv.ParseUint(s, 10, 31); err == nil {
		return time.Duration(n) * time.Second
	}
	if at, err := http.ParseTime(s); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
