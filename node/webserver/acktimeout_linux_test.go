package webserver

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"rotunda/internal/network"
)

func TestAckTimeoutIsSetOnTheSocket(t *testing.T) {
	type connectionKey struct{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(connectionKey{}).(*tls.Conn)
		applyAckTimeout(conn)
		raw, err := conn.NetConn().(syscall.Conn).SyscallConn()
		if err != nil {
			t.Error(err)
			return
		}
		var got int
		controlErr := raw.Control(func(fd uintptr) { got, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout) })
		if err := errors.Join(err, controlErr); err != nil || int64(got) != ackTimeout.Milliseconds() {
			t.Errorf("TCP_USER_TIMEOUT = %d ms, %v; want %v", got, err, ackTimeout)
		}
	}))
	listener, err := network.System().Listen("127.0.0.1:0") // as a node listens
	if err != nil {
		t.Fatal(err)
	}
	_ = server.Listener.Close()
	server.Listener, server.Config.ConnContext = listener, func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, c)
	}
	server.StartTLS()
	defer server.Close()
	response, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
}
