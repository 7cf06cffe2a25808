package api

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// pipe is what a stream is written to.
type pipe interface {
	// write sends b at once, or fails after that time. It returns how much was sent.
	write(b []byte, within time.Duration) (sent int, err error)
}

// answerPipe is the body of an answer.
type answerPipe struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

// write leaves no deadline behind: HTTP/2 would end a silent stream at it.
func (p answerPipe) write(b []byte, within time.Duration) (int, error) {
	if err := p.deadline(time.Now().Add(within)); err != nil {
		return 0, err
	}
	n, err := p.w.Write(b)
	if err == nil {
		err = p.rc.Flush()
	}
	if err != nil {
		return n, err
	}
	return n, p.deadline(time.Time{})
}

func (p answerPipe) deadline(t time.Time) error {
	if err := p.rc.SetWriteDeadline(t); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	return nil
}

// connPipe is a connection that was taken over from the server.
type connPipe struct{ net.Conn }

func (p connPipe) write(b []byte, within time.Duration) (int, error) {
	if err := p.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return 0, err
	}
	return p.Write(b)
}

// takeOver takes the connection of a request from the server, which then keeps neither a goroutine nor buffers for it, and
// begins an answer that ends with the connection. nil: the connection carries other requests too (HTTP/2), or is none.
func takeOver(w http.ResponseWriter, r *http.Request) net.Conn {
	if r.ProtoMajor != 1 {
		return nil
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil
	}
	if wrapped, ok := conn.(interface{ TLSConn() *tls.Conn }); ok { // callers must recognize TLS: it cannot resume a write that timed out
		conn = wrapped.TLSConn()
	}
	h := w.Header()
	h.Set("Connection", "close")
	h.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	_ = conn.SetWriteDeadline(time.Now().Add(writeMax)) // a connection that fails here fails at the next write too
	fmt.Fprint(conn, "HTTP/1.1 200 OK\r\n")
	_ = h.Write(conn)
	fmt.Fprint(conn, "\r\n")
	return conn
}
