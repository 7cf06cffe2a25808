package gossip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"rotunda/internal/network"
)

const (
	// lookupTimeout limits the lookup of a member's host name, and lookupEvery is the minimum interval between two.
	lookupTimeout, lookupEvery = time.Second, 5 * time.Second
	// lookupWait is the timeout of the lookup. A stream then uses the known addresses, so that gossip works without DNS.
	lookupWait = 50 * time.Millisecond
	// addressesMax limits the addresses of one member.
	addressesMax = 4
)

// routes finds a working address for each member. A record has only one gossip address, which is unreachable if its family is
// blocked or the machine has been renumbered. The host name of the member's cascade address supplies the alternatives, provided
// that it has once resolved to the gossip address. Otherwise the operator has put gossip on a separate network.
type routes struct {
	network network.Network

	mu      sync.Mutex                // guards the map and its values
	members map[netip.AddrPort]*route // by gossip address; only members that have a host name
}

type route struct {
	host      string
	lookedUp  time.Time
	addrs     []netip.AddrPort // of host, the one that worked last first; nil until they have included the gossip address
	confirmed bool             // a packet has come from addrs[0] since the last stream was opened
}

// learn records the cascade address of the member with a gossip address.
func (rs *routes) learn(member netip.AddrPort, cascade string) {
	host, _, _ := net.SplitHostPort(cascade)
	_, err := netip.ParseAddr(host)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.members[member]; r != nil && r.host == host {
		return
	}
	if delete(rs.members, member); err != nil && host != "" && len(rs.members) < membersMax {
		rs.members[member] = &route{host: host}
	}
}

func (rs *routes) forget(member netip.AddrPort) { rs.learn(member, "") }

// unresolved returns the members whose names have never been looked up.
func (rs *routes) unresolved() (members []netip.AddrPort) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for member, r := range rs.members {
		if r.lookedUp.IsZero() {
			members = append(members, member)
		}
	}
	return members
}

// refresh looks up a member's name if that is due. After a failure, the previous addresses remain.
func (rs *routes) refresh(ctx context.Context, member netip.AddrPort) {
	rs.mu.Lock()
	r := rs.members[member]
	if r == nil || time.Since(r.lookedUp) < lookupEvery {
		rs.mu.Unlock()
		return
	}
	rs.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, port, _ := net.SplitHostPort(member.String())
	addrs, err := network.Resolve(ctx, rs.network, net.JoinHostPort(r.host, port))
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r.lookedUp = time.Now(); err != nil || r.addrs == nil && !slices.Contains(addrs, member) {
		return
	}
	if !slices.Contains(addrs, member) { // DNS may have changed before the machine does
		addrs = append(addrs, member)
	}
	first := member
	if r.addrs != nil {
		first = r.addrs[0]
	}
	r.addrs = network.Prefer(addrs, first)[:min(len(addrs), addressesMax)]
}

// received records the source of a packet.
func (rs *routes) received(from netip.AddrPort) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.members[from]; r != nil && (r.addrs == nil || r.confirmed && r.addrs[0] == from) {
		return // the usual case needs no search
	}
	for _, r := range rs.members {
		if i := slices.Index(r.addrs, from); i > 0 || i == 0 && !r.confirmed {
			r.addrs, r.confirmed = network.Prefer(r.addrs, from), true
		}
	}
}

// destinations returns where to send a packet for a member: to the address that works, or to all if that is in doubt.
func (rs *routes) destinations(member netip.AddrPort) []netip.AddrPort {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	switch r := rs.members[member]; {
	case r == nil || r.addrs == nil:
		return []netip.AddrPort{member}
	case r.confirmed:
		return r.addrs[:1]
	default:
		return r.addrs
	}
}

// dial opens a stream to a member. memberlist does so whenever a ping over UDP fails, so dial also puts the route in doubt.
func (rs *routes) dial(ctx context.Context, address string) (net.Conn, error) {
	member, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	rs.mu.Lock()
	if r := rs.members[member]; r != nil {
		r.confirmed = false
	}
	rs.mu.Unlock()
	looked := make(chan struct{})
	go func(ctx context.Context) { rs.refresh(ctx, member); close(looked) }(context.WithoutCancel(ctx))
	select {
	case <-looked:
	case <-time.After(lookupWait):
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addrs := rs.destinations(member)
	return network.Race(ctx, addrs, func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		conn, err := rs.network.Dial(ctx, to.String(), network.DialOptions{})
		if to == addrs[0] && errors.Is(err, syscall.ECONNREFUSED) {
			cancel() // the process is down, which callers need to know quickly
		}
		return conn, err
	}, func(c net.Conn) { c.Close() })
}

// CheckTCP opens a TCP connection to a member's gossip address and closes it. The error shows whether the host refused
// the connection, which means that the process is not running, or is unreachable.
func (g *Gossip) CheckTCP(ctx context.Context, address string) error {
	c, err := g.routes.dial(ctx, address)
	if err != nil {
		return err
	}
	return c.Close()
}
