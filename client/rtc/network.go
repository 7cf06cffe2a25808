package rtc

import (
	"net"

	"github.com/pion/transport/v5"

	"rotunda/internal/network"
)

// pionNet adapts a network.Network to pion. It implements only the methods that an ICE agent calls to gather UDP host
// candidates, because clients configure no STUN or TURN server.
type pionNet struct {
	transport.Net // nil
	host          network.Network
}

// Interfaces returns one interface that has all of the host's addresses.
func (n pionNet) Interfaces() ([]*transport.Interface, error) {
	addrs, err := n.host.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	all := transport.NewInterface(net.Interface{Index: 1, MTU: 1500, Name: "eth0", Flags: net.FlagUp})
	for _, a := range addrs {
		all.AddAddress(&net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(a.BitLen(), a.BitLen())})
	}
	return []*transport.Interface{all}, nil
}

// ListenUDP opens a socket on the host.
func (n pionNet) ListenUDP(_ string, address *net.UDPAddr) (transport.UDPConn, error) {
	conn, err := n.host.ListenPacket(address.String())
	if err != nil {
		return nil, err
	}
	return pionConn{PacketConn: conn}, nil
}

// pionConn presents a net.PacketConn as a transport.UDPConn. The ICE agent calls only the methods of net.PacketConn.
type pionConn struct {
	net.PacketConn
	unusedUDPMethods
}

// unusedUDPMethods embeds the interface one level deeper, so that the methods of pionConn.PacketConn take precedence.
type unusedUDPMethods struct{ transport.UDPConn }
