package portmux

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/internal/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testPort runs a Mux. Its ICE and TURN servers reply with their name followed by their input.
func testPort(t testing.TB, secure bool, changes ...func(*Config)) *Mux {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	echo := func(name string) func(net.Conn) {
		return func(c net.Conn) {
			running.Go(func() {
				defer c.Close()
				_, _ = io.WriteString(c, name+":")
				_, _ = io.Copy(c, c)
			})
		}
	}
	cfg := Config{Listener: l, ICE: echo("ice"), TURN: echo("turn")}
	if secure {
		source := httptest.NewTLSServer(nil)
		source.Close()
		cfg.TLS = &tls.Config{Certificates: source.TLS.Certificates, NextProtos: []string{"acme-tls/1"}}
	}
	for _, change := range changes {
		change(&cfg)
	}
	m := New(cfg)
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s tls=%v", r.Method, r.Proto, r.TLS != nil)
	}), ConnState: func(c net.Conn, _ http.ConnState) {
		if wrapped, ok := c.(interface{ TLSConn() *tls.Conn }); ok {
			c = wrapped.TLSConn()
		}
		if inner, ok := c.(*tls.Conn); ok {
			c = inner.NetConn()
		}
		if _, ok := c.(syscall.Conn); !ok {
			t.Errorf("a %T hides its socket", c)
		}
	}}
	running.Go(m.Run)
	running.Go(func() { _ = s.Serve(m) })
	t.Cleanup(func() {
		_ = errors.Join(s.Close(), m.Close())
		running.Wait()
	})
	return m
}

// exchange sends input on a new connection and returns everything that the server answers.
func exchange(t testing.TB, m *Mux, secure bool, alpn []string, input string) string {
	t.Helper()
	conn := dial(t, m)
	defer conn.Close()
	if secure {
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: alpn})
	}
	_, _ = io.WriteString(conn, input) // the server may refuse it early
	_ = conn.(interface{ CloseWrite() error }).CloseWrite()
	answer, err := io.ReadAll(conn)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the server did not close the connection")
	}
	return string(answer)
}

func dial(t testing.TB, m *Mux) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", m.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	return conn
}

func TestRouting(t *testing.T) {
	const get, allocate = "GET / HTTP/1.0\r\n\r\n", "\x00\x03\x00\x00\x21\x12\xa4\x42"
	for _, c := range []struct {
		name                 string
		serverTLS, clientTLS bool
		alpn                 []string
		input, want          string
	}{
		{"plain HTTP", false, false, nil, get, "GET HTTP/1.0 tls=false"},
		{"ICE-TCP beside plain HTTP", false, false, nil, "\x00\x02hi", "ice:\x00\x02hi"},
		{"ICE-TCP beside TLS", true, false, nil, "\x05\xdc", "ice:\x05\xdc"},
		{"HTTPS", true, true, []string{"http/1.1"}, get, "GET HTTP/1.0 tls=true"},
		{"HTTPS without ALPN", true, true, nil, get, "GET HTTP/1.0 tls=true"},
		{"plain HTTP to a TLS port", true, false, nil, get, "HTTP request to an HTTPS server.\n"},
		{"TURN", true, true, nil, allocate, "turn:" + allocate},
		{"TURN from Firefox behind a proxy", true, true, []string{"http/1.1"}, allocate, "turn:" + allocate},
		{"TURN with ALPN", true, true, []string{"stun.turn"}, allocate, "turn:" + allocate},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := exchange(t, testPort(t, c.serverTLS), c.clientTLS, c.alpn, c.input); !strings.HasSuffix(got, c.want) {
				t.Errorf("got %q, want it to end with %q", got, c.want)
			}
		})
	}
}

func TestHTTP2(t *testing.T) {
	m := testPort(t, true)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	res, err := (&http.Client{Transport: transport}).Get("https://" + m.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, _ := io.ReadAll(res.Body); string(body) != "GET HTTP/2.0 tls=true" {
		t.Errorf("got %q, want an HTTP/2 request over TLS", body)
	}
}

func TestACMEChallenge(t *testing.T) {
	conn := tls.Client(dial(t, testPort(t, true)), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"acme-tls/1"}})
	defer conn.Close()
	if err := conn.Handshake(); err != nil || conn.ConnectionState().NegotiatedProtocol != "acme-tls/1" {
		t.Errorf("negotiated %q, error %v, want acme-tls/1", conn.ConnectionState().NegotiatedProtocol, err)
	}
}

