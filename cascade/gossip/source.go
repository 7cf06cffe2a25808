package gossip

import (
	"net"
	"net/netip"
	"sync"

	"rotunda/cascade/pktinfo"
)

// contactsMax limits the size of the contacted table. A full table is cleared, and the members' next packets refill it.
const contactsMax = 4096

// sourcedConn is a UDP socket that is bound to all addresses. It sends each packet from the local address that the
// recipient expects.
type sourcedConn struct {
	*net.UDPConn
	advertised netip.Addr
	control    [pktinfo.Space]byte // owned by ReadFrom's caller

	mu        sync.Mutex                    // guards contacted
	contacted map[netip.AddrPort]netip.Addr // the local address that each sender last used
}

// withSource wraps a UDP socket that is bound to all addresses in a sourcedConn, so that the kernel does not choose the
// source address. It returns conn unchanged for any other socket, and on platforms that package pktinfo does not
// support.
func withSource(conn net.PacketConn, advertised netip.Addr) net.PacketConn {
	udp, ok := conn.(*net.UDPConn)
	if !ok || !pktinfo.Enable(udp) {
		return conn
	}
	return &sourcedConn{UDPConn: udp, advertised: advertised.Unmap(), contacted: map[netip.AddrPort]netip.Addr{}}
}

func (c *sourcedConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, controlLen, _, from, err := c.ReadMsgUDPAddrPort(b, c.control[:])
	if err != nil {
		return 0, nil, err
	}
	from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.contacted) >= contactsMax {
		clear(c.contacted)
	}
	c.contacted[from] = pktinfo.Destination(c.control[:controlLen])
	return n, net.UDPAddrFromAddrPort(from), nil
}

func (c *sourcedConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if udp, ok := to.(*net.UDPAddr); ok {
		if n, _, err := c.WriteMsgUDP(b, pktinfo.Source(c.source(udp.AddrPort())), udp); err == nil {
			return n, nil
		}
	}
	return c.UDPConn.WriteTo(b, to) // the source address is not local: it belongs to a NAT or has moved to another host
}

// source returns the local address that the peer last sent to. Before the peer's first packet, it returns the
// advertised address if that has the same IP version and scope (loopback, private or public) as the peer's. Otherwise
// it returns the zero address, which lets the kernel choose.
func (c *sourcedConn) source(to netip.AddrPort) netip.Addr {
	peer := to.Addr().Unmap()
	c.mu.Lock()
	defer c.mu.Unlock()
	if local, ok := c.contacted[netip.AddrPortFrom(peer, to.Port())]; ok {
		return local
	}
	if own := c.advertised; own.Is4() == peer.Is4() && own.IsPrivate() == peer.IsPrivate() && own.IsLoopback() == peer.IsLoopback() {
		return own
	}
	return netip.Addr{}
}
