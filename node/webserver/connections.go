package webserver

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// A browser on HTTP/1.1 opens up to six connections and then needs only one, for its event feed. While more than idleMax TLS connections are
// idle, the oldest are closed after idleMin.
const idleMax, idleMin = 256, 3 * time.Second

// connections tracks the TLS connections of the public port. It is safe for concurrent use.
type connections struct {
	mu    sync.Mutex // guards the rest
	http2 map[net.Conn]struct{}
	idle  list.List // of idleConnection with HTTP/1.1, oldest first
	index map[net.Conn]*list.Element
}

type idleConnection struct {
	conn   net.Conn
	secure *tls.Conn
	since  time.Time
}

func newConnections() *connections {
	return &connections{http2: map[net.Conn]struct{}{}, index: map[net.Conn]*list.Element{}}
}

// countHTTP2 returns the number of open HTTP/2 connections.
func (c *connections) countHTTP2() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.http2)
}

// changed is an http.Server's ConnState.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	switch secure := conn.(type) {
	case *tls.Conn: // package portmux wraps those with HTTP/1.1
		c.mu.Lock()
		defer c.mu.Unlock()
		switch state {
		case http.StateNew:
			c.http2[conn] = struct{}{}
		case http.StateClosed, http.StateHijacked:
			delete(c.http2, conn)
		}
	case interface{ TLSConn() *tls.Conn }:
		for _, surplus := range c.setIdle(idleConnection{conn, secure.TLSConn(), time.Now()}, state == http.StateIdle) {
			_ = surplus.NetConn().Close() // a TLS alert could block
		}
	}
}

// setIdle records whether a connection is idle, and returns those that should be closed.
func (c *connections) setIdle(this idleConnection, idle bool) (surplus []*tls.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.index[this.conn]; e != nil {
		c.idle.Remove(e)
		delete(c.index, this.conn)
	}
	if idle {
		c.index[this.conn] = c.idle.PushBack(this)
	}
	for c.idle.Len() > idleMax && this.since.Sub(c.idle.Front().Value.(idleConnection).since) >= idleMin {
		oldest := c.idle.Remove(c.idle.Front()).(idleConnection)
		delete(c.index, oldest.conn)
		surplus = append(surplus, oldest.secure)
	}
	return surplus
}

// revealProtocol lets a page of any origin see the HTTP version of the node list, which every client fetches. On HTTP/1.1, clients limit their streams.
func revealProtocol(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/edges" {
			w.Header().Set("Timing-Allow-Origin", "*")
		}
		next.ServeHTTP(w, r)
	})
}
