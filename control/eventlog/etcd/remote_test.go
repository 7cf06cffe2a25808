package etcd

import (
	"log/slog"
	"net"
	"testing"
	"time"
)

// A client redials at a constant rate, so it reconnects quickly after a long outage. gRPC's default backoff would
// spread eight attempts over 34 s or more.
func TestClientRedialsAtConstantRate(t *testing.T) {
	t.Parallel()
	server, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	client, _, err := Config{Logger: slog.New(slog.DiscardHandler)}.connect([]string{server.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.ActiveConnection().Connect()
	if err := server.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	for tries := range 8 {
		conn, err := server.Accept()
		if err != nil {
			t.Fatalf("after %d tries: %v", tries, err)
		}
		conn.Close()
	}
}
