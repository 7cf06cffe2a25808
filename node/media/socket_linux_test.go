package media

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"
)

// In small rooms, speakers' packets queue in the socket rather than in a shard. That delay must throttle handshakes
// too.
func TestSocketBacklogCountsAsDelay(t *testing.T) {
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
		t.Errorf("delay = %v with an empty socket, want 0", late)
	}
	const sent, length = 3 * receiveLen, 100
	for range sent {
		if err := socket.write(make([]byte, length), origin{at: netip.MustParseAddrPort(conn.LocalAddr().String())}); err != nil {
			t.Fatal(err)
		}
	}
	for began := time.Now(); s.late() < sent*length*readTimePerByte; runtime.Gosched() { // the kernel may deliver them later
		if time.Since(began) > time.Minute {
			t.Fatalf("delay = %v, which is too low for %d queued datagrams", s.late(), sent)
		}
	}
	for r, read := socket.receiver(), 0; read < sent; {
		if _, err := r.receive(func([]byte, origin) { read++ }); err != nil {
			t.Fatal(err)
		}
	}
	if late := s.late(); late != 0 {
		t.Errorf("delay = %v after all datagrams were read, want 0", late)
	}
}

// Linux treats all of 127.0.0.0/8 as local, and sends from 127.0.0.1 by default.
func TestRepliesLeaveFromTheContactedAddress(t *testing.T) {
	for _, network := range []string{"udp", "udp4"} {
		conn, err := net.ListenUDP(network, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		socket, err := newSocket(conn)
		if err != nil {
			t.Fatal(err)
		}
		// Like a NAT, a connected socket only accepts packets from the address that it contacted.
		client, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: conn.LocalAddr().(*net.UDPAddr).Port})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if _, err := client.Write([]byte("check")); err != nil {
			t.Fatal(err)
		}
		var from origin
		if _, err := socket.receiver().receive(func(_ []byte, o origin) { from = o }); err != nil {
			t.Fatal(err)
		}
		to := socket.peer(from)
		if !to.is(from) || to.is(origin{at: from.at, local: netip.MustParseAddr("127.0.0.3")}) {
			t.Errorf("%s: a peer must match its own local address and no other", network)
		}
		if first := socket.peer(origin{at: from.at, local: netip.MustParseAddr("127.0.0.1")}); first.needsSource {
			t.Errorf("%s: packets from the default address carry a control message", network)
		}
		if err := socket.write([]byte("reply"), from); err != nil {
			t.Fatal(err)
		}
		b := &batch{n: 1}
		b.lengths[0], b.peers[0] = copy(b.slots[0][:], "audio"), to
		socket.sender().send(b)
		_ = client.SetReadDeadline(time.Now().Add(time.Minute))
		for _, want := range []string{"reply", "audio"} {
			got := make([]byte, 10)
			if n, err := client.Read(got); err != nil || string(got[:n]) != want {
				t.Fatalf("%s: got %q, %v, want %q", network, got[:n], err, want)
			}
		}
	}
}
