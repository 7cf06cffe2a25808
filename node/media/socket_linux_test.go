package media

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"
)

// Speakers' packets of small rooms wait in the socket, where no shard sees them. Handshakes slow down for them too.
func TestAFullSocketMakesTheServerLate(t *testing.T) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	socket, err := newSocket(conn)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{socket: socket}
	if late := s.late(); late != 0 {
		t.Errorf("late by %v with an empty socket", late)
	}
	const sent, length = 3 * receiveLen, 100
	for range sent {
		if err := socket.write(make([]byte, length), netip.MustParseAddrPort(conn.LocalAddr().String())); err != nil {
			t.Fatal(err)
		}
	}
	for began := time.Now(); s.late() < sent*length*byteTakes; runtime.Gosched() { // the kernel may deliver them later
		if time.Since(began) > time.Minute {
			t.Fatalf("late by %v while %d datagrams wait", s.late(), sent)
		}
	}
	for r, read := socket.receiver(), 0; read < sent; {
		if _, err := r.receive(func([]byte, netip.AddrPort) { read++ }); err != nil {
			t.Fatal(err)
		}
	}
	if late := s.late(); late != 0 {
		t.Errorf("late by %v after everything was read", late)
	}
}
