package feed

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"time"
)

// pipe is the transport that an event stream is written to: an HTTP response or a hijacked connection.
type pipe interface {
	// write sends b without buffering and returns the number of bytes sent. It fails after the timeout within.
	write(b []byte, within time.Duration) (sent int, err error)
}

// responsePipe writes to the body of an HTTP response.
type responsePipe struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

func newResponsePipe(w http.ResponseWriter) pipe {
	return responsePipe{w, http.NewResponseController(w)}
}

// write implements pipe. It clears the write deadline afterwards, because HTTP/2 resets an idle stream whose deadline
// expires.
func (p responsePipe) write(b []byte, within time.Duration) (int, error) {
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

func (p responsePipe) deadline(t time.Time) error {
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

// hijack hijacks the request's connection, so that the server keeps no goroutine or buffers for it. It writes the header of a response that
// ends when the connection closes. It returns nil if the connection is multiplexed (HTTP/2) or cannot be hijacked.
func hijack(w http.ResponseWriter, r *http.Request) net.Conn {
	if r.ProtoMajor != 1 {
		return nil
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil
	}
	if wrapped, ok := conn.(interface{ TLSConn() *tls.Conn }); ok { // expose the *tls.Conn, because callers must not resume a timed-out TLS write
		conn = wrapped.TLSConn()
	}
	h := w.Header()
	h.Set("Connection", "close")
	h.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	head := bytes.NewBufferString("HTTP/1.1 200 OK\r\n") // Header.Write makes four writes for each line
	_ = h.Write(head)
	head.WriteString("\r\n")
	_, _ = connPipe{conn}.write(head.Bytes(), writeMax) // on failure, the next write fails too
	return conn
}
