package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const (
	// dialMax is the timeout for establishing a connection.
	dialMax = 2 * time.Second
	// aliveEvery is the keepalive interval of a silent connection. aliveMax is the keepalive timeout.
	aliveEvery, aliveMax = 5 * time.Second, 2 * time.Second
)

// redial retries an unavailable server once a second. gRPC's default backoff grows to two minutes, which would delay
// recovery by that long.
var redial = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: time.Second, MaxDelay: time.Second, Multiplier: 1, Jitter: 0.2},
	MinConnectTimeout: 20 * time.Second, // gRPC's default
}

func openRemote(cfg Config) (*Log, error) {
	client, d, err := cfg.connect(cfg.Endpoints)
	if err != nil {
		return nil, fmt.Errorf("control log: %w", err)
	}
	return newLog(&session{client: client, dialer: d}, cfg.Logger), nil
}

// connect returns a client for the etcd at endpoints. The servers need not be reachable yet.
func (c Config) connect(endpoints []string) (*clientv3.Client, *dialer, error) {
	d := &dialer{warn: c.Logger.Warn, speaks: map[string]string{}, failed: map[string]error{}}
	var plain []string // for etcd's client; the dialer handles TLS
	for _, e := range endpoints {
		scheme, address, found := strings.Cut(e, "://")
		if !found {
			scheme, address = "", e
		}
		if u, err := url.Parse("//" + address); err != nil || u.Port() == "" || u.Host != address || scheme != "" && scheme != "https" && scheme != "http" {
			return nil, nil, fmt.Errorf("endpoint %q: want host:port, https://host:port or http://host:port", e)
		}
		if scheme == "https" && c.TLS.CA == "" {
			return nil, nil, fmt.Errorf("endpoint %q: https needs an authority to believe", e)
		}
		d.speaks[address] = scheme
		plain = append(plain, "http://"+address)
	}
	if c.TLS.CA != "" {
		var err error
		if d.tls, err = c.TLS.info().ClientConfig(); err != nil {
			return nil, nil, err
		}
		d.tls.NextProtos = []string{"h2"}
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: plain, DialTimeout: dialMax, DialKeepAliveTime: aliveEvery, DialKeepAliveTimeout: aliveMax,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(d.dial), grpc.WithConnectParams(redial)},
		Logger:      zapTo(c.Logger).WithOptions(zap.IncreaseLevel(zap.ErrorLevel)), // the client logs a warning for every retry
	})
	return client, d, err
}

// dialer opens a client's connections. It uses TLS unless the endpoint is http://, or has no scheme and its server does
// not support TLS. It records connection errors, which gRPC reports only to callers that wait long enough.
type dialer struct {
	tls    *tls.Config       // nil disables TLS
	speaks map[string]string // scheme by host:port; empty means autodetect
	warn   func(string, ...any)

	mu     sync.Mutex // guards the rest
	failed map[string]error
	warned bool
}

func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := d.open(ctx, address)
	d.note(address, err)
	if err != nil {
		return nil, err
	}
	return &firstRead{Conn: conn, failed: func(err error) { d.note(address, err) }}, nil
}

// note records the result of the latest attempt to connect to an address.
func (d *dialer) note(address string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.failed, address)
	if err != nil {
		d.failed[address] = err
	}
}

// why returns the connection errors if all servers are unreachable, and "" otherwise.
func (d *dialer) why() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.failed) < len(d.speaks) {
		return ""
	}
	var all []string
	for address, err := range d.failed {
		all = append(all, fmt.Sprintf("%s: %v", address, err))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func (d *dialer) open(ctx context.Context, address string) (net.Conn, error) {
	plain := func() (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: dialMax}).DialContext(ctx, "tcp", address)
		if op := (*net.OpError)(nil); errors.As(err, &op) {
			err = op.Err // avoid repeating the address
		}
		return conn, err
	}
	scheme := d.speaks[address]
	if d.tls == nil || scheme == "http" {
		return plain()
	}
	conn, err := plain()
	if err != nil {
		return nil, err
	}
	config := d.tls.Clone()
	config.ServerName, _, _ = net.SplitHostPort(address)
	secure := tls.Client(conn, config)
	hctx, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	if err = secure.HandshakeContext(hctx); err == nil {
		return secure, nil
	}
	_ = conn.Close()
	if !speaksNoTLS(err) {
		return nil, err
	}
	if scheme == "https" {
		return nil, fmt.Errorf("the TLS handshake breaks off: %w (an etcd without TLS is http://%s)", err, address)
	}
	d.mu.Lock()
	warn := !d.warned
	d.warned = true
	d.mu.Unlock()
	if warn {
		d.warn("the control log's etcd speaks no TLS: whoever is on the way there can read and change decisions", "endpoint", address)
	}
	return plain()
}

// speaksNoTLS reports whether a handshake error suggests that the server does not support TLS.
func speaksNoTLS(err error) bool {
	return errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}

// firstRead is a connection that calls failed if its first read fails. That means the server rejected the client,
// either because of its certificate, which TLS 1.3 reports after the handshake, or because the server expects TLS and
// the client does not use it.
type firstRead struct {
	net.Conn
	failed func(error)
	once   sync.Once
}

func (c *firstRead) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.once.Do(func() {
		switch {
		case n > 0 || errors.Is(err, net.ErrClosed):
		case speaksNoTLS(err):
			c.failed(errors.New("it hangs up at once; where it speaks TLS, write https:// in front of it"))
		default:
			c.failed(err)
		}
	})
	return n, err
}
