// Package fdlimit keeps clients from using up the process's file descriptors, so that the control log and recordings can always
// open files.
//
// The kernel assigns the lowest free descriptor, so a connection with a high number shows that all lower ones are in use. The
// invariant: no connection is admitted whose descriptor is in the reserve at the top of the range. A Listener may be used concurrently.
package fdlimit

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// reserveMin and reserveMax bound the reserve, which is a quarter of the limit.
	reserveMin, reserveMax = 64, 4096
	// answersMax bounds the refused connections that are being answered. They use descriptors of the reserve.
	answersMax = 16
	// answerWait is how long a refused connection waits for its turn before it is closed without an answer.
	answerWait = 20 * time.Millisecond
	// answerTimeout bounds the handshake, request and response of a refused connection.
	answerTimeout = 2 * time.Second
	// requestMax is how many bytes of a refused request are read.
	requestMax = 64 << 10

	problem = `{"type":"urn:rotunda:problem:overloaded","title":"This node is full; try another","status":503}` + "\n"
)

// Admitted returns how many descriptors may be in use, under a limit of open files, before connections are refused.
func Admitted(limit int) int {
	return limit - min(max(limit/4, reserveMin), reserveMax, limit/2)
}

// Config configures a Listener.
type Config struct {
	// Limit is the process's limit of open files; 0 means that there is none.
	Limit int
	// HTTP makes the listener answer refused connections with status 503, over TLS if that is set. Otherwise they are closed.
	HTTP bool
	TLS  *tls.Config
	// Refused is called for each refused connection. It must not block.
	Refused func()
}

// Listener is a TCP listener that refuses connections while descriptors are scarce. Make it with New.
type Listener struct {
	tcp     *net.TCPListener
	cfg     Config
	answers chan struct{} // holds a token for each refused connection that is being answered; never closed

	mu        sync.Mutex // guards closed, and additions to answering
	closed    bool
	answering sync.WaitGroup
}

// New returns a listener that owns tcp.
func New(tcp *net.TCPListener, cfg Config) *Listener {
	if cfg.TLS != nil {
		cfg.TLS = cfg.TLS.Clone()
		cfg.TLS.NextProtos = []string{"http/1.1"}
	}
	return &Listener{tcp: tcp, cfg: cfg, answers: make(chan struct{}, answersMax)}
}

// AcceptTCP returns the next admitted connection.
func (l *Listener) AcceptTCP() (*net.TCPConn, error) {
	for {
		conn, err := l.tcp.AcceptTCP()
		if err != nil || l.cfg.Limit == 0 || descriptor(conn) < Admitted(l.cfg.Limit) {
			return conn, err
		}
		l.cfg.Refused()
		if !l.cfg.HTTP || !l.startAnswer(conn) {
			_ = conn.Close() // nothing was written
		}
	}
}

// Accept is AcceptTCP for net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Addr returns the address of the port.
func (l *Listener) Addr() net.Addr { return l.tcp.Addr() }

// Close closes the port and waits until the refused connections are answered.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	defer l.answering.Wait()
	return l.tcp.Close()
}

// descriptor returns the number of a connection's file descriptor, or 0 if it is closed.
func descriptor(conn *net.TCPConn) (n int) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n = int(fd) }) // fails only if it is closed
	}
	return n
}

// startAnswer answers a connection in the background, and reports false if there is no capacity for that.
func (l *Listener) startAnswer(conn net.Conn) bool {
	select {
	case l.answers <- struct{}{}:
	case <-time.After(answerWait):
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		<-l.answers
		return false
	}
	l.answering.Go(func() {
		l.answer(conn)
		<-l.answers
	})
	return true
}

// answer responds with 503 and closes the connection. It reads the request first, because closing with unread data resets the connection.
func (l *Listener) answer(conn net.Conn) {
	_ = conn.SetDeadline(time.Now().Add(answerTimeout)) // fails only if it is closed, and so does the read
	if l.cfg.TLS != nil {
		conn = tls.Server(conn, l.cfg.TLS)
	}
	defer conn.Close()
	request, err := http.ReadRequest(bufio.NewReader(io.LimitReader(conn, requestMax)))
	if err != nil {
		return
	}
	body := problem
	if request.Method == http.MethodHead {
		body = ""
	}
	_, err = fmt.Fprintf(conn, "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\n"+
		"Retry-After: 5\r\nCache-Control: no-store\r\nAccess-Control-Allow-Origin: *\r\nConnection: close\r\n\r\n%s", len(problem), body)
	if err == nil {
		_, _ = io.Copy(io.Discard, request.Body) // the response is sent, whatever happens here
	}
}
