package link

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/net/ipv4"

	"rotunda/cascade/parity"
	"rotunda/metrics"
)

// protectedMin is the size of the smallest packet that gets parity. Most smaller ones hold only an acknowledgement, which the next one repeats.
const protectedMin = 80

// socket is the layer between QUIC and the network. It numbers the packets to the peers whose links use parity, and gives QUIC the
// packets that it has rebuilt as if they had arrived. Other packets pass unchanged.
type socket struct {
	net.PacketConn
	counted *metrics.CounterVec // packets, by kind

	protecting atomic.Int32 // len(byAddress)
	mu         sync.RWMutex // guards the maps
	byAddress  map[netip.AddrPort]*protection
	byToken    map[parity.Token]*protection

	rebuilt []rebuiltPacket // owned by QUIC's reading goroutine
}

// route is a packet's remote address and its control messages, which select the local address and the ECN mark.
type route struct {
	addr net.Addr
	oob  []byte
}

type rebuiltPacket struct {
	route
	data []byte
}

// newSocket returns the layer on top of conn, and the connection to give to QUIC.
func newSocket(conn net.PacketConn, m *metrics.Set) (*socket, net.PacketConn) {
	s := &socket{PacketConn: conn, counted: m.CascadeParity, byAddress: map[netip.AddrPort]*protection{}, byToken: map[parity.Token]*protection{}}
	if udp, ok := conn.(*net.UDPConn); ok {
		return s, &udpSocket{udp, s, ipv4.NewPacketConn(udp)}
	}
	return s, s
}

func addrPort(a net.Addr) netip.AddrPort {
	u, ok := a.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(u.AddrPort().Addr().Unmap(), u.AddrPort().Port())
}

// accept makes the socket decode the packets with p's token, until stop is called.
func (s *socket) accept(p *protection) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byToken[p.token] = p
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.byToken, p.token)
	}
}

// protect makes p encode the packets to one address instead of another. The zero address means none.
func (s *socket) protect(p *protection, from, to netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byAddress[from] == p { // a newer link to the peer may have taken over
		delete(s.byAddress, from)
	}
	if to.IsValid() {
		s.byAddress[to] = p
	}
	s.protecting.Store(int32(len(s.byAddress)))
}

// protectionOf returns the protection of a packet, or nil. Handshakes have none, because the peer may have restarted and forgotten the token.
func (s *socket) protectionOf(packet []byte, to net.Addr) *protection {
	if s.protecting.Load() == 0 || len(packet) < protectedMin || packet[0]&0x80 != 0 {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byAddress[addrPort(to)]
}

var sourceBuffers = sync.Pool{New: func() any { return new([parity.HeaderSize + parity.PacketMax]byte) }}

// sendSource sends one QUIC packet as a source packet of p.
func (s *socket) sendSource(p *protection, packet []byte, r route) error {
	if len(packet) > parity.PacketMax {
		return s.send(packet, r)
	}
	buffer := sourceBuffers.Get().(*[parity.HeaderSize + parity.PacketMax]byte)
	defer sourceBuffers.Put(buffer)
	return s.send(p.encode(buffer[:0], packet, r), r)
}

func (s *socket) send(packet []byte, r route) (err error) {
	if udp, ok := s.PacketConn.(*net.UDPConn); ok && len(r.oob) > 0 {
		_, _, err = udp.WriteMsgUDP(packet, r.oob, r.addr.(*net.UDPAddr))
	} else {
		_, err = s.PacketConn.WriteTo(packet, r.addr)
	}
	return err
}

// WriteTo implements net.PacketConn.
func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	if p := s.protectionOf(b, to); p != nil {
		return len(b), s.sendSource(p, b, route{addr: to})
	}
	return s.PacketConn.WriteTo(b, to)
}

// decode replaces a received packet by the one that QUIC should see, and returns its length. That is 0 for a parity packet.
func (s *socket) decode(packet []byte, r route) int {
	token, ok := parity.TokenOf(packet)
	if !ok {
		return len(packet)
	}
	s.mu.RLock()
	p := s.byToken[token]
	s.mu.RUnlock()
	if p != nil {
		for _, b := range p.decode(packet) {
			s.rebuilt = append(s.rebuilt, rebuiltPacket{route{r.addr, slices.Clone(r.oob)}, slices.Clone(b)})
			s.counted.With("rebuilt").Inc()
		}
	}
	if payload := parity.Payload(packet); payload != nil || p != nil {
		return copy(packet, payload)
	}
	return len(packet) // QUIC counts it as garbage
}

// takeRebuilt returns the oldest rebuilt packet. There must be one.
func (s *socket) takeRebuilt() rebuiltPacket {
	p := s.rebuilt[0]
	s.rebuilt = slices.Delete(s.rebuilt, 0, 1)
	return p
}

// ReadFrom implements net.PacketConn.
func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for len(s.rebuilt) == 0 {
		n, from, err := s.PacketConn.ReadFrom(b)
		if err != nil {
			return n, from, err
		}
		if n = s.decode(b[:n], route{addr: from}); n > 0 {
			return n, from, nil
		}
	}
	p := s.takeRebuilt()
	return copy(b, p.data), p.addr, nil
}

// SetReadBuffer lets quic-go enlarge the buffer of the underlying socket.
func (s *socket) SetReadBuffer(n int) error {
	if c, ok := s.PacketConn.(interface{ SetReadBuffer(int) error }); ok {
		return c.SetReadBuffer(n)
	}
	return errors.ErrUnsupported
}

// SetWriteBuffer is like SetReadBuffer.
func (s *socket) SetWriteBuffer(n int) error {
	if c, ok := s.PacketConn.(interface{ SetWriteBuffer(int) error }); ok {
		return c.SetWriteBuffer(n)
	}
	return errors.ErrUnsupported
}

// udpSocket is a socket of the operating system. It keeps the methods with which quic-go reads in batches, sends with segmentation
// offload, and answers from the address at which it was reached.
type udpSocket struct {
	*net.UDPConn
	layer *socket
	batch *ipv4.PacketConn
}

func (u *udpSocket) ReadFrom(b []byte) (int, net.Addr, error)   { return u.layer.ReadFrom(b) }
func (u *udpSocket) WriteTo(b []byte, to net.Addr) (int, error) { return u.layer.WriteTo(b, to) }

// ReadBatch is called by quic-go, which ignores a message of length 0.
func (u *udpSocket) ReadBatch(messages []ipv4.Message, flags int) (n int, err error) {
	for ; n < len(messages) && len(u.layer.rebuilt) > 0; n++ {
		p, m := u.layer.takeRebuilt(), &messages[n]
		m.N, m.NN, m.Addr = copy(m.Buffers[0], p.data), copy(m.OOB, p.oob), p.addr
	}
	if n > 0 {
		return n, nil
	}
	n, err = u.batch.ReadBatch(messages, flags)
	for i := range n {
		m := &messages[i]
		m.N = u.layer.decode(m.Buffers[0][:m.N], route{m.Addr, m.OOB[:m.NN]})
	}
	return n, err
}

// WriteMsgUDP is called by quic-go. With segmentation offload, b holds several packets.
func (u *udpSocket) WriteMsgUDP(b, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	p := u.layer.protectionOf(b, to)
	if p == nil {
		return u.UDPConn.WriteMsgUDP(b, oob, to)
	}
	size, rest := cutSegmentSize(oob)
	if size == 0 {
		size = len(b)
	}
	for packet := range slices.Chunk(b, size) {
		if err := u.layer.sendSource(p, packet, route{to, rest}); err != nil {
			return 0, 0, err
		}
	}
	return len(b), len(oob), nil
}
