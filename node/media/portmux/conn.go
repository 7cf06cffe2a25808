package portmux

import (
	"crypto/tls"
	"io"
	"net"
)

// firstByte holds the byte that was read to classify a connection, until the connection's server reads it.
type firstByte struct {
	b    [1]byte
	held bool
}

func (f *firstByte) fill(r io.Reader) error {
	_, err := io.ReadFull(r, f.b[:])
	f.held = err == nil
	return err
}

// read returns the held byte if there is one, and otherwise reads from r.
func (f *firstByte) read(r io.Reader, p []byte) (int, error) {
	if !f.held || len(p) == 0 {
		return r.Read(p)
	}
	p[0], f.held = f.b[0], false
	return 1, nil
}

// replay returns a connection that reads the held byte and then continues with conn.
func (f firstByte) replay(conn net.Conn) net.Conn {
	switch c := conn.(type) {
	case *net.TCPConn:
		return &tcpConn{TCPConn: c, first: f, remote: c.RemoteAddr()}
	case interface{ Socket() *net.TCPConn }: // from a load balancer
		return &tcpConn{TCPConn: c.Socket(), first: f, remote: conn.RemoteAddr()}
	}
	return &plainConn{Conn: conn, first: f}
}

// plainConn is a connection without a socket whose first byte has been read.
type plainConn struct {
	net.Conn
	first firstByte
}

func (c *plainConn) Read(p []byte) (int, error) { return c.first.read(c.Conn, p) }

// tcpConn is a TCP connection whose first byte has been read. It keeps SyscallConn and ReadFrom (sendfile).
type tcpConn struct {
	*net.TCPConn
	first  firstByte
	remote net.Addr
}

func (c *tcpConn) RemoteAddr() net.Addr { return c.remote }

func (c *tcpConn) Read(p []byte) (int, error) { return c.first.read(c.TCPConn, p) }

// WriteTo overrides net.TCPConn.WriteTo, which would skip the buffered first byte.
func (c *tcpConn) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, struct{ io.Reader }{c}) }

// tlsConn is a TLS connection whose first byte of plaintext has been read.
type tlsConn struct {
	*tls.Conn
	first firstByte
}

func (c *tlsConn) Read(p []byte) (int, error) { return c.first.read(c.Conn, p) }

// TLSConn returns the connection without this wrapper, for callers that have already read from it.
func (c *tlsConn) TLSConn() *tls.Conn { return c.Conn }
