package delivery

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"rotunda/internal/network"
)

// ResponseTimeout is the timeout for a request.
const ResponseTimeout = 20 * time.Second

// ErrPrivate means that the endpoint's host resolves to a private address outside its configured networks.
var ErrPrivate = errors.New("private address outside the configured networks")

// reservedNetworks lists non-public networks in addition to those that netip classifies as private, local or multicast.
var reservedNetworks = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"), netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("240.0.0.0/4"), netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("2002::/16"),
	netip.MustParsePrefix("2001::/32"), netip.MustParsePrefix("fec0::/10"),
}

// Allowed reports whether a is a public address or belongs to one of the given networks.
func Allowed(a netip.Addr, networks []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	return inNetworks(a, networks) || !inNetworks(a, reservedNetworks) && a.IsGlobalUnicast() && !a.IsPrivate()
}

func inNetworks(a netip.Addr, networks []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// guarded returns dial options that refuse addresses that are not allowed.
func guarded(networks []netip.Prefix, timeout time.Duration) network.DialOptions {
	return network.DialOptions{Timeout: timeout, Allow: func(a netip.Addr) error {
		if !Allowed(a, networks) {
			return fmt.Errorf("%s: %w", a, ErrPrivate)
		}
		return nil
	}}
}

// NewClient returns a client for up to parallel concurrent requests per host. It follows no redirects, uses no proxy
// and dials only allowed addresses. The address is checked after name resolution, so DNS cannot bypass the check.
// If n is nil, the client uses the system's network.
func NewClient(n network.Network, networks []netip.Prefix, parallel int) *http.Client {
	dial := network.DialContext(n, guarded(networks, ResponseTimeout))
	return &http.Client{
		Timeout:       ResponseTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dial, TLSHandshakeTimeout: ResponseTimeout, MaxIdleConnsPerHost: parallel, IdleConnTimeout: 90 * time.Second,
			ForceAttemptHTTP2: true, MaxResponseHeaderBytes: 64 << 10,
		},
	}
}

// RetryAfter parses a Retry-After header, which holds seconds or a date (RFC 9110 §10.2.3).
func RetryAfter(s string, now time.Time) time.Duration {
	if n, err := strconv.ParseUint(s, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) { // n is the maximum if s is out of range
		return time.Duration(n) * time.Second
	}
	if at, err := http.ParseTime(s); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
