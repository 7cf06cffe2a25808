package delivery

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"testing"

	"rotunda/internal/network"
)

// The endpoint and the proxy are local servers, and name resolution is simulated.
func TestRouteChoosesProxy(t *testing.T) {
	const direct, proxied = http.StatusNoContent, http.StatusAccepted
	serve := func(status int) *url.URL {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(s.Close)
		return &url.URL{Scheme: "http", Host: s.Listener.Addr().String()}
	}
	endpoint, proxy := serve(direct), serve(proxied)
	loopback, unresolved := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, &net.DNSError{IsNotFound: true}
	for name, c := range map[string]struct {
		route    Route
		resolves string
		status   int
		err      error
	}{
		"no proxy":                      {route: Route{Networks: loopback}, status: direct},
		"no proxy, private":             {err: ErrPrivate},
		"own proxy":                     {route: Route{Proxy: proxy}, status: proxied},
		"default, public":               {route: Route{DefaultProxy: http.ProxyURL(proxy)}, resolves: "192.0.2.7", status: proxied},
		"default, in networks":          {route: Route{DefaultProxy: http.ProxyURL(proxy), Networks: loopback}, resolves: "127.0.0.1", status: direct},
		"default, private":              {route: Route{DefaultProxy: http.ProxyURL(proxy)}, resolves: "127.0.0.1", err: ErrPrivate},
		"default, excluded by NO_PROXY": {route: Route{DefaultProxy: http.ProxyURL(nil)}, err: ErrPrivate},
		"default, unresolved":           {route: Route{DefaultProxy: http.ProxyURL(proxy)}, err: unresolved},
		"default, unresolved, trusted":  {route: Route{DefaultProxy: http.ProxyURL(proxy), AllowUnresolved: true}, status: proxied},
	} {
		c.route.Network = fakeDNS{network.System(), func() ([]netip.Addr, error) {
			if c.resolves == "" {
				return nil, unresolved
			}
			return []netip.Addr{netip.MustParseAddr(c.resolves)}, nil
		}}
		status := 0
		res, err := c.route.Client(1).Get(endpoint.String())
		if err == nil {
			status = res.StatusCode
			res.Body.Close()
		}
		if status != c.status || !errors.Is(err, c.err) {
			t.Errorf("%s: got status %d and error %v, want %d and %v", name, status, err, c.status, c.err)
		}
	}
}

// fakeDNS is a network whose LookupIP returns a fixed answer.
type fakeDNS struct {
	network.Network
	answer func() ([]netip.Addr, error)
}

func (f fakeDNS) LookupIP(context.Context, string) ([]netip.Addr, error) { return f.answer() }
