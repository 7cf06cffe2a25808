package media

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"rotunda/internal/wait"
	"rotunda/internal/watchdog"
)

// TCP serves listeners behind firewalls that block UDP. It is ICE-TCP with passive candidates (RFC 6544); each datagram
// follows its length in two bytes (RFC 4571 §2). Such a listener has two goroutines and a queue.
const (
	// streamsMax bounds the connections. strangersMax bounds those on which no session's password has been shown, and
	// strangersEach those of them from one network. So somebody who opens many blocks only the people who share their network.
	streamsMax    = 4096
	strangersMax  = 1024
	strangersEach = 64
	// strangerFor is how long a connection may stay without showing a password.
	strangerFor = 5 * time.Second
	// streamQueue is how many packets may wait for a connection: 1.3 s of single frames. New packets push out the oldest.
	streamQueue = 64
	// writeMax is how long the kernel may take to accept what waits. After that the connection is cut.
	writeMax = 5 * time.Second
)

// origin is where a datagram came from: an address, and with TCP the connection.
type origin struct {
	at     netip.AddrPort
	stream *stream    // nil: UDP
	local  netip.Addr // the address that a UDP datagram was sent to; zero if the socket has only one, or cannot tell
}

// mapped returns the address that a STUN response reports to the client.
func (o origin) mapped() netip.AddrPort {
	if o.stream != nil && o.stream.relayed.IsValid() {
		return o.stream.relayed
	}
	return o.at
}

// stream is one TCP connection, or one allocation of the embedded TURN server.
type stream struct {
	conn    net.Conn
	from    netip.AddrPort
	relayed netip.AddrPort // the client's TURN allocation; zero for ICE-TCP
	session *Session       // the session whose password it has shown; owned by its reader

	mu     sync.Mutex // guards what follows
	queue  [streamQueue][]byte
	head   int
	n      int
	ending bool // close after everything is written
	closed bool
	ready  chan struct{} // holds a token when the queue may hold something or is closed; never closed
}

// put queues a copy of b and reports whether it dropped an older packet.
func (c *stream) put(b []byte) (dropped bool) {
	c.mu.Lock()
	if c.n == streamQueue {
		c.head = (c.head + 1) % streamQueue
		c.n--
		dropped = true
	}
	place := &c.queue[(c.head+c.n)%streamQueue]
	*place = append(binary.BigEndian.AppendUint16((*place)[:0], uint16(len(b))), b...)
	c.n++
	c.mu.Unlock()
	wait.Notify(c.ready)
	return dropped
}

// take appends everything that waits to b. ok is false if the connection is closed or has nothing more to write.
func (c *stream) take(b []byte) (_ []byte, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.n == 0 && c.ending {
		return b, false
	}
	for ; c.n > 0; c.n-- {
		b = append(b, c.queue[c.head]...)
		c.head = (c.head + 1) % streamQueue
	}
	return b, !c.closed
}

func (c *stream) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	wait.Notify(c.ready)
	_ = c.conn.Close()
}

// end closes the connection after everything queued is written.
func (c *stream) end() {
	c.mu.Lock()
	c.ending = true
	c.mu.Unlock()
	wait.Notify(c.ready)
}

// write sends what is queued until the connection is closed.
func (c *stream) write() {
	defer c.close()
	var b []byte
	for {
		var ok bool
		if b, ok = c.take(b[:0]); !ok {
			return
		}
		if len(b) == 0 {
			<-c.ready
			continue
		}
		if c.conn.SetWriteDeadline(time.Now().Add(writeMax)) != nil {
			return
		}
		if _, err := c.conn.Write(b); err != nil {
			return
		}
	}
}

// streams are a server's TCP connections.
type streams struct {
	listener net.Listener // may be nil
	starting sync.RWMutex // read-locked while a connection's goroutines start, so that close waits for them

	mu        sync.Mutex // guards what follows
	open      map[*stream]struct{}
	strangers int
	near      map[netip.Prefix]int // strangers of each network
	closed    bool
	running   sync.WaitGroup
}

// accept serves connections until the listener is closed.
func (s *Server) accept() error {
	for {
		conn, err := s.streams.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			time.Sleep(readPause)
			continue
		}
		s.ServeTCP(conn)
	}
}

