// Package network is the interface through which a node opens sockets and resolves names. System is the implementation
// for the real machine, and package memnet has one for tests in virtual time.
//
// A nil Network in a Config means System. All methods are safe for concurrent use.
package network

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"syscall"
	"time"
)

// Network is one host's access to the network. Addresses have the form host:port, as in package net.
type Network interface {
	// Listen opens a TCP listener. Its Addr is a *net.TCPAddr.
	Listen(address string) (net.Listener, error)
	// ListenPacket opens a UDP socket. Its addresses are of type *net.UDPAddr.
	ListenPacket(address string) (net.PacketConn, error)
	// Dial opens a TCP connection.
	Dial(ctx context.Context, address string, opts DialOptions) (net.Conn, error)
	// LookupIP returns at least one address of a host, or an error. The host may be an IP address.
	// If /etc/hosts maps the machine's own domain name to loopback, the addresses come from DNS.
	LookupIP(ctx context.Context, host string) ([]netip.Addr, error)
	// InterfaceAddrs returns the addresses of this host's interfaces. IPv4 addresses are not mapped to IPv6.
	InterfaceAddrs() ([]netip.Addr, error)
	// Proxy returns the host's proxy for an HTTP request, or nil if there is none. It fits http.Transport.Proxy.
	Proxy(*http.Request) (*url.URL, error)
}

// DialOptions configures Network.Dial.
type DialOptions struct {
	// Timeout limits the name lookup and the connection attempts together. Zero means no limit.
	Timeout time.Duration
	// KeepAlive is the interval of TCP keepalive probes. Zero means the default of package net.
	KeepAlive time.Duration
	// Allow, if not nil, is called with each resolved address before anything is sent to it. If it returns an error, the
	// attempt fails with an error that wraps it.
	Allow func(netip.Addr) error
}

// System returns the network of the real machine. Its sockets are of type *net.TCPListener, *net.TCPConn and
// *net.UDPConn, so callers can use the kernel's fast paths.
func System() Network { return system{} }

// OrSystem returns n, or System if n is nil.
func OrSystem(n Network) Network {
	if n == nil {
		return system{}
	}
	return n
}

type system struct{}

// resolver is like net.DefaultResolver, but no Cache serves it.
var resolver net.Resolver

func (system) Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

func (system) ListenPacket(address string) (net.PacketConn, error) {
	return net.ListenPacket("udp", address)
}

func (system) Dial(ctx context.Context, address string, opts DialOptions) (net.Conn, error) {
	d := net.Dialer{Timeout: opts.Timeout, KeepAlive: opts.KeepAlive, Resolver: &resolver}
	if opts.Allow != nil {
		d.Control = func(_, resolved string, _ syscall.RawConn) error {
			a, err := netip.ParseAddrPort(resolved)
			if err != nil {
				return err
			}
			return opts.Allow(a.Addr())
		}
	}
	return d.DialContext(ctx, "tcp", address)
}

func (system) LookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := resolver.LookupNetIP(ctx, "ip", host)
	if hostname, _ := os.Hostname(); shadowed(host, hostname, found) {
		return unshadow(ctx, host, found, nameServers())
	}
	return found, err
}

func (system) InterfaceAddrs() ([]netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	var addrs []netip.Addr
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, p.Addr().Unmap())
		}
	}
	return addrs, err
}

func (system) Proxy(r *http.Request) (*url.URL, error) { return http.ProxyFromEnvironment(r) }

// DialContext returns a function for http.Transport.DialContext that dials through n, which may be nil.
func DialContext(n Network, opts DialOptions) func(ctx context.Context, network, address string) (net.Conn, error) {
	n = OrSystem(n)
	return func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address, opts) }
}

// Transport returns a new transport that dials through n, which may be nil. It has the settings of
// http.DefaultTransport, and uses n's proxy. The caller closes its idle connections.
func Transport(n Network) *http.Transport {
	return &http.Transport{
		Proxy:                 OrSystem(n).Proxy,
		DialContext:           DialContext(n, DialOptions{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}),
		ForceAttemptHTTP2:     true,
		MaxIdleConns:          100,
		IdleConnTimeout:       90 * time.Second,
		TLSHandshakeTimeout:   10 * time.Second,
		ExpectContinueTimeout: time.Second,
	}
}
