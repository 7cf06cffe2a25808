package turn

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	pion "github.com/pion/turn/v5"
	"golang.org/x/time/rate"
)

const (
	realm = "rotunda"
	// unusedMax is how long a client may take from its first message to its first packet for the media server. The media
	// server ends a session that has not connected after the same time.
	unusedMax = 10 * time.Second
	// writeMax is how long a client may take to accept a message.
	writeMax = 5 * time.Second
	// requestBurst and requestEvery limit the rate of a client's requests, which also bounds its channel bindings. A
	// client needs two requests for each of at most 16 candidates, and repeats them every few minutes.
	requestBurst = 100
	requestEvery = 2 * time.Second
)

var (
	errRequests    = errors.New("too many requests")
	errAllocated   = errors.New("the connection already had an allocation")
	errUnsupported = errors.New("TCP allocations are not supported")
	errFamily      = errors.New("the media server has no address of that family")
)

// client is one TURN client's connection. Each client has its own pion server, which reads the connection as a
// net.PacketConn and stops at the first error.
type client struct {
	net.PacketConn // conn, split into STUN and ChannelData messages

	server *Server
	conn   net.Conn
	addr   netip.AddrPort
	finish func() // releases the connection; may be called twice

	// The remaining fields are used only by pion's read loop.
	requests  *rate.Limiter
	username  string // the username that was accepted; it stays valid on this connection after it expires
	key       []byte
	allocated bool
}

func newClient(s *Server, conn net.Conn) (*client, error) {
	addr, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return nil, err
	}
	c := &client{
		PacketConn: pion.NewSTUNConn(conn), server: s, conn: conn, addr: unmapped(addr),
		requests: rate.NewLimiter(rate.Every(requestEvery), requestBurst),
	}
	c.finish = sync.OnceFunc(func() {
		abort(conn)
		s.remove(c)
	})
	return c, nil
}

func (c *client) start() error {
	if err := c.conn.SetReadDeadline(time.Now().Add(unusedMax)); err != nil {
		return err
	}
	_, err := pion.NewServer(pion.ServerConfig{
		Realm: realm, AuthHandler: c.authenticate, LoggerFactory: c.server.logs,
		PacketConnConfigs: []pion.PacketConnConfig{{PacketConn: c, RelayAddressGenerator: c, PermissionHandler: c.permits}},
	})
	return err
}

// ReadFrom reads the client's next message.
func (c *client) ReadFrom(p []byte) (int, net.Addr, error) {
	n, from, err := c.PacketConn.ReadFrom(p)
	if err == nil && !isData(p[:n]) && !c.requests.Allow() {
		err = errRequests
	}
	if err != nil {
		c.finish()
	}
	return n, from, err
}

// isData reports whether a message is ChannelData (RFC 8656 §12.4) or a STUN indication (RFC 8489 §5).
func isData(message []byte) bool {
	return len(message) >= 2 && (message[0] >= 0x40 || message[0]&0x01 == 0 && message[1]&0x10 != 0)
}

// WriteTo sends a message to the client. A failure ends the connection.
func (c *client) WriteTo(p []byte, _ net.Addr) (int, error) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(writeMax)) // if this fails, so does the write
	n, err := c.conn.Write(p)
	if err != nil {
		abort(c.conn)
	}
	return n, err
}

// LocalAddr returns an address of the media server, from which pion takes the default address family of the allocation.
// It prefers the family of the client's connection.
func (c *client) LocalAddr() net.Addr {
	a, ok := c.mediaAddress(c.addr.Addr().Is4())
	if !ok {
		a, _ = c.mediaAddress(!c.addr.Addr().Is4())
	}
	return net.TCPAddrFromAddrPort(a)
}

// mediaAddress returns the media server's best IPv4 or IPv6 address.
func (c *client) mediaAddress(v4 bool) (netip.AddrPort, bool) {
	for _, a := range c.server.media.Addresses() {
		if a = unmapped(a); a.Addr().Is4() == v4 {
			return a, true
		}
	}
	return netip.AddrPort{}, false
}

func (c *client) authenticate(r *pion.RequestAttributes) (user string, key []byte, ok bool) {
	if c.key == nil || r.Username != c.username {
		check := pion.LongTermTURNRESTAuthHandler(c.server.secret, c.server.logs.NewLogger("turn"))
		if _, key, ok = check(r); !ok {
			return "", nil, false
		}
		c.username, c.key = r.Username, key
	}
	return c.username, c.key, true
}

// permits reports whether the client may create a permission for peer. Only the media server's addresses are allowed.
func (c *client) permits(_ net.Addr, peer net.IP) bool {
	ip, _ := netip.AddrFromSlice(peer)
	return slices.ContainsFunc(c.server.media.Addresses(), func(a netip.AddrPort) bool { return a.Addr().Unmap() == ip.Unmap() })
}

// AllocatePacketConn creates the connection's allocation. No socket listens at the relayed address, which only
// identifies the client's relay candidate.
func (c *client) AllocatePacketConn(cfg pion.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	if c.allocated {
		return nil, nil, errAllocated
	}
	at, ok := c.mediaAddress(cfg.Network == "udp4")
	if !ok {
		return nil, nil, errFamily
	}
	c.allocated = true
	c.server.settle(c)
	a := newAllocation(c, netip.AddrPortFrom(at.Addr(), c.addr.Port()))
	return a, a.LocalAddr(), nil
}

// AllocateListener refuses a TCP allocation (RFC 6062).
func (*client) AllocateListener(pion.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, errUnsupported
}

// AllocateConn refuses an outgoing TCP connection (RFC 6062).
func (*client) AllocateConn(pion.AllocateConnConfig) (net.Conn, error) { return nil, errUnsupported }

// Validate implements pion.RelayAddressGenerator.
func (*client) Validate() error { return nil }

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }
