package webserver

import (
	"crypto/tls"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// http1Conn is a TLS connection as package portmux wraps it.
type http1Conn struct {
	net.Conn
	closed bool
}

func (c *http1Conn) TLSConn() *tls.Conn { return tls.Server(c, nil) }

func (c *http1Conn) Close() error {
	c.closed = true
	return nil
}

func TestSurplusIdleConnectionsAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newConnections()
		var all []*http1Conn
		add := func() {
			all = append(all, new(http1Conn))
			c.changed(all[len(all)-1], http.StateIdle)
		}
		for range idleMax + 2 {
			add()
		}
		c.changed(all[0], http.StateActive)
		if all[1].closed {
			t.Fatal("a connection was closed as soon as it became idle")
		}
		time.Sleep(idleMin)
		add()
		for i, conn := range all {
			if want := i == 1 || i == 2; conn.closed != want {
				t.Errorf("connection %d: closed = %v", i, conn.closed)
			}
		}
	})
}

func TestHTTP2ConnectionsAreCounted(t *testing.T) {
	c, conn := newConnections(), tls.Server(nil, nil)
	for _, state := range []http.ConnState{http.StateNew, http.StateActive, http.StateIdle} {
		if c.changed(conn, state); c.countHTTP2() != 1 {
			t.Errorf("%d connections after %v", c.countHTTP2(), state)
		}
	}
	if c.changed(conn, http.StateClosed); c.countHTTP2() != 0 {
		t.Error("a closed connection still counts")
	}
}
