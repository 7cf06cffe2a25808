package memnet

import (
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// packetsMax bounds the packets that are in flight to a socket or unread. Further ones are lost.
const packetsMax = 1 << 14

type packet struct {
	from    netip.AddrPort
	data    []byte
	arrival time.Time
}

// packetConn is a UDP socket.
type packetConn struct {
	socket
	queue []packet // in order of arrival; guarded by host.net.mu
}

// ListenPacket implements network.Network.
func (h *Host) ListenPacket(address string) (net.PacketConn, error) {
	at, err := h.localAddress(address)
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if err == nil {
		at, err = bind(h, h.sockets, at)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "udp", Addr: net.UDPAddrFromAddrPort(at), Err: err}
	}
	c := &packetConn{host: h, local: at}
	h.sockets[at.Port()] = c
	return c, nil
}

func (c *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	mu := &c.host.net.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		if err := c.check(c.readDeadline); err != nil {
			return 0, nil, &net.OpError{Op: "read", Net: "udp", Addr: c.LocalAddr(), Err: err}
		}
		var next packet
		if len(c.queue) > 0 && c.host.freezes == 0 {
			next = c.queue[0]
		}
		if due(next.arrival) {
			c.queue = c.queue[1:]
			return copy(b, next.data), net.UDPAddrFromAddrPort(next.from), nil
		}
		c.readers.wait(mu, next.arrival, c.readDeadline)
	}
}

func (c *packetConn) WriteTo(b []byte, address net.Addr) (int, error) {
	udp, ok := address.(*net.UDPAddr)
	if !ok {
		return 0, &net.OpError{Op: "write", Net: "udp", Addr: address, Err: syscall.EINVAL}
	}
	n, to := c.host.net, netip.AddrPortFrom(udp.AddrPort().Addr().Unmap(), udp.AddrPort().Port())
	peer, source := c.host.route(to.Addr())
	from := netip.AddrPortFrom(source, c.local.Port())
	n.mu.Lock()
	err, reached := c.check(c.writeDeadline), c.host.reaches(peer)
	n.mu.Unlock()
	if err != nil {
		return 0, &net.OpError{Op: "write", Net: "udp", Addr: address, Err: err}
	}
	if reached && (n.cfg.Drop == nil || !n.cfg.Drop(c.host.identify(from), peer.identify(to), b)) {
		c.host.send(peer, to, packet{from: from, data: slices.Clone(b)})
	}
	return len(b), nil
}

// send passes a packet through the links to peer, and queues it at the socket that listens at to, if there is one.
func (h *Host) send(peer *Host, to netip.AddrPort, p packet) {
	delay := h.delayTo(peer)
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	size := len(p.data) + udpOverhead + extraHeader(to.Addr())
	departure, ok := h.transmit(peer, size, false)
	c := peer.sockets[to.Port()]
	if !ok || c == nil || !accepts(c.local, to) || len(c.queue) >= packetsMax {
		return
	}
	h.count(Port{Number: p.from.Port()}, peer, Port{Number: to.Port()}, size)
	arrivals := []time.Time{departure.Add(delay)}
	for _, l := range h.linksTo(peer) {
		if l != nil {
			arrivals = l.disturb(arrivals)
		}
	}
	for _, p.arrival = range arrivals {
		c.insert(p)
	}
}

// insert queues a packet in the order of arrival. The caller holds net.mu.
func (c *packetConn) insert(p packet) {
	i := len(c.queue)
	for i > 0 && c.queue[i-1].arrival.After(p.arrival) {
		i--
	}
	c.queue = slices.Insert(c.queue, i, p)
	if i == 0 {
		c.notify()
	}
}

func (c *packetConn) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(c.local) }

// SetReadBuffer does nothing. quic-go logs a warning for sockets that lack it.
func (c *packetConn) SetReadBuffer(int) error { return nil }

// SetWriteBuffer does nothing, like SetReadBuffer.
func (c *packetConn) SetWriteBuffer(int) error { return nil }

func (c *packetConn) Close() error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	c.close()
	return nil
}

// close closes an open socket. The caller holds net.mu.
func (c *packetConn) close() {
	c.closed, c.queue = true, nil
	delete(c.host.sockets, c.local.Port())
	c.notify()
}
