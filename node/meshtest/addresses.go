package meshtest

import (
	"fmt"
	"net/netip"

	"rotunda/internal/network/memnet"
)

// subnets are the /24 networks of the hosts. The third one for documentation is reserved for Renumber.
var subnets = [...][3]byte{{192, 0, 2}, {203, 0, 113}}

const subnetHosts = 254

// hostAddress returns the address of the host with an index.
func hostAddress(i int) netip.Addr {
	s := subnets[i/subnetHosts]
	return netip.AddrFrom4([4]byte{s[0], s[1], s[2], byte(i%subnetHosts + 1)})
}

// withIPv6 gives h an IPv6 address if Options.DualStack is set.
func (m *Mesh) withIPv6(h *memnet.Host) *memnet.Host {
	if m.opts.DualStack {
		h.SetAddress(netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::1", h.IP().As4()[3])))
	}
	return h
}

// BlockFamily drops all traffic of one address family between n and the other nodes until restore is called. Clients and the log
// are not affected.
func (m *Mesh) BlockFamily(n *Node, f memnet.Family) (restore func()) {
	var undo []func()
	for _, other := range m.nodes {
		undo = append(undo, n.host.Block(f, other.host))
	}
	return m.fault(fmt.Sprint("block IPv", f), []*Node{n}, undo...)
}

// Renumber moves n's machine to its second IPv4 address while the node runs. Its name resolves to the new address.
func (m *Mesh) Renumber(n *Node) {
	m.logger().Info("fault: new address", "node", n.ID)
	n.host.SetAddress(netip.AddrFrom4([4]byte{198, 51, 100, n.host.IP().As4()[3]}))
}
