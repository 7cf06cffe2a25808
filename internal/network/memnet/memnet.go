// Package memnet is an in-memory network for tests. It carries UDP and TCP between named hosts, with a one-way
// delay for each pair, and can drop, reorder or duplicate packets, limit, stall or cut links, break DNS, and freeze or kill hosts.
//
// A Net starts no goroutines and blocks only on channels and timers, so it works in a testing/synctest bubble if it is
// created there. It never touches the real network. All methods are safe for concurrent use.
package memnet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"rotunda/internal/instant"
	"rotunda/internal/network"
)

// Config configures a Net. Its functions are called concurrently, without a lock held. They identify a host by Host.IP,
// whichever of its addresses a packet uses.
type Config struct {
	// Delay returns the one-way delay between two different hosts. If it is nil, there is no delay.
	Delay func(from, to netip.Addr) time.Duration
	// Drop, if not nil, is called with each UDP packet between live hosts, and reports whether the packet is lost. It
	// must not keep or modify data.
	Drop func(from, to netip.AddrPort, data []byte) bool
}

// Net is a set of hosts that can reach each other.
type Net struct {
	cfg Config

	mu     sync.Mutex // guards the maps, and the state of all hosts and sockets
	byIP   map[netip.Addr]*Host
	byName map[string]*Host
	links  map[linkEnds]*Link
	conns  map[*conn]struct{} // open ends of TCP connections
	wrong  []*wrongRecord     // calls of Misdirect that are in effect, oldest first
}

// New returns a network without hosts.
func New(cfg Config) *Net {
	return &Net{cfg: cfg, byIP: map[netip.Addr]*Host{}, byName: map[string]*Host{}, links: map[linkEnds]*Link{}, conns: map[*conn]struct{}{}}
}

// Host is one machine. It has an IPv4 address besides loopback, and may have an IPv6 address.
type Host struct {
	net *Net
	ip  netip.Addr

	// The remaining fields are guarded by net.mu.
	addrs       []netip.Addr  // at most one of each family; IPv6 comes first, as in most resolvers
	blocks      map[block]int // calls of Block that are in effect
	dead        bool
	crashed     bool          // dead, but refuses connections
	freezes     int           // calls of Freeze that are in effect
	dnsFailures int           // calls of FailDNS that are in effect
	dnsSilences int           // calls of SilenceDNS that are in effect
	cuts        map[*Host]int // calls of Cut that are in effect, by the other host
	sockets     map[uint16]*packetConn
	listeners   map[uint16]*listener
	traffic     map[Port]Bytes
	lastPort    uint16
	window      int // see SetWindow; 0: the default
}

var _ network.Network = (*Host)(nil)

// firstEphemeralPort is the lowest port that is assigned automatically (RFC 6335 §6).
const firstEphemeralPort = 49152

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// AddHost adds a host, whose name resolves to ip on all hosts. It panics if the name or the address is in use.
func (n *Net) AddHost(name string, ip netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byName[name] != nil || n.byIP[ip] != nil {
		panic(fmt.Sprintf("memnet: host %s or address %s is in use", name, ip))
	}
	h := &Host{net: n, ip: ip, cuts: map[*Host]int{}, sockets: map[uint16]*packetConn{}, listeners: map[uint16]*listener{}}
	h.addrs, h.blocks, h.traffic = []netip.Addr{ip}, map[block]int{}, map[Port]Bytes{}
	n.byName[name], n.byIP[ip] = h, h
	return h
}

// Close closes all sockets. This ends the goroutines that still read from them, such as those of idle HTTP connections.
func (n *Net) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, h := range n.byIP {
		for _, s := range h.sockets {
			s.close()
		}
		for _, l := range h.listeners {
			l.close()
		}
	}
	for c := range n.conns {
		c.close(0)
	}
}

// IP returns the address that the host was added with.
func (h *Host) IP() netip.Addr { return h.ip }

// Kill makes the host silent to all others, as if it had lost power. Its UDP packets are lost in both directions, its
// TCP connections stall, and dials to it time out. Data that was sent earlier still arrives.
func (h *Host) Kill() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.dead = true
}

// Revive undoes Kill. Stalled TCP connections continue without loss.
func (h *Host) Revive() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.dead, h.crashed = false, false
	h.net.resume()
}

// Crash is like Kill, but as if only the host's process had died. Other hosts see their TCP connections close, and
// their dials are refused.
func (h *Host) Crash() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.reset()
	h.dead, h.crashed = true, true
}

// Reboot is like Revive, but closes the host's TCP connections and discards the data that they had not delivered.
func (h *Host) Reboot() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.reset()
}

// reset implements Reboot. The caller holds net.mu.
func (h *Host) reset() {
	for c := range h.net.conns {
		if c.host != h && c.peer.host == h {
			c.queue = slices.DeleteFunc(c.queue, func(s segment) bool { return s.arrival.IsZero() && s.data != nil })
		}
		if c.host == h {
			c.close(0)
		}
	}
	h.dead, h.crashed = false, false
	h.net.resume()
}

// Freeze makes the host look like a stopped process until thaw is called. The UDP packets that it sends to other hosts
// are lost, those that it receives wait in its sockets, and its TCP connections and dials stall. Calls may overlap.
func (h *Host) Freeze() (thaw func()) {
	return h.net.fault(func(delta int) {
		h.freezes += delta
		for _, s := range h.sockets {
			s.notify()
		}
	})
}