// Clients that stall before, in or after the handshake are closed, and do not delay other clients.
func TestStalledClientsAreClosed(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	source.Close()
	synctest.Test(t, func(t *testing.T) {
		virtual := memnet.New(memnet.Config{})
		defer virtual.Close()
		host := virtual.AddHost("node", netip.MustParseAddr("192.0.2.1"))
		l, err := host.Listen("192.0.2.1:443")
		if err != nil {
			t.Fatal(err)
		}
		m := New(Config{Listener: l, TLS: source.TLS, ICE: func(c net.Conn) {
			_, _ = io.CopyN(c, c, 1)
			_ = c.Close()
		}})
		go m.Run()
		go func() { _ = http.Serve(m, http.NotFoundHandler()) }()
		defer m.Close()
		dial := func() net.Conn {
			conn, err := host.Dial(t.Context(), m.Addr().String(), network.DialOptions{})
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			return conn
		}
		silent, partial := dial(), dial()
		_, _ = partial.Write([]byte{22, 3, 1})
		idle := tls.Client(dial(), &tls.Config{InsecureSkipVerify: true})
		if err := idle.Handshake(); err != nil {
			t.Fatal(err)
		}
		other := dial()
		defer other.Close()
		_, _ = other.Write([]byte{0})
		if got, err := io.ReadAll(other); string(got) != "\x00" {
			t.Errorf("another client got %q and error %v, want the ICE echo", got, err)
		}
		for name, conn := range map[string]net.Conn{"silent": silent, "partial": partial, "idle": idle} {
			if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the %s connection stays open", name)
			}
			conn.Close()
		}
	})
}

func TestTheOldestPendingConnectionIsEvicted(t *testing.T) {
	m := testPort(t, false)
	oldest, newer := dial(t, m).(*net.TCPConn), dial(t, m).(*net.TCPConn)
	defer newer.Close()
	var full Mux
	full.pending.PushBack(oldest)
	full.pending.PushBack(newer)
	full.evict(1)
	if _, err := oldest.Write([]byte("G")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("write to the oldest connection: %v, want it closed", err)
	}
	if _, err := newer.Write([]byte("G")); err != nil {
		t.Errorf("write to the newer connection: %v", err)
	}
}

// Whatever a client sends, the connection ends, and the ICE and TURN servers get the input unchanged.
func FuzzRouting(f *testing.F) {
	f.Add("\x00\x01", true)
	f.Add("\x16\x03\x01\x00\x01\x00", false)
	f.Add("", false)
	m := testPort(f, true)
	f.Fuzz(func(t *testing.T, input string, secure bool) {
		got := exchange(t, m, secure, nil, input)
		if name, echo, _ := strings.Cut(got, ":"); (name == "ice" || name == "turn") && (echo != input || secure != (name == "turn")) {
			t.Errorf("sent %q (TLS: %v), got %q", input, secure, got)
		}
	})
}

func TestCrowdedPortPrefersHTTP1(t *testing.T) {
	for _, c := range []struct {
		open    int
		offered []string
		want    string
	}{
		{http2Max - 1, []string{"h2", "http/1.1"}, "h2"}, {http2Max, []string{"h2", "http/1.1"}, "http/1.1"}, {http2Max, []string{"h2"}, "h2"},
	} {
		m := testPort(t, true, func(cfg *Config) { cfg.HTTP2 = func() int { return c.open } })
		conn := tls.Client(dial(t, m), &tls.Config{InsecureSkipVerify: true, NextProtos: c.offered})
		if err := conn.Handshake(); err != nil || conn.ConnectionState().NegotiatedProtocol != c.want {
			t.Errorf("%+v: negotiated %q, %v", c, conn.ConnectionState().NegotiatedProtocol, err)
		}
		conn.Close()
	}
}

// In a crowd, a client may wait for its handshake for longer than it is allowed to stall.
func TestTheWaitForAHandshakeIsNotAStall(t *testing.T) {
	t.Parallel()
	source := httptest.NewTLSServer(nil)
	defer source.Close()
	m := New(Config{TLS: source.TLS})
	m.handshakes = wait.NewTurnstile(func() bool { time.Sleep(2 * classifyMax); return false })
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer server.Close()
		go func() {
			defer client.Close()
			_, _ = tls.Client(client, &tls.Config{InsecureSkipVerify: true}).Write([]byte("G"))
		}()
		_ = server.SetDeadline(time.Now().Add(classifyMax))
		conn, _, err := m.classify(server)
		if _, complete := conn.(*tlsConn); err != nil || !complete {
			t.Errorf("got %T and error %v, want a completed handshake", conn, err)
		}
	})
}
