package link

import (
	"bytes"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/net/ipv4"

	"rotunda/cascade/parity"
	"rotunda/metrics"
)

// openSocket returns the layer on a socket of the operating system.
func openSocket(t *testing.T) *udpSocket {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	_, udp := newSocket(conn, metrics.Discard())
	return udp.(*udpSocket)
}

// wantProtected sends three packets with write, of which the network loses the first. It checks that QUIC reads all of them.
func wantProtected(t *testing.T, write func(from *udpSocket, packets [][]byte, to *net.UDPAddr)) {
	from, to := openSocket(t), openSocket(t)
	sending, receiving := &protection{}, &protection{}
	from.layer.protect(sending, netip.AddrPort{}, addrPort(to.LocalAddr()))
	defer to.layer.accept(receiving)()
	packets := [][]byte{bytes.Repeat([]byte{0x41}, 1200), bytes.Repeat([]byte{0x42}, 1200), bytes.Repeat([]byte{0x43}, 300)}
	write(from, packets, to.LocalAddr().(*net.UDPAddr))
	var r route
	g := sending.next(time.Now().Add(parity.Span), 0, &r)
	if err := from.layer.send(new(parity.Coder).Parity(g, 1)[0], r); err != nil {
		t.Fatal(err)
	}
	if _, _, err := to.UDPConn.ReadFrom(make([]byte, 1500)); err != nil { // the loss
		t.Fatal(err)
	}
	for _, want := range [][]byte{packets[1], packets[2], nil, packets[0]} { // the parity packet is empty
		m := []ipv4.Message{{Buffers: [][]byte{make([]byte, 1500)}, OOB: make([]byte, 128)}}
		if _, err := to.ReadBatch(m, 0); err != nil || !bytes.Equal(m[0].Buffers[0][:m[0].N], want) || addrPort(m[0].Addr) != addrPort(from.LocalAddr()) {
			t.Fatalf("read %d bytes from %v (%v), want %d", m[0].N, m[0].Addr, err, len(want))
		}
	}
}

func TestSocketRebuildsPackets(t *testing.T) {
	wantProtected(t, func(from *udpSocket, packets [][]byte, to *net.UDPAddr) {
		for _, p := range packets {
			if _, _, err := from.WriteMsgUDP(p, nil, to); err != nil {
				t.Fatal(err)
			}
		}
	})
}