// Cut interrupts the link between h and peer in both directions until heal is called. UDP packets are lost, and TCP
// connections stall. Calls may overlap.
func (h *Host) Cut(peer *Host) (heal func()) {
	return h.net.fault(func(delta int) {
		h.cuts[peer] += delta
		peer.cuts[h] += delta
	})
}

// fault calls count with 1, and returns a function whose first call calls it with -1. count runs with mu held.
func (n *Net) fault(count func(delta int)) (undo func()) {
	apply := func(delta int) {
		n.mu.Lock()
		defer n.mu.Unlock()
		count(delta)
		n.resume()
	}
	apply(1)
	return sync.OnceFunc(func() { apply(-1) })
}

// resume continues the stalled TCP connections whose path is up. The caller holds mu.
func (n *Net) resume() {
	for c := range n.conns {
		c.resume()
	}
}

// InterfaceAddrs implements network.Network.
func (h *Host) InterfaceAddrs() ([]netip.Addr, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return append([]netip.Addr{loopback}, h.addrs...), nil
}

// Proxy implements network.Network. It ignores the process's environment, whose proxy is not on this network.
func (h *Host) Proxy(*http.Request) (*url.URL, error) { return nil, nil }

// localAddress resolves an address to listen on.
func (h *Host) localAddress(address string) (netip.AddrPort, error) {
	at, err := network.ResolveUDP(context.Background(), h, address)
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if at.Addr().IsUnspecified() && h.address(IPv6).IsValid() { // as in package net, a wildcard covers both families
		at = netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())
	}
	if ip := at.Addr(); err == nil && !ip.IsUnspecified() && !ip.IsLoopback() && !slices.Contains(h.addrs, ip) {
		err = syscall.EADDRNOTAVAIL
	}
	return at, err
}

// bind checks that the port of at is free, or chooses one if it is 0. The caller holds net.mu.
func bind[S any](h *Host, used map[uint16]*S, at netip.AddrPort) (netip.AddrPort, error) {
	if at.Port() != 0 {
		if used[at.Port()] != nil {
			return at, syscall.EADDRINUSE
		}
		return at, nil
	}
	for range 1<<16 - firstEphemeralPort {
		h.lastPort = max(h.lastPort+1, firstEphemeralPort)
		if used[h.lastPort] == nil {
			return netip.AddrPortFrom(at.Addr(), h.lastPort), nil
		}
	}
	return at, syscall.EADDRINUSE
}

// route returns the host that has the address to, or nil if there is no route, and the source address for reaching it.
func (h *Host) route(to netip.Addr) (peer *Host, source netip.Addr) {
	if to.IsLoopback() {
		return h, loopback
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if source = h.address(familyOf(to)); !h.net.routable(source, to) {
		return nil, source
	}
	return h.net.byIP[to], source
}

// reaches reports whether h can send a packet to peer, which may be nil. The caller holds net.mu.
func (h *Host) reaches(peer *Host) bool {
	return h == peer || peer != nil && !h.dead && !peer.dead && h.freezes == 0 && h.cuts[peer] == 0
}

// connected is like reaches, but requires both directions, as TCP does.
func (h *Host) connected(peer *Host) bool { return h.reaches(peer) && peer.reaches(h) }

// delayTo returns the one-way delay to peer, which may be nil. The caller does not hold net.mu.
func (h *Host) delayTo(peer *Host) time.Duration {
	if peer == nil || peer == h || h.net.cfg.Delay == nil {
		return 0
	}
	return h.net.cfg.Delay(h.ip, peer.ip)
}

// accepts reports whether a socket that is bound to one address receives what is sent to another.
func accepts(bound, to netip.AddrPort) bool {
	return bound.Addr().IsUnspecified() || bound.Addr() == to.Addr()
}

// signal is a condition variable with a timeout. It is guarded by Net.mu.
type signal struct {
	changed chan struct{} // closed by notify; nil while nothing waits
}

func (s *signal) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// wait unlocks mu until notify is called or the earliest of the non-zero times has come.
func (s *signal) wait(mu *sync.Mutex, times ...time.Time) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	mu.Unlock()
	defer mu.Lock()
	var first time.Time
	for _, t := range times {
		first = instant.Sooner(first, t)
	}
	if first.IsZero() {
		<-changed
		return
	}
	timer := time.NewTimer(time.Until(first))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}

// due reports whether t is set and has come.
func due(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// socket holds what UDP sockets and TCP connections have in common.
type socket struct {
	host  *Host
	local netip.AddrPort

	// The remaining fields are guarded by host.net.mu.
	readers, writers            signal // separate, so that a write does not wake a blocked reader
	closed                      bool
	readDeadline, writeDeadline time.Time
}

// notify wakes all blocked calls. The caller holds net.mu.
func (s *socket) notify() {
	s.readers.notify()
	s.writers.notify()
}

// check returns the error of an operation with the given deadline, or nil if it may proceed. The caller holds net.mu.
func (s *socket) check(deadline time.Time) error {
	switch {
	case s.closed:
		return net.ErrClosed
	case due(deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

func (s *socket) SetDeadline(t time.Time) error {
	return cmp.Or(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

func (s *socket) SetReadDeadline(t time.Time) error {
	return s.setDeadline(t, &s.readDeadline, &s.readers)
}
func (s *socket) SetWriteDeadline(t time.Time) error {
	return s.setDeadline(t, &s.writeDeadline, &s.writers)
}

func (s *socket) setDeadline(t time.Time, deadline *time.Time, blocked *signal) error {
	s.host.net.mu.Lock()
	defer s.host.net.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	*deadline = t
	blocked.notify()
	return nil
}
