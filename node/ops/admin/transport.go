package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"rotunda/internal/localsocket"
)

// ErrKeyFile means that a request was not sent, because Transport.Key has failed.
var ErrKeyFile = errors.New("cannot read the admin key")

// Transport authenticates requests to an admin port. It uses TCP if the node accepts the request there, and otherwise the local socket that
// the node names. So the TCP address alone selects the node, however it is spelled and however many nodes the machine has.
type Transport struct {
	TCP   http.RoundTripper
	Local localsocket.Sockets
	Key   func() (string, error) // may be nil, or return ""
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Response != nil { // a redirect may lead to another server
		return t.TCP.RoundTrip(r)
	}
	open := slices.ContainsFunc(table, func(e entry) bool { return e.Monitoring && e.Path() == r.URL.Path })
	keyed, err := t.withKey(r)
	var conn net.Conn
	if err == nil && !open {
		conn, err = t.dialLocal(keyed)
	}
	switch {
	case err != nil:
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	case conn == nil:
		return t.TCP.RoundTrip(keyed)
	}
	local := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	res, err := local.RoundTrip(r)
	if err != nil {
		conn.Close()
	}
	return res, err
}

func (t Transport) withKey(r *http.Request) (*http.Request, error) {
	if t.Key == nil {
		return r, nil
	}
	key, err := t.Key()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	if key != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+key)
	}
	return r, nil
}

// dialLocal connects to the node's local socket if the node would refuse r over TCP. It returns nil if r must use TCP.
// It sends a request of its own, because the body of r may be a stream that cannot be sent twice.
func (t Transport) dialLocal(r *http.Request) (net.Conn, error) {
	probe, err := http.NewRequestWithContext(r.Context(), http.MethodOptions, r.URL.Scheme+"://"+r.URL.Host+"/", nil)
	if err != nil {
		return nil, err
	}
	probe.Header = r.Header.Clone()
	res, err := t.TCP.RoundTrip(probe)
	if err != nil {
		return nil, err
	}
	res.Body.Close()
	if name := res.Header.Get(socketHeader); name != "" {
		if conn, err := t.Local.Dial(r.Context(), name); err == nil { // otherwise the node is on another machine, and explains its refusal
			return conn, nil
		}
	}
	return nil, nil
}
