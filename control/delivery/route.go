package delivery

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"rotunda/internal/network"
)

const (
	// ConnectTimeout limits the TCP connection and the TLS handshake of a Route's client. It is shorter than
	// ResponseTimeout, so that an error tells an unreachable host from a slow one.
	ConnectTimeout = 8 * time.Second
	// lookupTimeout limits the name lookup that decides whether a request uses the default proxy.
	lookupTimeout = 2 * time.Second
)

// Route describes how a client reaches a host. The zero Route connects directly, and only to public addresses.
type Route struct {
	Networks []netip.Prefix // private networks that the host may be in
	Roots    *x509.CertPool // trusted certificate authorities; nil means the system's

	// Proxy is the proxy for all requests. The operator chose it for this host, so the host's address is not checked.
	Proxy *url.URL
	// DefaultProxy is used if Proxy is nil; see [http.ProxyFromEnvironment]. It may be nil. Hosts in Networks bypass it,
	// and other private addresses are refused.
	DefaultProxy func(*http.Request) (*url.URL, error)
	// AllowUnresolved passes host names that this node cannot resolve to DefaultProxy. Set it only for trusted URLs,
	// because the proxy may resolve such a name to a private address.
	AllowUnresolved bool

	Network network.Network // dials and resolves names; nil means the system's
}

// ProxyError means that a proxy refused to open a tunnel.
type ProxyError struct {
	Proxy  string // host and port
	Status int
}

func (e *ProxyError) Error() string {
	return fmt.Sprintf("the proxy %s responded with HTTP status %d", e.Proxy, e.Status)
}

// Client is like [NewClient], but uses the route's proxy and certificate authorities.
func (r Route) Client(parallel int) *http.Client {
	r.Network = network.OrSystem(r.Network)
	client := NewClient(r.Network, r.Networks, parallel)
	direct := client.Transport.(*http.Transport)
	direct.DialContext, direct.TLSHandshakeTimeout = network.DialContext(r.Network, guarded(r.Networks, ConnectTimeout)), ConnectTimeout
	direct.TLSClientConfig = &tls.Config{RootCAs: r.Roots}

	proxied := direct.Clone()
	proxied.DialContext = network.DialContext(r.Network, network.DialOptions{Timeout: ConnectTimeout}) // dials only the proxy, which may be private
	proxied.Proxy = r.DefaultProxy
	if r.Proxy != nil {
		proxied.Proxy = http.ProxyURL(r.Proxy)
	}
	proxied.OnProxyConnectResponse = func(_ context.Context, proxy *url.URL, _ *http.Request, res *http.Response) error {
		if res.StatusCode != http.StatusOK {
			return &ProxyError{Proxy: proxy.Host, Status: res.StatusCode}
		}
		return nil
	}
	client.Transport = &router{route: r, direct: direct, proxied: proxied}
	return client
}

// router sends each request either directly or through a proxy.
type router struct {
	route           Route
	direct, proxied *http.Transport
}

func (r *router) RoundTrip(req *http.Request) (*http.Response, error) {
	useProxy, err := r.route.usesProxy(req)
	switch {
	case err != nil:
		if req.Body != nil {
			req.Body.Close()
		}
		return nil, err
	case useProxy:
		return r.proxied.RoundTrip(req)
	}
	return r.direct.RoundTrip(req)
}

func (r Route) usesProxy(req *http.Request) (bool, error) {
	if r.Proxy != nil || r.DefaultProxy == nil {
		return r.Proxy != nil, nil
	}
	if proxy, err := r.DefaultProxy(req); proxy == nil || err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(req.Context(), lookupTimeout)
	defer cancel()
	addrs, err := r.Network.LookupIP(ctx, req.URL.Hostname())
	if err != nil {
		if r.AllowUnresolved {
			return true, nil
		}
		return false, err
	}
	if slices.ContainsFunc(addrs, func(a netip.Addr) bool { return inNetworks(a, r.Networks) }) {
		return false, nil
	}
	for _, a := range addrs {
		if !Allowed(a, nil) {
			return false, fmt.Errorf("%s: %w", a, ErrPrivate)
		}
	}
	return true, nil
}
