package webserver

import (
	"context"
	"net"
	"net/http"
	"syscall"
	"time"
)

// ackTimeout is how long the client of an event feed may leave data unacknowledged. A feed sends something every 15 seconds.
// The client counts as present meanwhile, so with the kernel's default a room would wait a quarter of an hour for its host.
const ackTimeout = 15 * time.Second

type connectionKey struct{}

// withConnection is an http.Server's ConnContext. It stores the connection for withAckTimeout.
func withConnection(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok { // TLS
		c = t.NetConn()
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

// withAckTimeout applies ackTimeout to a request's connection. It is only for event feeds, because the kernel cannot
// distinguish a paused player from a lost one.
func withAckTimeout(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch c := r.Context().Value(connectionKey{}).(type) {
		case syscall.Conn:
			_ = setAckTimeout(c, ackTimeout) // fails for multipath TCP, which keeps the kernel's default
		case interface{ SetAckTimeout(time.Duration) }: // a connection that is not the kernel's
			c.SetAckTimeout(ackTimeout)
		}
		next.ServeHTTP(w, r)
	})
}
