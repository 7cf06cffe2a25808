package media

import (
	"encoding/binary"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"rotunda/cascade/pktinfo"
)

// sockaddr is an address as the kernel takes it.
type sockaddr struct {
	b [unix.SizeofSockaddrInet6]byte
	n uint32
}

// udpSocket is the system's.
type udpSocket struct {
	*net.UDPConn
	raw syscall.RawConn
	v6  bool

	mu      sync.RWMutex // guards sources
	sources map[netip.Addr]*source
}

// sourcesMax bounds the cached sources. A host can have more addresses: a whole prefix may be local.
const sourcesMax = 256

func newSocket(conn net.PacketConn) (socket, error) {
	udp, ok := conn.(*net.UDPConn)
	if !ok {
		return plainSocket{conn}, nil
	}
	raw, err := udp.SyscallConn()
	if err != nil {
		return nil, err
	}
	var domain int
	var inner error
	if err := raw.Control(func(fd uintptr) {
		domain, inner = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DOMAIN)
		// Our packets fit everywhere and are never fragmented, so they need no IP identification. Finding one takes a fiftieth
		// of a packet's time. If the kernel refuses the option, only that is lost.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE)
	}); err != nil {
		return nil, err
	}
	if inner != nil {
		return nil, inner
	}
	pktinfo.Enable(udp) // otherwise no control messages arrive, and the kernel chooses the source
	return &udpSocket{UDPConn: udp, raw: raw, v6: domain == unix.AF_INET6, sources: map[netip.Addr]*source{}}, nil
}

func (s *udpSocket) localAddr() net.Addr { return s.LocalAddr() }

func (s *udpSocket) dropped() uint32 { return s.memInfo()[unix.SK_MEMINFO_DROPS] }
func (s *udpSocket) waiting() uint32 { return s.memInfo()[unix.SK_MEMINFO_RMEM_ALLOC] }

// memInfo returns the kernel's counters of the socket, or zeros.
func (s *udpSocket) memInfo() (info [unix.SK_MEMINFO_VARS]uint32) {
	_ = s.raw.Control(func(fd uintptr) {
		size := uint32(unsafe.Sizeof(info))
		_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&info[0])), uintptr(unsafe.Pointer(&size)), 0)
	})
	return info
}

func (s *udpSocket) close() error { return s.Close() }

func (s *udpSocket) peer(from origin) *peer {
	p := &peer{at: from.at, name: s.name(from.at), source: s.source(from.local)}
	p.needsSource = p.source != nil && defaultSource(from.at) != from.local
	return p
}

// defaultSource returns the address that the kernel's routes choose for packets to a destination. It sends nothing.
func defaultSource(to netip.AddrPort) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// source returns the source for a local address, or nil for the zero address.
func (s *udpSocket) source(local netip.Addr) *source {
	if !local.IsValid() {
		return nil
	}
	s.mu.RLock()
	src := s.sources[local]
	s.mu.RUnlock()
	if src != nil {
		return src
	}
	src = &source{addr: local, control: pktinfo.Source(local)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sources) < sourcesMax {
		s.sources[local] = src
	}
	return src
}

// setSource makes a message leave from src, which may be nil.
func setSource(h *unix.Msghdr, src *source) {
	if src == nil {
		h.Control = nil
		h.SetControllen(0)
		return
	}
	h.Control = &src.control[0]
	h.SetControllen(len(src.control))
}

// name returns an address in the form of the socket's family.
func (s *udpSocket) name(at netip.AddrPort) (n sockaddr) {
	b := n.b[:]
	binary.BigEndian.PutUint16(b[2:], at.Port())
	if !s.v6 {
		binary.NativeEndian.PutUint16(b, unix.AF_INET)
		ip := at.Addr().Unmap().As4()
		copy(b[4:], ip[:])
		n.n = unix.SizeofSockaddrInet4
		return n
	}
	binary.NativeEndian.PutUint16(b, unix.AF_INET6)
	ip := at.Addr().As16()
	copy(b[8:], ip[:])
	binary.NativeEndian.PutUint32(b[24:], scope(at.Addr().Zone()))
	n.n = unix.SizeofSockaddrInet6
	return n
}

