package gossip

import (
	"net"
	"net/netip"
	"sync"

	"rotunda/cascade/pktinfo"
)

// contactsMax bounds the remembered senders. A full table is emptied, and the members refill it with their next packets.
const contactsMax = 4096

// sourcedConn is a socket bound to all addresses that sends from the address at which its peers know it.
type sourcedConn struct {
	*net.UDPConn
	advertised netip.Addr
	control    [pktinfo.Space]byte // owned by ReadFrom's caller

	mu        sync.Mutex                    // guards contacted
	contacted map[netip.AddrPort]netip.Addr // the local address that each sender last used
}

// withSource returns conn as a sourcedConn if the kernel would otherwise choose its source address.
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
	return c.UDPConn.WriteTo(b, to) // the source is not on this host: it is a NAT's, or has moved
}

// source returns the address that the peer last contacted. Before the first contact, it returns the advertised address if that
// is of the same kind as the peer's, and otherwise the zero address, which lets the kernel choose.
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
