package memnet

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"rotunda/internal/network"
)

const (
	// window is how many bytes may be in flight or unread in one direction before Write blocks.
	window = 1 << 20
	// retransmitEvery is the interval at which Dial retries a host that does not answer.
	retransmitEvery = time.Second
	// connectMax is when Dial gives up on such a host if it has no timeout. It is the default of Linux.
	connectMax = 127 * time.Second
)

// listener is a TCP listener.
type listener struct {
	host  *Host
	local netip.AddrPort

	// The remaining fields are guarded by host.net.mu.
	signal
	closed  bool
	backlog []*conn
}

// Listen implements network.Network.
func (h *Host) Listen(address string) (net.Listener, error) {
	at, err := h.localAddress(address)
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if err == nil {
		at, err = bind(h, h.listeners, at)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
	}
	l := &listener{host: h, local: at}
	h.listeners[at.Port()] = l
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	mu := &l.host.net.mu
	mu.Lock()
	defer mu.Unlock()
	for !l.closed {
		if len(l.backlog) > 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.wait(mu)
	}
	return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.local) }

func (l *listener) Close() error {
	l.host.net.mu.Lock()
	defer l.host.net.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.close()
	return nil
}

// close closes an open listener and the connections that it has not accepted. The caller holds net.mu.
func (l *listener) close() {
	for _, c := range l.backlog {
		if !c.closed {
			c.close(0)
		}
	}
	l.closed, l.backlog = true, nil
	delete(l.host.listeners, l.local.Port())
	l.notify()
}

