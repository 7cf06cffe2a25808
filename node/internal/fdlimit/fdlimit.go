// Package fdlimit keeps clients from using up the process's file descriptors, so that the control log and recordings
// can always open files.
//
// The kernel assigns the lowest free descriptor, so a connection with a high number shows that all lower ones are in
// use. The top of the range is reserved, and a connection whose descriptor falls into that reserve is refused. A
// Listener is safe for concurrent use.
package fdlimit

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// reserveMin and reserveMax bound the reserve, which is a quarter of the limit.
	reserveMin, reserveMax = 64, 4096
	// answersMax limits how many refused connections are answered concurrently. They use reserved descriptors.
	answersMax = 16
	// answerWait is how long a refused connection waits for a free slot before it is closed without a response.
	answerWait = 20 * time.Millisecond
	// answerTimeout bounds the handshake, request and response of a refused connection.
	answerTimeout = 2 * time.Second
	// acceptBatch is how many connections are accepted before yielding. Each starts a goroutine, and hundreds at once would
	// delay the audio.
	acceptBatch = 8
	// requestMax is how many bytes of a refused request are read.
	requestMax = 64 << 10

	problem = `{"type":"urn:rotunda:problem:overloaded","title":"This node is full; try another","status":503}` + "\n"
)

// Admitted returns how many descriptors may be in use before connections are refused, given the open file limit.
func Admitted(limit int) int {
	return limit - min(max(limit/4, reserveMin), reserveMax, limit/2)
}

// Config configures a Listener.
type Config struct {
	// Limit is the process's open file limit, or 0 for no limit.
	Limit int
	// If HTTP is set, refused connections get a 503 response, over TLS if TLS is not nil. Otherwise they are closed.
	HTTP bool
	TLS  *tls.Config
	// Refused is called for each refused connection. It must not block.
	Refused func()
}

// Listener is a TCP listener that refuses connections while descriptors are scarce. Create it with New.
type Listener struct {
	accepted atomic.Uint32
	tcp      net.Listener
	cfg      Config
	answers  chan struct{} // semaphore for the refused connections being answered; never closed

	mu        sync.Mutex // guards closed, and additions to answering
	closed    bool
	answering sync.WaitGroup
}

// New returns a listener that owns tcp. Connections without a file descriptor are always admitted.
func New(tcp net.Listener, cfg Config) *Listener {
	if cfg.TLS != nil {
		cfg.TLS = cfg.TLS.Clone()
		cfg.TLS.NextProtos = []string{"http/1.1"}
	}
	return &Listener{tcp: tcp, cfg: cfg, answers: make(chan struct{}, answersMax)}
}

// Accept returns the next admitted connection.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		if l.accepted.Add(1)%acceptBatch == 0 {
			runtime.Gosched()
		}
		conn, err := l.tcp.Accept()
		if err != nil || l.cfg.Limit == 0 || descriptor(conn) < Admitted(l.cfg.Limit) {
			return conn, err
		}
		l.cfg.Refused()
		if !l.cfg.HTTP || !l.startAnswer(conn) {
			_ = conn.Close() // nothing was written
		}
	}
}

// Addr returns the listener's address.
func (l *Listener) Addr() net.Addr { return l.tcp.Addr() }

// Close closes the listener and waits until pending refusals have been sent.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	defer l.answering.Wait()
	return l.tcp.Close()
}

// descriptor returns the number of a connection's file descriptor, or 0 if it is closed or has none.
func descriptor(conn net.Conn) (n int) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return 0
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n = int(fd) }) // fails only if it is closed
	}
	return n
}

// startAnswer sends a refusal in the background. It returns false if too many are in progress or l is closed.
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

// answer responds with 503 and closes the connection. It reads the request first, because closing with unread data
// resets the connection.
func (l *Listener) answer(conn net.Conn) {
	_ = conn.SetDeadline(time.Now().Add(answerTimeout)) // fails only on a closed connection, where the read fails too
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
		_, _ = io.Copy(io.Discard, request.Body) // the response has been sent, so errors do not matter
	}
}
