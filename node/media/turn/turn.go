// Package turn is the node's embedded TURN server (RFC 8656), for clients whose networks allow nothing but TLS. It is the only
// importer of pion/turn.
//
// The server opens no socket. An allocation is an in-memory connection to this node's media server, so it cannot reach any
// other host or port. Each client connection has at most one allocation, and is closed when its media session ends.
//
// A Server may be used concurrently.
package turn

import (
	"crypto/rand"
	"io"
	"net"
	"net/netip"
	"sync"

	"github.com/pion/logging"
)

// These constants limit the connections. A connection counts as pending only until it has an allocation, which takes
// two round trips. Many clients can therefore connect through one proxy despite the limit on pending connections per
// network.
const (
	connectionsMax       = 4096
	pendingMax           = 1024
	pendingPerNetworkMax = 64
)

// Media is the media server behind the relay.
type Media interface {
	// Addresses returns the server's UDP candidates, best first. There is at least one.
	Addresses() []netip.AddrPort
	// ServeRelayed takes ownership of a connection that carries a client's packets, framed as in RFC 4571. relayed is the
	// address of the client's allocation. It must not block.
	ServeRelayed(conn net.Conn, client, relayed netip.AddrPort)
}

// Server serves TURN on connections that another component has accepted.
type Server struct {
	media   Media
	secret  string
	logs    logging.LoggerFactory
	running sync.WaitGroup // counts the open connections

	mu         sync.Mutex           // guards what follows
	open       map[*client]struct{} // all connections
	pending    map[*client]struct{}
	perNetwork map[netip.Prefix]int // number of pending connections from each network
	closed     bool
}

// New returns a relay to media, with a random secret.
func New(media Media) *Server {
	return &Server{
		media: media, secret: rand.Text(), logs: &logging.DefaultLoggerFactory{Writer: io.Discard},
		open: map[*client]struct{}{}, pending: map[*client]struct{}{}, perNetwork: map[netip.Prefix]int{},
	}
}

// Secret returns the key for time-limited credentials (draft-uberti-behave-turn-rest-00).
func (s *Server) Secret() []byte { return []byte(s.secret) }

// Serve takes ownership of a client's connection and returns at once. It closes the connection if the server is full.
func (s *Server) Serve(conn net.Conn) {
	c, err := newClient(s, conn)
	if err != nil || !s.add(c) {
		abort(conn)
		return
	}
	if c.start() != nil {
		c.finish()
	}
}

// Close closes all connections and waits until their readers have stopped.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	for c := range s.open {
		abort(c.conn)
	}
	s.mu.Unlock()
	s.running.Wait()
}

// abort closes a connection without blocking: closing a TLS connection writes an alert, which waits for a slow client.
func abort(conn net.Conn) {
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close()
}

// add registers a connection if the limits allow it.
func (s *Server) add(c *client) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := network(c.addr.Addr())
	if s.closed || len(s.open) >= connectionsMax || len(s.pending) >= pendingMax || s.perNetwork[from] >= pendingPerNetworkMax {
		return false
	}
	s.open[c], s.pending[c] = struct{}{}, struct{}{}
	s.perNetwork[from]++
	s.running.Add(1)
	return true
}

// settle records that a connection is no longer pending.
func (s *Server) settle(c *client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.pending[c]; !ok {
		return
	}
	delete(s.pending, c)
	from := network(c.addr.Addr())
	if s.perNetwork[from]--; s.perNetwork[from] == 0 {
		delete(s.perNetwork, from)
	}
}

func (s *Server) remove(c *client) {
	s.settle(c)
	s.mu.Lock()
	delete(s.open, c)
	s.mu.Unlock()
	s.running.Done()
}

// network returns the prefix that identifies one subscriber: a single IPv4 address or an IPv6 /64 (RFC 6177 §2).
func network(a netip.Addr) netip.Prefix {
	p, _ := a.Prefix(min(a.BitLen(), 64))
	return p
}
