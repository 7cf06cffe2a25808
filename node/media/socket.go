package media

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"rotunda/internal/watchdog"
)

// batchLen is the maximum number of packets sent in one system call.
const batchLen = 64

// receiveLen is the maximum number of datagrams read in one system call.
const receiveLen = 16

// readMax is the size of a receive buffer. Longer datagrams are truncated, but they exceed datagramMax anyway.
const readMax = 2048

// slotLen is the size of a send buffer.
const slotLen = datagramMax

// socket is the node's media socket.
type socket interface {
	// receiver returns a receiver for one goroutine.
	receiver() receiver
	write(b []byte, to origin) error
	// peer returns a destination for batches.
	peer(from origin) *peer
	// sender returns a batch sender for one goroutine.
	sender() batchSender
	localAddr() net.Addr
	// dropped returns the number of datagrams that the kernel dropped before they were read.
	dropped() uint32
	// waiting returns the number of bytes queued in the kernel's receive buffer.
	waiting() uint32
	close() error
}

// receiver reads up to receiveLen datagrams and calls take for each. The bytes are valid until the next call. waited
// reports that the call may have blocked on an empty socket. After an error, nothing was read.
type receiver interface {
	receive(take func(b []byte, from origin)) (waited bool, err error)
}

// batchSender sends the packets of a batch and returns how many failed.
type batchSender interface{ send(b *batch) (failed int) }

// batch holds packets to be sent in one system call.
type batch struct {
	n       int
	blocked time.Duration // set by the sender: how long it waited for a full socket
	slots   [batchLen][slotLen]byte
	lengths [batchLen]int
	peers   [batchLen]*peer
}

// peer is the destination of a session's packets.
type peer struct {
	stream *stream  // the TCP connection; nil for UDP
	source *source  // the local address; nil lets the kernel choose
	name   sockaddr // the address in the kernel's format
	// needsSource reports whether each packet must specify its source address. It is false if the kernel would choose
	// the same address by default, because specifying it makes sending about 5 % more expensive.
	needsSource bool
	at          netip.AddrPort
}

// source is a local address to send from. Peers share it, so it stays in the cache during a fan-out.
type source struct {
	addr    netip.Addr
	control []byte // selects addr in sendmsg(2)
}

// origin returns the addresses and the connection on which the peer's datagrams arrive.
func (p *peer) origin() origin {
	o := origin{at: p.at, stream: p.stream}
	if p.source != nil {
		o.local = p.source.addr
	}
	return o
}

// is reports whether from is the peer's origin.
func (p *peer) is(from origin) bool { return p.origin() == from }

// transport is the protocol that carries a session's packets.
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

// peer returns the destination for replies to a datagram.
func (s *Server) peer(from origin) *peer {
	if from.stream != nil {
		return &peer{at: from.at, stream: from.stream}
	}
	return s.socket.peer(from)
}

// reply sends one datagram to an origin. A send error is treated as ordinary packet loss.
func (s *Server) reply(to origin, b []byte) {
	if to.stream != nil {
		to.stream.put(b)
		return
	}
	_ = s.socket.write(b, to)
}

// plainSocket adapts any PacketConn, without batching. It serves simulated networks and systems without sendmmsg.
type plainSocket struct{ net.PacketConn }

// plainReceiver reads one datagram per call from a plainSocket.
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

// unmapped converts an IPv4-mapped address to plain IPv4, the form used as a map key.
func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// readPause is the wait after a read error.
const readPause = 10 * time.Millisecond

// datagram is one received packet.
type datagram struct {
	b    []byte
	from origin
}

// read handles every datagram of a receiver until it is closed. name is for the watchdog.
func (s *Server) read(name string, r receiver, b *backlog, handle func(now time.Time, b []byte, from origin)) error {
	var progress watchdog.Loop
	defer s.watchdog.Watch(name, &progress)()
	batch := make([]datagram, 0, receiveLen)
	take := func(b []byte, from origin) { batch = append(batch, datagram{b: b, from: from}) }
	since := time.Now() // start of the reader's current busy period
	for {
		batch = batch[:0]
		waited, err := r.receive(take)
		now := time.Now()
		if waited {
			since = now
		}
		s.reading.Add(1)
		for _, d := range batch {
			progress.Step()
			handle(now, d.b, d.from)
		}
		progress.Idle() // the shards record their own progress
		s.reading.Add(-1)
		for _, sh := range s.shards {
			sh.help()
		}
		took := time.Since(since)
		since = since.Add(took)
		b.record(len(batch), took)
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			time.Sleep(readPause)
		}
	}
}

// received handles one datagram, demultiplexed as in RFC 7983 §7. The caller may reuse b afterwards.
func (s *Server) received(now time.Time, b []byte, from origin) {
	if len(b) < 12 || len(b) > datagramMax && b[0] < 128 { // a speaker's session must notice RTP packets that are too long
		return
	}
	first := b[0]
	if first > 3 && first < 20 || first > 63 && first < 128 || first > 191 {
		return
	}
	n := s.sessionAt(from)
	switch {
	case first <= 3 && s.checked(now, b, from):
	case first > 63 && n != nil && n.worker != nil && from.stream == nil:
		s.dispatch(n.worker, now, b, from)
	case first > 63 && n != nil:
		n.reported(now, b)
	case first > 3 && n != nil:
		n.handshaken(now, b, from)
	}
}

// sessionAt returns the session that has authenticated from the given origin, or nil.
func (s *Server) sessionAt(from origin) *Session {
	if from.stream != nil {
		return from.stream.session
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byAddress[from.at]
}
