package proxyprotocol

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
)

const (
	textHeader = "PROXY TCP4 192.0.2.7 192.0.2.1 4711 443\r\n"
	signature  = "\r\n\r\n\x00\r\nQUIT\n"
	addresses  = "\xc0\x00\x02\x07\xc0\x00\x02\x01\x12\x67\x01\xbb"
)

func TestReadClient(t *testing.T) {
	for header, want := range map[string]string{
		textHeader: "192.0.2.7:4711",
		"PROXY TCP6 2001:db8::7 2001:db8::1 4711 443\r\n": "[2001:db8::7]:4711",
		"PROXY UNKNOWN\r\n":                        "<nil>",
		signature + "\x20\x00\x00\x00":             "<nil>",
		signature + "\x21\x11\x00\x0c" + addresses: "192.0.2.7:4711",
		signature + "\x21\x11\x01\x0f" + addresses + "\x04\x01\x00" + strings.Repeat("\x00", 256): "192.0.2.7:4711", // with padding
	} {
		r := strings.NewReader(header + "rest")
		if got, err := readClient(iotest.OneByteReader(r)); err != nil || got.String() != want || r.Len() != len("rest") {
			t.Errorf("readClient(%q) = %v, %v and leaves %d bytes; want %s and 4", header, got, err, r.Len(), want)
		}
	}
	for _, header := range []string{"GET / HTTP/1.1\r\n", "\x16\x03\x01\x02\x00\x01", "PROXY TCP4 a b c d\r\n", "PROXY " + strings.Repeat("1", 200)} {
		if _, err := readClient(strings.NewReader(header)); !errors.Is(err, errNoHeader) {
			t.Errorf("readClient(%q) returns %v", header, err)
		}
	}
}

func FuzzReadClient(f *testing.F) {
	f.Add([]byte(textHeader))
	f.Add([]byte(signature + "\x21\x11\x00\x0c" + addresses))
	f.Fuzz(func(t *testing.T, b []byte) {
		if client, err := readClient(bytes.NewReader(b)); client != nil && (err != nil || !client.AddrPort().IsValid()) {
			t.Errorf("readClient = %v, %v", client, err)
		}
	})
}

// listen returns a listener on loopback, and a function that connects to it and sends text.
func listen(t *testing.T, trusted string) (net.Listener, func(text string) net.Conn) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := Listen(tcp, []netip.Prefix{netip.MustParsePrefix(trusted)}, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { l.Close() })
	return l, func(text string) net.Conn {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if _, err := io.WriteString(c, text); err != nil {
			t.Fatal(err)
		}
		return c
	}
}

func wantConn(t *testing.T, l net.Listener, remote, text string) {
	t.Helper()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	got := make([]byte, len(text))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != text || c.RemoteAddr().String() != remote {
		t.Errorf("read %q from %v, error %v; want %q from %s", got, c.RemoteAddr(), err, text, remote)
	}
}

func TestTrustedAddress(t *testing.T) {
	l, dial := listen(t, "127.0.0.0/8")
	dial("") // must not delay the others
	if n, err := dial("GET / HTTP/1.1\r\n").Read(make([]byte, 1)); err == nil {
		t.Errorf("a connection without a header has received %d bytes", n)
	}
	dial(textHeader + "hello")
	wantConn(t, l, "192.0.2.7:4711", "hello")
	l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close returns %v", err)
	}
}

func TestOtherAddressKeepsItsOwn(t *testing.T) {
	l, dial := listen(t, "10.0.0.0/8")
	wantConn(t, l, dial(textHeader).LocalAddr().String(), textHeader)
}
