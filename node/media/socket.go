package media

import (
	"errors"
	"net"
	"net/netip"
	"time"
)

// batchLen is how many packets go to the kernel with one call.
const batchLen = 64

// receiveLen is how many datagrams are read with one call.
const receiveLen = 16

// readMax is the room for one datagram. Longer ones are cut; they are longer than datagramMax anyway.
const readMax = 2048

// slotLen is the room for one packet.
const slotLen = datagramMax

// socket is the node's media socket.
type socket interface {
	// receiver returns a receiver for one goroutine.
	receiver() receiver
	write(b []byte, to origin) error
	// peer returns a destination for batches.
	peer(from origin) *peer
	// sender returns a sender of batches for one goroutine. It sends packets[i] to peers[i] and returns how many failed.
	sender() batchSender
	localAddr() net.Addr
	// dropped counts the datagrams that the system did not keep until they were received.
	dropped() uint32
	// waiting returns how many bytes of the system's buffer hold datagrams that have not been received.
	waiting() uint32
	close() error
}

// receiver gives take up to receiveLen datagrams. Their bytes are valid until the next call. waited reports that the socket may have been empty at
// first. An error says that nothing was read.
type receiver interface {
	receive(take func(b []byte, from origin)) (waited bool, err error)
}

// batchSender sends the first n packets of a batch.
type batchSender interface{ send(b *batch) (failed int) }

// batch is packets on their way to the kernel.
type batch struct {
	n       int
	slots   [batchLen][slotLen]byte
	lengths [batchLen]int
	peers   [batchLen]*peer
}

// peer is the destination of a session's packets.
type peer struct {
	stream *stream  // nil: UDP
	source *source  // nil: the kernel chooses
	name   sockaddr // for the kernel
	// needsSource is false if the kernel chooses source anyway. Naming it makes a packet about 5 % more expensive.
	needsSource bool
	at          netip.AddrPort
}

// source is a local address to send from. Peers share it, so it stays in the cache during a fan-out.
type source struct {
	addr    netip.Addr
	control []byte // selects addr in sendmsg(2)
}

// origin returns where the peer's datagrams come from.
func (p *peer) origin() origin {
	o := origin{at: p.at, stream: p.stream}
	if p.source != nil {
		o.local = p.source.addr
	}
	return o
}

// is reports whether a datagram from there came from the peer.
func (p *peer) is(from origin) bool { return p.origin() == from }

// transport is how a session's packets travel.
type transport uint8

const (
	transportUDP transport = iota
	transportTCP
	transportTURN // the embedded relay; an external one looks like UDP
)

// transportLabels are the label values of rotunda_sessions.
var transportLabels = [...]string{transportUDP: "udp", transportTCP: "tcp", transportTURN: "turn"}

func (p *peer) transport() transport {
	switch {
	case p.stream == nil:
		return transportUDP
	case p.stream.relayed.IsValid():
		return transportTURN
	}
	return transportTCP
}

// peer returns the destination for answers to a datagram.
func (s *Server) peer(from origin) *peer {
	if from.stream != nil {
		return &peer{at: from.at, stream: from.stream}
	}
	return s.socket.peer(from)
}

// reply sends one datagram back to an origin. If the kernel refuses it, it is lost, as on the way.
func (s *Server) reply(to origin, b []byte) {
	if to.stream != nil {
		to.stream.put(b)
		return
	}
	_ = s.socket.write(b, to)
}

// plainSocket is any PacketConn, used packet by packet: a simulated network, or a system without sendmmsg.
type plainSocket struct{ net.PacketConn }

// plainReceiver reads a plainSocket datagram by datagram.
type plainReceiver struct {
	plainSocket
	buf [readMax]byte
}

func (r *plainReceiver) receive(take func(b []byte, from origin)) (waited bool, err error) {
	n, from, err := r.ReadFrom(r.buf[:])
	if err != nil {
		return true, err
	}
	udp, ok := from.(*net.UDPAddr)
	if !ok {
		return true, errors.New("not a UDP address")
	}
	take(r.buf[:n], origin{at: unmapped(udp.AddrPort())})
	return true, nil
}

func (s plainSocket) write(b []byte, to origin) error {
	_, err := s.WriteTo(b, net.UDPAddrFromAddrPort(to.at))
	return err
}

func (s plainSocket) receiver() receiver     { return &plainReceiver{plainSocket: s} }
func (s plainSocket) peer(from origin) *peer { return &peer{at: from.at} }
func (s plainSocket) sender() batchSender    { return s }
func (plainSocket) dropped() uint32          { return 0 }
func (plainSocket) waiting() uint32          { return 0 }
func (s plainSocket) localAddr() net.Addr    { return s.LocalAddr() }
func (s plainSocket) close() error           { return s.Close() }

func (s plainSocket) send(b *batch) (failed int) {
	for i := range b.n {
		if s.write(b.slots[i][:b.lengths[i]], b.peers[i].origin()) != nil {
			failed++
		}
	}
	return failed
}

// unmapped returns an address as the tables have it: IPv4 in its own form.
func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// readPause is how long to wait after a socket has failed.
const readPause = 10 * time.Millisecond

// datagram is one of a batch that the reader has received.
type datagram struct {
	b    []byte
	from origin
}

// read handles every datagram until the socket is closed.
func (s *Server) read() error {
	r := s.socket.receiver()
	batch := make([]datagram, 0, receiveLen)
	take := func(b []byte, from origin) { batch = append(batch, datagram{b: b, from: from}) }
	since := time.Now() // the reader is busy from then on
	for {
		batch = batch[:0]
		waited, err := r.receive(take)
		now := time.Now()
		if waited {
			since = now
		}
		s.reading.Store(true)
		for _, d := range batch {
			s.received(now, d.b, d.from)
		}
		s.reading.Store(false)
		for _, sh := range s.shards {
			sh.help()
		}
		took := time.Since(since)
		since = since.Add(took)
		s.backlog.read(len(batch), took)
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			time.Sleep(readPause)
		}
	}
}

// received handles one datagram (RFC 7983 §7 tells the protocols apart). The caller may reuse b afterwards.
func (s *Server) received(now time.Time, b []byte, from origin) {
	if len(b) < 12 || len(b) > datagramMax {
		return
	}
	first := b[0]
	if first > 3 && first < 20 || first > 63 && first < 128 || first > 191 {
		return
	}
	n := s.at(from)
	switch {
	case first <= 3 && s.checked(now, b, from):
	case first > 63 && n != nil:
		n.reported(now, b)
	case first > 3 && n != nil:
		n.handshaken(now, b, from)
	}
}

// at returns the session that has proved an address, or nil.
func (s *Server) at(from origin) *Session {
	if from.stream != nil {
		return from.stream.session
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byAddress[from.at]
}
