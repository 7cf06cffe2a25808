package turn

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	pion "github.com/pion/turn/v5"
)

var (
	mediaAt       = netip.MustParseAddrPort("192.0.2.1:8081")
	secondMediaAt = netip.MustParseAddrPort("192.0.2.2:8081")
)

// fakeMedia passes relayed connections to the test.
type fakeMedia struct {
	addresses []netip.AddrPort
	conns     chan net.Conn
}

func (m *fakeMedia) Addresses() []netip.AddrPort                     { return m.addresses }
func (m *fakeMedia) ServeRelayed(conn net.Conn, _, _ netip.AddrPort) { m.conns <- conn }

func newServer(t *testing.T, addresses ...netip.AddrPort) (*Server, *fakeMedia) {
	media := &fakeMedia{addresses, make(chan net.Conn, 1)}
	s := New(media)
	t.Cleanup(s.Close)
	return s, media
}

type remoteConn struct {
	net.Conn
	from netip.AddrPort
}

func (c remoteConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.from) }

// connect returns the client's end of a new connection.
func connect(s *Server, from string) net.Conn {
	near, far := net.Pipe()
	s.Serve(remoteConn{far, netip.AddrPortFrom(netip.MustParseAddr(from), 50000)})
	return remoteConn{near, netip.MustParseAddrPort("192.0.2.1:443")}
}

// allocate makes an allocation with credentials derived from secret.
func allocate(t *testing.T, s *Server, secret string, life time.Duration) (*pion.Client, net.PacketConn, error) {
	t.Helper()
	name, password, err := pion.GenerateLongTermTURNRESTCredentials(secret, "ada", life)
	if err != nil {
		t.Fatal(err)
	}
	conn := connect(s, "198.51.100.7")
	c, err := pion.NewClient(&pion.ClientConfig{
		TURNServerAddr: conn.RemoteAddr().String(), Conn: pion.NewSTUNConn(conn), Username: name, Password: password, LoggerFactory: s.logs,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Listen(); err != nil {
		t.Fatal(err)
	}
	relay, err := c.Allocate()
	t.Cleanup(func() {
		if relay != nil {
			_ = relay.Close()
		}
		c.Close()
		_ = conn.Close()
	})
	return c, relay, err
}

func send(t *testing.T, relay net.PacketConn, text string, to netip.AddrPort) {
	t.Helper()
	if _, err := relay.WriteTo([]byte(text), net.UDPAddrFromAddrPort(to)); err != nil {
		t.Fatal(err)
	}
}

func wantFrame(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	got := make([]byte, 2+len(want))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != "\x00"+string(rune(len(want)))+want {
		t.Fatalf("the media server got %q, %v, want a frame of %q", got, err, want)
	}
}

func (s *Server) counts() (open, pending int) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open), len(s.pending) + len(s.perNetwork)
}

func TestRelaysToTheMediaServerOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, media := newServer(t, mediaAt, secondMediaAt)
		c, relay, err := allocate(t, s, s.secret, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.CreatePermission(&net.UDPAddr{IP: net.IPv4(192, 0, 2, 99), Port: 8081}); err == nil {
			t.Error("got a permission for another host")
		}
		send(t, relay, "to another port", netip.AddrPortFrom(mediaAt.Addr(), 7946))
		send(t, relay, "first", mediaAt)
		conn := <-media.conns
		wantFrame(t, conn, "first")

		time.Sleep(time.Hour) // the client refreshes its allocation, with credentials that have expired meanwhile
		send(t, relay, "to another address", secondMediaAt)
		send(t, relay, "second", mediaAt)
		wantFrame(t, conn, "second")
		if _, err := io.WriteString(conn, "\x00\x05reply"); err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 100)
		if n, from, err := relay.ReadFrom(b); err != nil || string(b[:n]) != "reply" || from.String() != mediaAt.String() {
			t.Errorf("the client got %q from %v, %v, want the media server's reply", b[:n], from, err)
		}

		conn.Close()
		if open, pending := s.counts(); open != 0 || pending != 0 {
			t.Errorf("%d connections and %d pending entries remain after the media session", open, pending)
		}
	})
}

func TestALostClientEndsItsMediaConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, media := newServer(t, mediaAt)
		_, relay, err := allocate(t, s, s.secret, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		send(t, relay, "first", mediaAt)
		conn := <-media.conns
		wantFrame(t, conn, "first")
		s.Close()
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the media server reads %v, want EOF", err)
		}
	})
}

func TestBadCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, mediaAt)
		if _, _, err := allocate(t, s, "guessed", time.Minute); err == nil {
			t.Error("allocated with a wrong password")
		}
		if _, _, err := allocate(t, s, s.secret, -time.Minute); err == nil {
			t.Error("allocated with expired credentials")
		}
	})
}

func TestAnUnusedAllocationIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, mediaAt)
		if _, _, err := allocate(t, s, s.secret, time.Minute); err != nil {
			t.Fatal(err)
		}
		time.Sleep(unusedMax)
		if open, _ := s.counts(); open != 0 {
			t.Errorf("the connection is still open after %v", unusedMax)
		}
	})
}

func TestPendingConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, mediaAt)
		for range pendingPerNetworkMax + 1 {
			connect(s, "2001:db8::1")
		}
		connect(s, "2001:db8::2")
		if open, _ := s.counts(); open != pendingPerNetworkMax {
			t.Errorf("%d connections from one network, want %d", open, pendingPerNetworkMax)
		}
		for i := range pendingMax {
			connect(s, netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}).String())
		}
		if open, _ := s.counts(); open != pendingMax {
			t.Errorf("%d connections, want %d", open, pendingMax)
		}
		time.Sleep(unusedMax)
		if open, pending := s.counts(); open != 0 || pending != 0 {
			t.Errorf("%d connections and %d pending entries remain", open, pending)
		}
	})
}

const bindingRequest = "\x00\x01\x00\x00\x21\x12\xa4\x42transaction!"

func TestRequestsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, mediaAt)
		conn := connect(s, "198.51.100.7")
		answered := 0
		for ; answered < 2*requestBurst; answered++ {
			_, _ = io.WriteString(conn, bindingRequest)
			if _, err := conn.Read(make([]byte, 200)); err != nil {
				break
			}
		}
		if answered != requestBurst {
			t.Errorf("%d requests were answered, want %d", answered, requestBurst)
		}
	})
}

// A client without credentials never reaches the media server, and leaves nothing behind.
func FuzzServe(f *testing.F) {
	f.Add([]byte(bindingRequest))
	f.Add([]byte("\x00\x03\x00\x08\x21\x12\xa4\x42transaction!\x00\x19\x00\x04\x11\x00\x00\x00"))
	f.Add([]byte("\x40\x00\x00\x08channel!"))
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			s, media := newServer(t, mediaAt)
			conn := connect(s, "198.51.100.7")
			go func() { _, _ = conn.Write(input) }()
			_, _ = io.Copy(io.Discard, conn)
			if open, pending := s.counts(); open != 0 || pending != 0 || len(media.conns) != 0 {
				t.Errorf("%d connections, %d pending entries and %d relayed connections remain, want none", open, pending, len(media.conns))
			}
		})
	})
}
