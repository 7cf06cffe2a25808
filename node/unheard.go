package node

import (
	"context"
	"net"
	"net/http"
	"syscall"
	"time"
)

// unheardMax is how long whoever follows a room's events may acknowledge nothing of what they are sent, which is something every 15 seconds. They
// count as there meanwhile, and the system's own patience is a quarter of an hour: for so long a room would wait for its host.
const unheardMax = 20 * time.Second

type connectionKey struct{}

// withConnection is an http.Server's ConnContext: followed finds the connection by it.
func withConnection(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok { // TLS
		c = t.NetConn()
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

// followed is h for event feeds: their connections end after unheardMax. Others may take their time: to the system a player that is paused looks
// the same as one that is gone.
func followed(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connectionKey{}).(syscall.Conn); ok {
			_ = endUnheard(c, unheardMax) // multipath TCP cannot: these end when the system gives up
		}
		h.ServeHTTP(w, r)
	})
}
