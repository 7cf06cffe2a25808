package gossip

import (
	"net"
	"net/netip"
	"testing"
	"time"
)

// Linux treats all of 127.0.0.0/8 as local, and sends from 127.0.0.1 by default.
func TestSourceAddress(t *testing.T) {
	listen := func(network string, ip net.IP) *net.UDPConn {
		conn, err := net.ListenUDP(network, &net.UDPAddr{IP: ip})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		return conn
	}
	for _, network := range []string{"udp", "udp4"} {
		node, peer := withSource(listen(network, nil), netip.MustParseAddr("127.0.0.2")), listen("udp4", net.IPv4(127, 0, 0, 1))
		b := make([]byte, 10)
		wantSource := func(want string) {
			t.Helper()
			if _, err := node.WriteTo([]byte("ack"), peer.LocalAddr()); err != nil {
				t.Fatal(err)
			}
			if _, from, err := peer.ReadFromUDP(b); err != nil || from.IP.String() != want {
				t.Errorf("%s: a packet from %v, %v, want one from %s", network, from, err, want)
			}
		}
		wantSource("127.0.0.2")
		if _, err := peer.WriteTo([]byte("ping"), &net.UDPAddr{IP: net.IPv4(127, 0, 0, 3), Port: node.LocalAddr().(*net.UDPAddr).Port}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := node.ReadFrom(b); err != nil {
			t.Fatal(err)
		}
		wantSource("127.0.0.3")
		node.(*sourcedConn).contacted[peer.LocalAddr().(*net.UDPAddr).AddrPort()] = netip.MustParseAddr("192.0.2.1") // an address that has moved to another host
		wantSource("127.0.0.1")
	}
}
