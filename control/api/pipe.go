package api

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// pipe is the destination of an event stream.
type pipe interface {
	// write sends b without buffering and fails if that takes longer than within. It returns the number of bytes sent.
	write(b []byte, within time.Duration) (sent int, err error)
}

// answerPipe writes to the body of an HTTP response.
type answerPipe struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

// write clears the deadline afterwards, because HTTP/2 would reset an idle stream when it expires.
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

// connPipe writes to a hijacked connection.
type connPipe struct{ net.Conn }

func (p connPipe) write(b []byte, within time.Duration) (int, error) {
	if err := p.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return 0, err
	}
	return p.Write(b)
}

// takeOver hijacks the request's connection, so that the server keeps no goroutine or buffers for it. It writes the header of a response that
// ends when the connection closes. It returns nil if the connection is multiplexed (HTTP/2) or cannot be hijacked.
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
