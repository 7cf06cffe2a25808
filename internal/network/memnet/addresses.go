package memnet

import (
	"net/netip"
	"slices"
)

// Family is an IP version.
type Family int

// The address families.
const (
	IPv4 Family = 4
	IPv6 Family = 6
)

func familyOf(ip netip.Addr) Family {
	if ip.Is4() {
		return IPv4
	}
	return IPv6
}

// extraHeader returns by how many bytes the IP header of a packet to ip exceeds that of IPv4.
func extraHeader(ip netip.Addr) int {
	if ip.Is4() {
		return 0
	}
	return 20
}

// SetAddress gives h an address, which replaces its address of the same family. The host's name follows at once, and TCP
// connections of the old address stall.
func (h *Host) SetAddress(ip netip.Addr) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	old := h.address(familyOf(ip))
	delete(h.net.byIP, old)
	h.net.byIP[ip] = h
	h.addrs = append(slices.DeleteFunc(h.addrs, func(a netip.Addr) bool { return a == old }), ip)
	slices.SortFunc(h.addrs, func(a, b netip.Addr) int { return b.Compare(a) })
}

// address returns h's address of a family, or the zero address. The caller holds net.mu.
func (h *Host) address(f Family) netip.Addr {
	for _, ip := range h.addrs {
		if familyOf(ip) == f {
			return ip
		}
	}
	return netip.Addr{}
}

// identify converts one of h's addresses for Config.Drop.
func (h *Host) identify(a netip.AddrPort) netip.AddrPort {
	if a.Addr().IsLoopback() {
		return a
	}
	return netip.AddrPortFrom(h.ip, a.Port())
}

type block struct {
	family Family
	peer   *Host
}

// Block is like Cut, for one address family. A nil peer stands for all other hosts.
func (h *Host) Block(f Family, peer *Host) (restore func()) {
	return h.net.fault(func(delta int) { h.blocks[block{f, peer}] += delta })
}

// routable reports whether both addresses exist, and their family is not blocked between them. The caller holds mu.
func (n *Net) routable(from, to netip.Addr) bool {
	a, b, f := n.byIP[from], n.byIP[to], familyOf(to)
	if a == nil || b == nil {
		return to.IsLoopback()
	}
	return a == b || a.blocks[block{f, b}]+a.blocks[block{f, nil}]+b.blocks[block{f, a}]+b.blocks[block{f, nil}] == 0
}
