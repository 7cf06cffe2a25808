package webserver

import (
	"context"
	"net"
	"syscall"
	"time"

	"rotunda/control/api"
)

// ackTimeout is how long the client of an event feed may leave data unacknowledged. A feed sends something every 15 seconds.
// The client counts as present meanwhile, so with the kernel's default a room would wait a quarter of an hour for its host.
const ackTimeout = 15 * time.Second

// withConnection is an http.Server's ConnContext. It applies ackTimeout only once the connection carries an event feed,
// because the kernel cannot distinguish a paused player from a lost one.
func withConnection(ctx context.Context, c net.Conn) context.Context {
	return api.WithFeedHook(ctx, func() { applyAckTimeout(c) })
}

func applyAckTimeout(c net.Conn) {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok { // TLS
		c = t.NetConn()
	}
	switch c := c.(type) {
	case syscall.Conn:
		_ = setAckTimeout(c, ackTimeout) // fails for multipath TCP, which keeps the kernel's default
	case interface{ SetAckTimeout(time.Duration) }: // a connection that is not the kernel's
		c.SetAckTimeout(ackTimeout)
	}
}