// Dial implements network.Network. Connecting takes one round trip, and so does a refusal.
func (h *Host) Dial(ctx context.Context, address string, opts network.DialOptions) (net.Conn, error) {
	if opts.Timeout == 0 {
		opts.Timeout = connectMax
	}
	ctx, cancel := context.WithTimeout(ctx, opts.Timeout)
	defer cancel()
	addrs, err := network.Resolve(ctx, h, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	dial := func(ctx context.Context, to netip.AddrPort) (net.Conn, error) { return h.dial(ctx, to, opts) }
	return network.Race(ctx, addrs, dial, func(c net.Conn) { c.Close() })
}

func (h *Host) dial(ctx context.Context, to netip.AddrPort, opts network.DialOptions) (_ net.Conn, err error) {
	if opts.Allow != nil {
		err = opts.Allow(to.Addr())
	}
	var c *conn
	for pause := time.Duration(0); c == nil && err == nil; pause = retransmitEvery {
		peer, source := h.route(to.Addr())
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(pause + h.delayTo(peer) + peer.delayBack(h)):
			c, err = h.connect(source, peer, to)
		}
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

// delayBack is like delayTo, but h may be nil.
func (h *Host) delayBack(to *Host) time.Duration {
	if h == nil {
		return 0
	}
	return h.delayTo(to)
}

// connect creates both ends of a connection and returns the caller's. It returns nil and no error if peer is silent.
func (h *Host) connect(source netip.Addr, peer *Host, to netip.AddrPort) (*conn, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if peer != nil && peer.crashed && !h.dead && h.freezes == 0 && h.cuts[peer] == 0 {
		return nil, syscall.ECONNREFUSED
	}
	if !h.connected(peer) {
		return nil, nil
	}
	l := peer.listeners[to.Port()]
	if l == nil || !accepts(l.local, to) {
		return nil, syscall.ECONNREFUSED
	}
	from, err := bind(h, h.listeners, netip.AddrPortFrom(source, 0))
	if err != nil {
		return nil, err
	}
	client, server := &conn{host: h, local: from}, &conn{host: peer, local: to}
	client.peer, server.peer = server, client
	client.port, server.port = Port{true, to.Port()}, Port{true, to.Port()}
	h.net.conns[client], h.net.conns[server] = struct{}{}, struct{}{}
	l.backlog = append(l.backlog, server)
	l.notify()
	return client, nil
}

// segment is data on its way to a connection.
type segment struct {
	data    []byte        // nil marks the end of the stream
	delay   time.Duration // of the path
	sent    time.Time
	arrival time.Time // zero while the path is down
}

// conn is one end of a TCP connection.
type conn struct {
	socket
	peer *conn
	port Port

	// The remaining fields are guarded by host.net.mu.
	queue   []segment // sent by peer and not yet read
	queued  int       // bytes in queue
	resetAt time.Time // when this end learns that peer has closed; zero if that is not known

	ackTimeout time.Duration // 0: none
}

// SetAckTimeout is like TCP_USER_TIMEOUT. The connection closes, and Read fails, when sent data has been undeliverable
// for the given time.
func (c *conn) SetAckTimeout(after time.Duration) {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.ackTimeout = after
	c.notify()
}

// ackDeadline returns when ackTimeout expires, or zero if it does not apply. The caller holds net.mu.
func (c *conn) ackDeadline() time.Time {
	if c.ackTimeout > 0 {
		for _, s := range c.peer.queue {
			if s.arrival.IsZero() {
				return s.sent.Add(c.ackTimeout)
			}
		}
	}
	return time.Time{}
}

func (c *conn) Read(b []byte) (int, error) {
	mu := &c.host.net.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		if err := c.check(c.readDeadline); err != nil {
			return 0, c.opError("read", err)
		}
		var next segment
		if len(c.queue) > 0 {
			next = c.queue[0]
		}
		switch {
		case len(b) == 0:
			return 0, nil
		case due(c.ackDeadline()):
			c.close(0)
			return 0, c.opError("read", syscall.ETIMEDOUT)
		case !due(next.arrival):
			c.readers.wait(mu, next.arrival, c.readDeadline, c.ackDeadline())
			continue
		case next.data == nil:
			return 0, io.EOF
		}
		n := copy(b, next.data)
		if c.queue[0].data = next.data[n:]; n == len(next.data) {
			c.queue = c.queue[1:]
		}
		c.queued -= n
		c.peer.writers.notify() // it may be waiting for the window
		return n, nil
	}
}

func (c *conn) Write(b []byte) (written int, err error) {
	mu, delay := &c.host.net.mu, c.host.delayTo(c.peer.host)
	mu.Lock()
	defer mu.Unlock()
	for {
		if err = c.check(c.writeDeadline); err == nil && due(c.resetAt) {
			err = syscall.EPIPE
		}
		if err != nil {
			return written, c.opError("write", err)
		}
		if n := min(len(b)-written, cmp.Or(c.peer.host.window, window)-c.peer.queued); n > 0 {
			for data := range slices.Chunk(b[written:written+n], c.host.segmentSize(c.peer.host)) {
				c.send(segment{data: slices.Clone(data), delay: delay})
			}
			written += n
		}
		if written == len(b) {
			return written, nil
		}
		c.writers.wait(mu, c.writeDeadline, c.resetAt)
	}
}

// send queues a segment at the other end. The caller holds net.mu.
func (c *conn) send(s segment) {
	s.sent = time.Now()
	c.peer.queue = append(c.peer.queue, s)
	c.peer.queued += len(s.data)
	c.peer.resume()
	if !c.ackDeadline().IsZero() {
		c.notify()
	}
}

// resume sets the arrival time of the segments that lack one, if the path is up. The caller holds net.mu.
func (c *conn) resume() {
	if !c.host.connected(c.peer.host) || !c.host.net.routable(c.local.Addr(), c.peer.local.Addr()) {
		return
	}
	i := len(c.queue)
	for i > 0 && c.queue[i-1].arrival.IsZero() {
		i--
	}
	for ; i < len(c.queue); i++ {
		s := &c.queue[i]
		c.peer.host.count(c.port, c.host, c.port, len(s.data)+(1+len(s.data)/segmentMax)*tcpOverhead)
		departure, _ := c.peer.host.transmit(c.host, len(s.data)+tcpOverhead, true)
		if s.arrival = departure.Add(s.delay); s.data == nil {
			c.resetAt = s.arrival
		}
	}
	c.notify()
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.local) }

func (c *conn) Close() error {
	delay := c.host.delayTo(c.peer.host)
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close(delay)
	return nil
}

// close closes an open connection. The other end reads EOF after the pending data. The caller holds net.mu.
func (c *conn) close(delay time.Duration) {
	c.closed = true
	delete(c.host.net.conns, c)
	c.send(segment{delay: delay})
	c.notify()
}

// SetWindow sets how many bytes a TCP connection to h may have in flight or unread before the sender blocks.
func (h *Host) SetWindow(bytes int) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.window = bytes
}
