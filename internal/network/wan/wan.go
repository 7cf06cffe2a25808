// Package wan delays UDP packets in user space, so that `rotunda up --wan` can emulate the distance between regions on one machine.
package wan

import (
	"net"
	"net/netip"
	"slices"
	"sort"
	"sync"
	"time"

	"rotunda/internal/network"
)

// queueMax is the number of delayed packets above which more are dropped, as by a router. It is 200 ms at 20,000 packets a second.
const queueMax = 4096

// Network delays the packets that its UDP sockets send. It does not delay TCP.
type Network struct {
	network.Network
	// Delay returns the one-way delay to an address.
	Delay func(to netip.AddrPort) time.Duration
}

// ListenPacket implements network.Network.
func (n Network) ListenPacket(address string) (net.PacketConn, error) {
	c, err := n.Network.ListenPacket(address)
	if err != nil {
		return nil, err
	}
	return n.Wrap(c), nil
}

// Wrap returns a socket that delays what it sends through c.
func (n Network) Wrap(c net.PacketConn) net.PacketConn { return &conn{PacketConn: c, delay: n.Delay} }

type conn struct {
	net.PacketConn
	delay func(netip.AddrPort) time.Duration

	mu    sync.Mutex // guards what follows, and is held while delayed packets are sent, to keep their order
	queue []packet   // ordered by due time
	timer *time.Timer
}

type packet struct {
	due  time.Time
	data []byte
	to   net.Addr
}

// WriteTo sends b after its delay. It reports no error for a delayed packet.
func (c *conn) WriteTo(b []byte, to net.Addr) (int, error) {
	var delay time.Duration
	if u, ok := to.(*net.UDPAddr); ok {
		delay = c.delay(netip.AddrPortFrom(u.AddrPort().Addr().Unmap(), u.AddrPort().Port()))
	}
	if delay <= 0 {
		return c.PacketConn.WriteTo(b, to)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) < queueMax {
		due := time.Now().Add(delay)
		i := sort.Search(len(c.queue), func(i int) bool { return c.queue[i].due.After(due) })
		c.queue = slices.Insert(c.queue, i, packet{due, slices.Clone(b), to})
		if c.timer == nil {
			c.timer = time.AfterFunc(delay, func() { c.flush(false) })
		} else if i == 0 {
			c.timer.Reset(delay)
		}
	}
	return len(b), nil
}

// flush sends the packets that are due, or all of them.
func (c *conn) flush(all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; len(c.queue) > 0; c.queue = c.queue[1:] {
		p := c.queue[0]
		if left := time.Until(p.due); left > 0 && !all {
			c.timer.Reset(left)
			return
		}
		_, _ = c.PacketConn.WriteTo(p.data, p.to) // a failure is a lost packet
	}
}

// Close sends the remaining packets at once, because they include the node's goodbye, and closes the socket.
func (c *conn) Close() error {
	c.flush(true)
	return c.PacketConn.Close()
}

// SetReadBuffer lets quic-go enlarge the socket's receive buffer.
func (c *conn) SetReadBuffer(n int) error {
	if u, ok := c.PacketConn.(*net.UDPConn); ok {
		return u.SetReadBuffer(n)
	}
	return nil
}

// SetWriteBuffer lets quic-go enlarge the socket's send buffer.
func (c *conn) SetWriteBuffer(n int) error {
	if u, ok := c.PacketConn.(*net.UDPConn); ok {
		return u.SetWriteBuffer(n)
	}
	return nil
}