// ServeTCP takes ownership of an ICE-TCP connection and returns at once.
func (s *Server) ServeTCP(conn net.Conn) {
	at, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		_ = conn.Close()
		return
	}
	s.serveStream(&stream{conn: conn, from: unmapped(at)})
}

// ServeRelayed is like ServeTCP for a client of the embedded TURN server. relayed is the address of its allocation.
func (s *Server) ServeRelayed(conn net.Conn, client, relayed netip.AddrPort) {
	s.serveStream(&stream{conn: conn, from: unmapped(client), relayed: relayed})
}

func (s *Server) serveStream(c *stream) {
	c.ready = make(chan struct{}, 1)
	s.streams.starting.RLock()
	defer s.streams.starting.RUnlock()
	if !s.streams.add(c) {
		_ = c.conn.Close()
		return
	}
	s.streams.running.Go(c.write)
	s.streams.running.Go(func() { s.readStream(c) })
}

// add adds a connection if there is room.
func (t *streams) add(c *stream) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	near := network(c.from.Addr())
	if t.closed || len(t.open) >= streamsMax || t.strangers >= strangersMax || t.near[near] >= strangersEach {
		return false
	}
	if t.open == nil {
		t.open, t.near = map[*stream]struct{}{}, map[netip.Prefix]int{}
	}
	t.open[c] = struct{}{}
	t.near[near]++
	t.strangers++
	return true
}

func (t *streams) remove(c *stream, stranger bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, c)
	if stranger {
		t.met(c)
	}
}

// known records that a connection has shown a password.
func (t *streams) known(c *stream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.met(c)
}

// met removes one stranger from the counts. The caller holds t.mu.
func (t *streams) met(c *stream) {
	near := network(c.from.Addr())
	t.strangers--
	if t.near[near]--; t.near[near] == 0 {
		delete(t.near, near)
	}
}

// network is the range of addresses that one person may have: one IPv4 address, or 64 bits of IPv6 (RFC 6177 §2).
func network(a netip.Addr) netip.Prefix {
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, _ := a.Prefix(bits)
	return p
}

// lingerMax is how long clients have to read their last packets when the server closes.
const lingerMax = 500 * time.Millisecond

// close ends all connections and waits for their goroutines.
func (t *streams) close() {
	if t.listener != nil {
		_ = t.listener.Close()
	}
	t.starting.Lock()
	t.mu.Lock()
	t.closed = true
	t.each((*stream).end)
	t.mu.Unlock()
	t.starting.Unlock()
	late := time.AfterFunc(lingerMax, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.each((*stream).close)
	})
	t.running.Wait()
	late.Stop()
}

// each calls do for each connection with the lock held.
func (t *streams) each(do func(*stream)) {
	for c := range t.open {
		do(c)
	}
}

// readStream handles a connection's datagrams until it is closed, or has shown no password in time.
func (s *Server) readStream(c *stream) {
	stranger := true
	defer func() {
		c.close()
		s.streams.remove(c, stranger)
		if n := c.session; n != nil { // the client may come back on another connection
			if to := n.to.Load(); to != nil && to.stream == c {
				n.to.CompareAndSwap(to, nil)
			}
		}
	}()
	from := origin{at: c.from, stream: c}
	_ = c.conn.SetReadDeadline(time.Now().Add(strangerFor))
	var progress watchdog.Loop
	defer s.watchdog.Watch("socket reader", &progress)()
	var head [2]byte
	var buf [datagramMax]byte
	for {
		if _, err := io.ReadFull(c.conn, head[:]); err != nil {
			return
		}
		size := int(binary.BigEndian.Uint16(head[:]))
		if size > datagramMax {
			return
		}
		if _, err := io.ReadFull(c.conn, buf[:size]); err != nil {
			return
		}
		progress.Step()
		s.received(time.Now(), buf[:size], from)
		progress.Idle()
		if c.session == nil {
			continue
		}
		if stranger {
			stranger = false
			s.streams.known(c)
		}
		if c.session.ended.Load() {
			return
		}
		_ = c.conn.SetReadDeadline(time.Now().Add(goneAfter))
	}
}
