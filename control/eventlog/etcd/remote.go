package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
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
	// dialTimeout is the timeout for establishing a connection.
	dialTimeout = 2 * time.Second
	// keepaliveInterval is the time between keepalive pings on an idle connection. keepaliveTimeout is how long to wait
	// for the reply.
	keepaliveInterval, keepaliveTimeout = 5 * time.Second, 2 * time.Second
)

// redial retries an unavailable server at least once a second. gRPC's default backoff grows to two minutes, which would delay
// recovery by that long.
var redial = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 200 * time.Millisecond, MaxDelay: time.Second, Multiplier: 1.5, Jitter: 0.2},
	MinConnectTimeout: 20 * time.Second, // gRPC's default
}

func openRemote(cfg Config) (*Log, error) {
	s, err := cfg.startClient()
	if err != nil {
		return nil, fmt.Errorf("control log: %w", err)
	}
	return newLog(s, cfg), nil
}

// remotes returns the client URLs of all servers other than this node.
func (c Config) remotes() []string { return slices.Concat(c.Endpoints, c.Clients) }

// startClient returns a session with the other servers.
func (c Config) startClient() (s *session, err error) {
	s = &session{endpoints: c.remotes(), trusted: c.TLS.authorities()}
	s.client, s.dialer, err = c.connect(s.endpoints)
	return s, err
}

// connect returns a client for the etcd at endpoints. The servers need not be reachable yet.
func (c Config) connect(endpoints []string) (*clientv3.Client, *dialer, error) {
	d := &dialer{logger: c.Logger, schemes: map[string]string{}, failed: map[string]error{}}
	var plain []string // http:// endpoints for the etcd client, because the dialer handles TLS
	for _, e := range endpoints {
		scheme, address, found := strings.Cut(e, "://")
		if !found {
			scheme, address = "", e
		}
		if u, err := url.Parse("//" + address); err != nil || u.Port() == "" || u.Host != address || scheme != "" && scheme != "https" && scheme != "http" {
			return nil, nil, fmt.Errorf("endpoint %q: want host:port, https://host:port or http://host:port", e)
		}
		if scheme == "https" && c.TLS.CA == "" {
			return nil, nil, fmt.Errorf("endpoint %q: https requires a certificate authority", e)
		}
		d.schemes[address] = scheme
		plain = append(plain, "http://"+address)
	}
	if c.TLS.CA != "" {
		var err error
		if d.tls, err = c.TLS.clientConfig(); err != nil {
			return nil, nil, err
		}
		d.tls.NextProtos = []string{"h2"}
	}
	options := []grpc.DialOption{grpc.WithContextDialer(d.dial), grpc.WithConnectParams(redial)}
	user := &login{user: c.User, passwordFile: c.PasswordFile}
	if c.User != "" {
		options = append(options, grpc.WithChainUnaryInterceptor(user.unary), grpc.WithChainStreamInterceptor(user.stream))
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: plain, DialTimeout: dialTimeout, DialKeepAliveTime: keepaliveInterval, DialKeepAliveTimeout: keepaliveTimeout,
		DialOptions: options,
		Logger:      zapTo(c.Logger).WithOptions(zap.IncreaseLevel(zap.ErrorLevel)), // the client logs a warning for every retry
	})
	if err == nil && c.User != "" {
		client.Watcher = loginWatcher{client.Watcher, user}
	}
	return client, d, err
}

// dialer opens a client's connections. It uses TLS unless the endpoint is http://, or has no scheme and its server does
// not support TLS. It records connection errors, which gRPC reports only to callers that wait long enough.
type dialer struct {
	tls     *tls.Config       // nil disables TLS
	schemes map[string]string // scheme by host:port; empty means autodetect
	logger  *slog.Logger

	mu     sync.Mutex // guards the fields below
	failed map[string]error
	warned bool
}

func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := d.open(ctx, address)
	d.record(address, err)
	if err != nil {
		return nil, err
	}
	return &firstReadConn{Conn: conn, failed: func(err error) { d.record(address, err) }}, nil
}

// record records the result of the latest attempt to connect to an address.
func (d *dialer) record(address string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.failed, address)
	if err != nil {
		d.failed[address] = err
	}
}

// failureReason returns the connection errors if all servers are unreachable, and "" otherwise.
func (d *dialer) failureReason() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.failed) < len(d.schemes) {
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
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
		if op := (*net.OpError)(nil); errors.As(err, &op) {
			err = op.Err // avoid repeating the address
		}
		return conn, err
	}
	scheme := d.schemes[address]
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
	hctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err = secure.HandshakeContext(hctx); err == nil {
		return secure, nil
	}
	_ = conn.Close()
	if !lacksTLS(err) {
		return nil, err
	}
	if scheme == "https" {
		return nil, fmt.Errorf("TLS handshake failed: %w (the endpoint for an etcd without TLS is http://%s)", err, address)
	}
	d.mu.Lock()
	warn := !d.warned
	d.warned = true
	d.mu.Unlock()
	if warn {
		d.logger.Warn("the control log's etcd does not use TLS; anyone on the network path can read and modify the log", "endpoint", address)
	}
	return plain()
}

// lacksTLS reports whether a handshake error suggests that the server does not support TLS.
func lacksTLS(err error) bool {
	return errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}

// firstReadConn is a connection that calls its failed callback if the first read fails. Such a failure means that the
// server rejected the client. Either it rejected the client's certificate, which TLS 1.3 reports only after the
// handshake, or it expects TLS and the client does not use TLS.
type firstReadConn struct {
	net.Conn
	failed func(error)
	once   sync.Once
}

func (c *firstReadConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.once.Do(func() {
		switch {
		case n > 0 || errors.Is(err, net.ErrClosed):
		case lacksTLS(err):
			c.failed(errors.New("the server closed the connection immediately; if it uses TLS, write https:// before the address"))
		default:
			c.failed(err)
		}
	})
	return n, err
}
