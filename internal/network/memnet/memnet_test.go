package memnet_test

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
)

const delay = 40 * time.Millisecond

// inBubble runs a test with two hosts, a and b, that are delay apart. Packets that say "drop" are lost.
func inBubble(t *testing.T, test func(t *testing.T, a, b *memnet.Host)) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New(memnet.Config{
			Delay: func(_, _ netip.Addr) time.Duration { return delay },
			Drop:  func(_, _ netip.AddrPort, data []byte) bool { return string(data) == "drop" },
		})
		defer n.Close()
		test(t, n.AddHost("a", netip.MustParseAddr("192.0.2.1")), n.AddHost("b", netip.MustParseAddr("192.0.2.2")))
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func connect(t *testing.T, from, to *memnet.Host) (client, server net.Conn) {
	l := must(to.Listen(":80"))
	defer l.Close()
	client = must(from.Dial(t.Context(), to.IP().String()+":80", network.DialOptions{}))
	return client, must(l.Accept())
}

func TestUDP(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		sender, receiver := must(a.ListenPacket(":0")), must(b.ListenPacket("b:53"))
		send := func(text string) { must(sender.WriteTo([]byte(text), receiver.LocalAddr())) }
		start := time.Now()
		send("drop")
		send("first")
		a.Kill()
		send("lost")
		a.Revive()
		send("second")
		buf := make([]byte, 100)
		for _, want := range []string{"first", "second"} {
			n, from, err := receiver.ReadFrom(buf)
			if err != nil || string(buf[:n]) != want || from.String() != "192.0.2.1:49152" || time.Since(start) != delay {
				t.Errorf("read %q from %v after %v (%v), want %q from a after %v", buf[:n], from, time.Since(start), err, want, delay)
			}
		}
		receiver.SetReadDeadline(time.Now().Add(time.Second))
		if _, _, err := receiver.ReadFrom(buf); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read from an empty socket: %v, want a timeout", err)
		}
		receiver.Close()
		if _, _, err := receiver.ReadFrom(buf); !errors.Is(err, net.ErrClosed) {
			t.Errorf("read from a closed socket: %v", err)
		}
	})
}

func TestHTTPTakesTwoRoundTrips(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		go http.Serve(must(b.Listen(":80")), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) }))
		client, start := &http.Client{Transport: &http.Transport{DialContext: network.DialContext(a, network.DialOptions{})}}, time.Now()
		res := must(client.Get("http://b/"))
		defer res.Body.Close()
		if body := must(io.ReadAll(res.Body)); string(body) != "192.0.2.1:49152" || time.Since(start) != 4*delay {
			t.Errorf("got %q after %v, want a's address after %v", body, time.Since(start), 4*delay)
		}
	})
}

func TestListenAndDialErrors(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		must(b.Listen("127.0.0.1:81"))
		must(b.Listen(":80"))
		for address, want := range map[string]error{":80": syscall.EADDRINUSE, "a:82": syscall.EADDRNOTAVAIL} {
			if _, err := b.Listen(address); !errors.Is(err, want) {
				t.Errorf("Listen(%q): %v, want %v", address, err, want)
			}
		}
		for _, address := range []string{"b:81", "b:82", "localhost:80"} {
			if _, err := a.Dial(t.Context(), address, network.DialOptions{}); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("Dial(%q): %v, want a refusal", address, err)
			}
		}
		if _, err := a.Dial(t.Context(), "c:80", network.DialOptions{}); !errors.As(err, new(*net.DNSError)) {
			t.Errorf("Dial of an unknown name: %v", err)
		}
		forbidden := errors.New("forbidden")
		if _, err := a.Dial(t.Context(), "b:80", network.DialOptions{Allow: func(netip.Addr) error { return forbidden }}); !errors.Is(err, forbidden) {
			t.Errorf("Dial of a forbidden address: %v", err)
		}
		b.Kill()
		start := time.Now()
		if _, err := a.Dial(t.Context(), "b:80", network.DialOptions{Timeout: 5 * time.Second}); !os.IsTimeout(err) || time.Since(start) != 5*time.Second {
			t.Errorf("Dial of a dead host: %v after %v, want a timeout after 5s", err, time.Since(start))
		}
	})
}

func TestTCPStallsWhileHostIsDead(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		client, server := connect(t, a, b)
		start := time.Now()
		a.Kill()
		must(client.Write([]byte("held")))
		client.Close()
		time.AfterFunc(time.Minute, a.Revive)
		if got := must(io.ReadAll(server)); string(got) != "held" || time.Since(start) != time.Minute+delay {
			t.Errorf("read %q after %v, want the data after %v", got, time.Since(start), time.Minute+delay)
		}
		if _, err := server.Write([]byte("late")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("write to a closed peer: %v", err)
		}
	})
}

func TestTCPWriterWaitsForReader(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		client, server := connect(t, a, b)
		data := bytes.Repeat([]byte("0123456789"), 300_000)
		client.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := client.Write(data)
		if n == len(data) || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("wrote %d bytes without a reader (%v), want a timeout", n, err)
		}
		client.SetWriteDeadline(time.Time{})
		go func() {
			client.Write(data[n:])
			client.Close()
		}()
		if got := must(io.ReadAll(server)); !bytes.Equal(got, data) {
			t.Errorf("read %d bytes that differ from the %d written", len(got), len(data))
		}
	})
}

func TestCrashClosesAndRefusesConnections(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		client, _ := connect(t, a, b)
		must(b.Listen(":80"))
		b.Crash()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("Read returned %v, want EOF", err)
		}
		if _, err := a.Dial(t.Context(), "b:80", network.DialOptions{}); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("Dial returned %v, want a refusal", err)
		}
	})
}

func TestAckTimeoutStartsWithUndeliverableData(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		_, server := connect(t, a, b)
		server.(interface{ SetAckTimeout(time.Duration) }).SetAckTimeout(time.Second)
		a.Kill()
		killed := time.Now()
		time.AfterFunc(5*time.Second, func() { must(server.Write([]byte("x"))) })
		if _, err := server.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) || time.Since(killed) != 6*time.Second {
			t.Errorf("Read returned %v after %v, want a timeout after 6 s", err, time.Since(killed))
		}
	})
}

func TestTraffic(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		sender, receiver := must(a.ListenPacket(":52")), must(b.ListenPacket("b:53"))
		must(sender.WriteTo(make([]byte, 100), receiver.LocalAddr()))
		must(sender.WriteTo([]byte("drop"), receiver.LocalAddr()))
		client, server := connect(t, a, b)
		must(client.Write(make([]byte, 2000)))
		must(server.Write(make([]byte, 10)))
		want := map[memnet.Port]memnet.Bytes{{Number: 53}: {Received: 128}, {TCP: true, Number: 80}: {Sent: 50, Received: 2080}}
		if got := b.Traffic(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