// scope is the number of a link-local address's zone.
func scope(zone string) uint32 {
	if zone == "" {
		return 0
	}
	if n, err := strconv.ParseUint(zone, 10, 32); err == nil {
		return uint32(n)
	}
	i, err := net.InterfaceByName(zone)
	if err != nil {
		return 0
	}
	return uint32(i.Index)
}

// These system calls never block (MSG_DONTWAIT), so RawSyscall makes them without telling the scheduler. Otherwise a process
// that is idle fifty times a second wakes the runtime's monitor thread each time, which then polls every 20 µs. That cost a
// sixth of all the work for 500 listeners. A full batch holds its thread for a quarter of a millisecond.

// mmsghdr is struct mmsghdr of sendmmsg(2) and recvmmsg(2).
type mmsghdr struct {
	hdr unix.Msghdr
	len uint32 // how much was read
}

// mmsgReader reads datagrams in batches.
type mmsgReader struct {
	raw      syscall.RawConn
	read     func(fd uintptr) bool // for raw.Read, which waits
	msgs     [receiveLen]mmsghdr
	iovs     [receiveLen]unix.Iovec
	names    [receiveLen]unix.RawSockaddrInet6
	controls [receiveLen][pktinfo.Space]byte
	bufs     [receiveLen][readMax]byte
	n        int // what the last call read
	waited   bool
	err      error
	zones    map[uint32]string // names of the interfaces that link-local addresses came by
}

func (s *udpSocket) receiver() receiver {
	r := &mmsgReader{raw: s.raw, zones: map[uint32]string{}}
	r.read = r.call
	for i := range r.msgs {
		r.iovs[i].Base = &r.bufs[i][0]
		r.iovs[i].SetLen(readMax)
		h := &r.msgs[i].hdr
		h.Name, h.Iov = (*byte)(unsafe.Pointer(&r.names[i])), &r.iovs[i]
		h.Control = &r.controls[i][0]
		h.SetIovlen(1)
	}
	return r
}

func (r *mmsgReader) receive(take func(b []byte, from origin)) (waited bool, err error) {
	for i := range r.msgs {
		r.msgs[i].hdr.Namelen = unix.SizeofSockaddrInet6
		r.msgs[i].hdr.SetControllen(pktinfo.Space)
	}
	r.n, r.waited, r.err = 0, false, nil
	if err := r.raw.Read(r.read); err != nil {
		return true, err
	}
	for i := range r.n {
		local := pktinfo.Destination(r.controls[i][:r.msgs[i].hdr.Controllen])
		take(r.bufs[i][:r.msgs[i].len], origin{at: r.from(i), local: local})
	}
	return r.waited, r.err
}

// call reads what there is. It returns false to wait for more.
func (r *mmsgReader) call(fd uintptr) bool {
	for {
		n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.msgs[0])), receiveLen, unix.MSG_DONTWAIT, 0, 0)
		switch errno {
		case 0:
			r.n = int(n)
			return true
		case unix.EAGAIN:
			r.waited = true
			return false
		case unix.EINTR:
		default:
			r.err = errno
			return true
		}
	}
}

// from returns the origin of the i-th datagram.
func (r *mmsgReader) from(i int) netip.AddrPort {
	name := &r.names[i]
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&name.Port))[:])
	if name.Family == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(name)).Addr), port)
	}
	ip := netip.AddrFrom16(name.Addr).Unmap()
	if name.Scope_id != 0 {
		ip = ip.WithZone(r.zone(name.Scope_id))
	}
	return netip.AddrPortFrom(ip, port)
}

