// Package portmux serves HTTP, ICE-TCP and TURN over TLS on one TCP port. The first bytes of a connection select the protocol:
//
//	where       bytes                                protocol
//	before TLS  first byte 0 to 5                    ICE-TCP: the length of a packet of at most 1,500 bytes (RFC 4571 §2)
//	in TLS      ALPN h2 or acme-tls/1                HTTP
//	after TLS   first byte 0 to 3                    TURN: the type of a STUN message (RFC 7983 §7)
//	            anything else                        HTTP
//
// Routing does not depend on SNI. Most TURN clients send no ALPN, and Firefox behind a proxy offers http/1.1.
//
// A connection is classified within classifyMax or closed, and at most pendingMax connections wait to be classified. Every
// connection that is passed to a server gives access to its socket, directly or through NetConn. A Mux may be used concurrently.
package portmux

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"rotunda/internal/wait"
)

const (
	// classifyMax bounds the time from accepting a connection to its first byte, and from the start of a TLS handshake to knowing the protocol.
	// The wait for a turn to shake hands does not count, because it is not the client's fault. A phone that loses three
	// packets of its handshake needs 7 s for their retransmissions alone.
	classifyMax = 20 * time.Second
	// pendingMax bounds the unclassified connections. A new one evicts the oldest, so idle connections cannot lock clients out.
	pendingMax = 8192
	// acceptPause is the wait after a failed Accept, usually for lack of file descriptors.
	acceptPause = 10 * time.Millisecond

	// http2Max is the number of connections from which HTTP/1.1 is preferred. An event feed over HTTP/2 needs three goroutines and four
	// times the memory, whereas the server keeps only the socket of one over HTTP/1.1.
	http2Max = 256

	iceFirstMax  = 1500 >> 8
	stunFirstMax = 3
	// alpnTURN is the protocol name of TURN (RFC 7443). Few clients send it.
	alpnTURN = "stun.turn"
)

// Config configures a Mux. Only TLS and HTTP2 are optional.
type Config struct {
	// Listener is the shared port. The Mux owns it.
	Listener net.Listener
	// TLS configures HTTPS and TURN. If it is nil, the port serves plain HTTP and ICE-TCP.
	TLS *tls.Config
	// HTTP2 returns the number of open HTTP/2 connections. If it is nil, HTTP/2 is always preferred.
	HTTP2 func() int
	// ICE and TURN take ownership of a connection. They must not block.
	ICE, TURN func(net.Conn)
}

// Mux is a net.Listener for the HTTP connections of a shared port. With TLS, they have completed their handshake.
type Mux struct {
	cfg        Config
	crowded    *tls.Config // like cfg.TLS, but it prefers HTTP/1.1
	handshakes *wait.Turnstile
	http       chan net.Conn // never closed
	closed     chan struct{} // closed by Close
	close      func() error

	mu      sync.Mutex // guards pending
	pending list.List  // of net.Conn, oldest first
}

// New returns a Mux. Call Run to accept connections.
func New(cfg Config) *Mux {
	m := &Mux{cfg: cfg, handshakes: wait.NewTurnstile(nil), http: make(chan net.Conn), closed: make(chan struct{})}
	if cfg.TLS != nil {
		m.cfg.TLS, m.crowded = cfg.TLS.Clone(), cfg.TLS.Clone()
		m.cfg.TLS.NextProtos = slices.Concat([]string{"h2", "http/1.1", alpnTURN}, cfg.TLS.NextProtos)
		m.crowded.NextProtos = slices.Concat([]string{"http/1.1", "h2", alpnTURN}, cfg.TLS.NextProtos)
	}
	m.close = sync.OnceValue(func() error {
		close(m.closed)
		return cfg.Listener.Close()
	})
	return m
}

// Run routes connections until Close is called. It closes those that are still unclassified before it returns.
func (m *Mux) Run() {
	var routing sync.WaitGroup
	defer routing.Wait()
	defer m.evict(0)
	for {
		conn, err := m.cfg.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(acceptPause)
			continue
		}
		m.evict(pendingMax - 1)
		m.mu.Lock()
		entry := m.pending.PushBack(conn)
		m.mu.Unlock()
		routing.Go(func() { m.route(conn, entry) })
	}
}

// evict closes the oldest unclassified connections until at most keep remain.
func (m *Mux) evict(keep int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.pending.Len() > keep {
		_ = m.pending.Remove(m.pending.Front()).(net.Conn).Close()
	}
}

// route hands a connection to the server of its protocol.
func (m *Mux) route(raw net.Conn, entry *list.Element) {
	_ = raw.SetDeadline(time.Now().Add(classifyMax)) // if this fails, the connection is closed and classify fails too
	conn, serve, err := m.classify(raw)
	m.mu.Lock()
	m.pending.Remove(entry)
	m.mu.Unlock()
	if err != nil || raw.SetDeadline(time.Time{}) != nil {
		_ = raw.Close()
		return
	}
	serve(conn)
}

// classify reads as little as it needs to choose a server. The returned connection replays those bytes.
func (m *Mux) classify(raw net.Conn) (_ net.Conn, serve func(net.Conn), err error) {
	var first firstByte
	if err := first.fill(raw); err != nil {
		return nil, nil, err
	}
	plain := first.replay(raw)
	if first.b[0] <= iceFirstMax {
		return plain, m.cfg.ICE, nil
	}
	if m.cfg.TLS == nil {
		return plain, m.serveHTTP, nil
	}
	m.handshakes.Pass(context.Background()) // a crowd's handshakes must not delay the audio
	if err := raw.SetDeadline(time.Now().Add(classifyMax)); err != nil {
		return nil, nil, err
	}
	secure := tls.Server(plain, m.tlsConfig())
	if secure.Handshake() != nil {
		// Pass the connection on despite the failed handshake. The HTTP server then gets the same error, logs it, and
		// sends an explanation to clients that used plain HTTP.
		return secure, m.serveHTTP, nil
	}
	if p := secure.ConnectionState().NegotiatedProtocol; p != "" && p != "http/1.1" && p != alpnTURN {
		return secure, m.serveHTTP, nil
	}
	inner := &tlsConn{Conn: secure}
	if err := inner.first.fill(secure); err != nil {
		return nil, nil, err
	}
	if inner.first.b[0] <= stunFirstMax {
		return inner, m.cfg.TURN, nil
	}
	return inner, m.serveHTTP, nil
}

// tlsConfig returns the configuration for a new connection. Any unclassified connection may still become one with HTTP/2.
func (m *Mux) tlsConfig() *tls.Config {
	m.mu.Lock()
	pending := m.pending.Len()
	m.mu.Unlock()
	if m.cfg.HTTP2 != nil && m.cfg.HTTP2()+pending > http2Max {
		return m.crowded
	}
	return m.cfg.TLS
}

func (m *Mux) serveHTTP(conn net.Conn) {
	select {
	case m.http <- conn:
	case <-m.closed:
		_ = conn.Close()
	}
}

// Accept returns the next HTTP connection.
func (m *Mux) Accept() (net.Conn, error) {
	select {
	case conn := <-m.http:
		return conn, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

// Close closes the port. Connections that were already passed to a server stay open.
func (m *Mux) Close() error { return m.close() }

// Addr returns the address of the port.
func (m *Mux) Addr() net.Addr { return m.cfg.Listener.Addr() }
