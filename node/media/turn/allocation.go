package turn

import (
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// allocation is an in-memory replacement for the UDP socket of a TURN relay. It is one end of a pipe. The media server
// serves the other end like an ICE-TCP connection, with its own queue and timeouts.
//
// All of the media server's addresses are equivalent here. An allocation serves the first one that its client sends to
// and drops packets for the others, so that each reply comes from the address that was contacted.
type allocation struct {
	net.Conn
	far     net.Conn // the media server's end
	client  *client
	relayed netip.AddrPort
	peer    atomic.Pointer[net.UDPAddr] // nil before the first packet
	frame   []byte                      // buffer used only by WriteTo
}

func newAllocation(c *client, relayed netip.AddrPort) *allocation {
	near, far := net.Pipe()
	return &allocation{Conn: near, far: far, client: c, relayed: relayed}
}

// WriteTo passes a packet to the media server if to is the allocation's peer. It drops all other packets.
func (a *allocation) WriteTo(p []byte, to net.Addr) (int, error) {
	udp, ok := to.(*net.UDPAddr)
	if !ok || !a.connect(unmapped(udp.AddrPort())) {
		return len(p), nil
	}
	a.frame = append(binary.BigEndian.AppendUint16(a.frame[:0], uint16(len(p))), p...)
	if _, err := a.Write(a.frame); err != nil {
		return 0, err
	}
	return len(p), nil
}

// connect reports whether to is the allocation's peer. The first media server address that the client sends to becomes
// the peer.
func (a *allocation) connect(to netip.AddrPort) bool {
	if peer := a.peer.Load(); peer != nil {
		return peer.AddrPort() == to
	}
	s := a.client.server
	if !slices.ContainsFunc(s.media.Addresses(), func(own netip.AddrPort) bool { return unmapped(own) == to }) {
		return false
	}
	a.peer.Store(net.UDPAddrFromAddrPort(to))
	_ = a.client.conn.SetReadDeadline(time.Time{}) // from here on the media server closes an idle connection
	s.media.ServeRelayed(a.far, a.client.addr, a.relayed)
	return true
}

// ReadFrom returns the media server's next packet.
func (a *allocation) ReadFrom(p []byte) (int, net.Addr, error) {
	var head [2]byte
	if _, err := io.ReadFull(a.Conn, head[:]); err != nil {
		return 0, nil, err
	}
	size := int(binary.BigEndian.Uint16(head[:]))
	if size > len(p) {
		return 0, nil, io.ErrShortBuffer
	}
	n, err := io.ReadFull(a.Conn, p[:size])
	return n, a.peer.Load(), err
}

// Close ends the allocation and the client's connection.
func (a *allocation) Close() error {
	abort(a.client.conn)
	return a.Conn.Close()
}

// LocalAddr returns the relayed address.
func (a *allocation) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(a.relayed) }