// zone returns the name of an interface, as package net has it.
func (r *mmsgReader) zone(scope uint32) string {
	if name, ok := r.zones[scope]; ok {
		return name
	}
	name := strconv.FormatUint(uint64(scope), 10)
	if i, err := net.InterfaceByIndex(int(scope)); err == nil {
		name = i.Name
	}
	r.zones[scope] = name // bounded by the number of interfaces
	return name
}

// letter is one datagram on its way to the kernel.
type letter struct {
	hdr  unix.Msghdr
	iov  unix.Iovec
	name sockaddr
	do   func(fd uintptr)
	err  error
}

var letters = sync.Pool{New: func() any {
	l := &letter{}
	l.hdr.Name, l.hdr.Iov = &l.name.b[0], &l.iov
	l.hdr.SetIovlen(1)
	l.do = l.call
	return l
}}

func (l *letter) call(fd uintptr) {
	l.err = nil
	if _, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&l.hdr)), unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL); errno != 0 {
		l.err = errno
	}
}

// write sends one datagram. It waits while the socket is full.
func (s *udpSocket) write(b []byte, to origin) error {
	if len(b) == 0 {
		return nil
	}
	if !s.v6 && !to.at.Addr().Unmap().Is4() {
		return unix.EAFNOSUPPORT
	}
	l := letters.Get().(*letter)
	l.iov.Base, l.name = &b[0], s.name(to.at)
	l.iov.SetLen(len(b))
	l.hdr.Namelen = l.name.n
	setSource(&l.hdr, s.source(to.local))
	err := s.raw.Control(l.do)
	if err == nil {
		err = l.err
	}
	l.iov.Base = nil
	letters.Put(l)
	if err == unix.EAGAIN { //nolint:errorlint // never wrapped
		_, _, err = s.WriteMsgUDPAddrPort(b, pktinfo.Source(to.local), to.at)
	}
	return err
}

// mmsg sends batches with one call each.
type mmsg struct {
	raw    syscall.RawConn
	try    func(fd uintptr)      // for raw.Control, which takes no lock, so that shards do not wait for each other
	write  func(fd uintptr) bool // for raw.Write, which waits
	msgs   [batchLen]mmsghdr
	iovs   [batchLen]unix.Iovec
	next   int // index in msgs of the first one that is not sent
	n      int
	failed int
}

func (s *udpSocket) sender() batchSender {
	m := &mmsg{raw: s.raw}
	m.write, m.try = m.call, func(fd uintptr) { m.call(fd) }
	return m
}

func (m *mmsg) send(b *batch) (failed int) {
	for i := range b.n {
		m.iovs[i].Base = &b.slots[i][0]
		m.iovs[i].SetLen(b.lengths[i])
		h := &m.msgs[i].hdr
		h.Name, h.Namelen = &b.peers[i].name.b[0], b.peers[i].name.n
		var src *source
		if b.peers[i].needsSource {
			src = b.peers[i].source
		}
		setSource(h, src)
		h.Iov = &m.iovs[i]
		h.SetIovlen(1)
	}
	m.next, m.n, m.failed = 0, b.n, 0
	err := m.raw.Control(m.try)
	if err == nil && m.next < m.n { // the socket is full
		began := time.Now()
		err = m.raw.Write(m.write)
		b.blocked = time.Since(began)
	}
	if err != nil { // it is closed
		m.failed += m.n - m.next
	}
	return m.failed
}

// call gives the kernel the rest. It returns false to wait until the socket takes more.
func (m *mmsg) call(fd uintptr) bool {
	for m.next < m.n {
		sent, _, errno := unix.RawSyscall6(unix.SYS_SENDMMSG, fd, uintptr(unsafe.Pointer(&m.msgs[m.next])), uintptr(m.n-m.next), unix.MSG_DONTWAIT, 0, 0)
		switch {
		case errno == 0:
			m.next += int(sent)
		case errno == unix.EAGAIN:
			return false
		case errno == unix.EINTR:
		default: // the first one is at fault (unreachable, forbidden): skip it for the others' sake
			m.next++
			m.failed++
		}
	}
	return true
}
