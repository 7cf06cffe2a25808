package network_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"

	"rotunda/internal/network"
)

// The media server and the gossip transport use their fast paths only with these types.
func TestSystemReturnsKernelSockets(t *testing.T) {
	udp, err := network.System().ListenPacket("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	if _, ok := udp.(*net.UDPConn); !ok {
		t.Errorf("ListenPacket returned a %T, want a *net.UDPConn", udp)
	}
}

func TestSystemDialChecksAddress(t *testing.T) {
	l, err := network.System().Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, verdict := range []error{nil, errors.New("forbidden")} {
		var checked netip.Addr
		conn, err := network.System().Dial(t.Context(), l.Addr().String(), network.DialOptions{Allow: func(a netip.Addr) error {
			checked = a
			return verdict
		}})
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, verdict) || checked.String() != "127.0.0.1" {
			t.Errorf("Dial checked %v and returned %v, want 127.0.0.1 and %v", checked, err, verdict)
		}
	}
}

// dualStack resolves every name to an IPv6 address and a mapped IPv4 address.
type dualStack struct{ network.Network }

func (dualStack) LookupIP(context.Context, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("::ffff:192.0.2.1")}, nil
}

func TestResolveUDP(t *testing.T) {
	for address, want := range map[string]string{
		"node.test:7946": "192.0.2.1:7946", "[::ffff:192.0.2.7]:1": "192.0.2.7:1", "[2001:db8::7]:1": "[2001:db8::7]:1", ":80": "0.0.0.0:80",
		"node.test": "invalid AddrPort", "node.test:65536": "invalid AddrPort",
	} {
		if got, err := network.ResolveUDP(t.Context(), dualStack{}, address); got.String() != want || got.IsValid() != (err == nil) {
			t.Errorf("ResolveUDP(%q) = %v, %v; want %s", address, got, err, want)
		}
	}
}
