package link

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"rotunda/cascade/peerauth"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
)

// ALPNCall is the protocol of calls. A connection carries one call at a time and nothing else, so that a large response delays
// neither audio nor other calls. The caller opens a stream, writes the request and closes its side. The response is a status
// byte, followed by the result or by the text of an error.
//
// Before each further call, the caller sends a ping on a stream of its own. The server replies if it would also accept a new
// connection, and otherwise closes this one. A request is therefore never sent on a stale connection, and never sent twice.
const ALPNCall = "rotunda-call/1"

// ALPNFetch is the protocol of 0.9.0. Its connection carries one call, the response has no status, and an error is an empty response.
const ALPNFetch = "rotunda-fetch/1"

const (
	statusOK    = 0
	statusError = 1
	// A node serves at most callsMax calls at once. Meanwhile it refuses more, and those that it has already admitted wait.
	callsMax = 8
	// callTimeout limits the time for serving one call.
	callTimeout = 5 * time.Second
	// reusedMax is the number of incoming connections above which a node allows no reuse.
	reusedMax = 1024
	// A connection is not reused after a call of more than bulkSize bytes. Its congestion window has grown, so the next transfer
	// would skip slow start and fill the queue in which audio waits too.
	bulkSize = 64 << 10
	// pingSize is large enough for a restarted node to respond with a stateless reset (RFC 9000 §10.3).
	pingSize = 32
	// pingSlack is how long a caller waits for the reply to a ping, in addition to two round trips.
	pingSlack = 100 * time.Millisecond
)

// ErrCall is wrapped when a request or its response fails after the peer has responded to the handshake or the ping.
var ErrCall = errors.New("call")

// callConn is an outgoing connection for calls. It belongs to one call, or else to Endpoint.idle.
type callConn struct {
	*quic.Conn
	address string
	peer    peerauth.Identity
	sent    sentMeter
}

// Call sends a request to the node want at address, and returns the response. It returns at the latest when ctx ends.
// The error wraps peercall.ErrNoResult if the node returns an error, and ErrNotMember if another node is at that address.
func (e *Endpoint) Call(ctx context.Context, address string, want peerauth.Identity, request []byte) ([]byte, error) {
	if len(request) < 1 || len(request) > peercall.RequestMax {
		return nil, fmt.Errorf("%w: request has %d bytes, want 1 to %d", ErrCall, len(request), peercall.RequestMax)
	}
	c, err := e.connect(ctx, address, want)
	if err != nil {
		return nil, fmt.Errorf("dial %s at %s: %w", want, address, err)
	}
	defer e.release(c)
	response, err := c.exchange(ctx, request)
	if isFetch(c.Conn) || len(request)+len(response) > bulkSize {
		c.CloseWithError(0, "")
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %s at %s: %w", ErrCall, want, address, err)
	case isFetch(c.Conn):
		return response, nil
	case len(response) == 0:
		return nil, fmt.Errorf("%w: %s at %s: the response has no status", ErrCall, want, address)
	case response[0] != statusOK:
		return nil, fmt.Errorf("%w: %s: %.200q", peercall.ErrNoResult, want.ID, response[1:])
	}
	return response[1:], nil
}

func isFetch(conn *quic.Conn) bool { return conn.ConnectionState().TLS.NegotiatedProtocol == ALPNFetch }

// connect returns an idle connection if the peer is still trusted and replies to a ping. Otherwise it dials. The ping counts
// against handshakeMax, so a dead peer takes as long to detect with an idle connection as without.
func (e *Endpoint) connect(ctx context.Context, address string, want peerauth.Identity) (*callConn, error) {
	config := quicConfig(-1)
	c := e.takeIdle(address, want)
	if c != nil {
		began := time.Now()
		patience := min(2*c.ConnectionStats().SmoothedRTT+pingSlack, handshakeMax/2)
		if e.trusts(c.Conn, x509.ExtKeyUsageServerAuth, began) && c.ping(ctx, patience) == nil {
			return c, nil
		}
		c.CloseWithError(0, "")
		e.release(c)
		config.HandshakeIdleTimeout -= min(time.Since(began), patience)
	}
	secure := e.clientTLS(want)
	secure.NextProtos = []string{ALPNCall, ALPNFetch}
	conn, err := e.dial(ctx, address, secure, config)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(conn.Context(), func() {
		e.idleMu.Lock()
		defer e.idleMu.Unlock()
		e.idle = slices.DeleteFunc(e.idle, func(c *callConn) bool { return c.Conn == conn })
	})
	return &callConn{Conn: conn, address: address, peer: want, sent: e.meter(want)}, nil
}

// takeIdle returns the idle connection to a peer that was used last, or nil.
func (e *Endpoint) takeIdle(address string, peer peerauth.Identity) *callConn {
	e.idleMu.Lock()
	defer e.idleMu.Unlock()
	for i, c := range slices.Backward(e.idle) {
		if c.address == address && c.peer == peer {
			e.idle = slices.Delete(e.idle, i, i+1)
			return c
		}
	}
	return nil
}

// release keeps an open connection for another call. It sends no keepalives, so it ends after idleMax.
func (e *Endpoint) release(c *callConn) {
	c.sent.sample(c.ConnectionStats().BytesSent)
	e.idleMu.Lock()
	defer e.idleMu.Unlock()
	if c.Context().Err() == nil {
		e.idle = append(e.idle, c)
	}
}

func (c *callConn) ping(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := c.exchange(ctx, make([]byte, pingSize))
	return err
}

// exchange sends a message on a new stream, and returns the reply. It closes the connection after an error.
func (c *callConn) exchange(ctx context.Context, message []byte) (reply []byte, err error) {
	err = closeOnFailure(ctx, c.Conn, func() error {
		s, err := c.OpenStream()
		if err == nil {
			err = writeMessage(s, message)
		}
		if err == nil {
			reply, err = readMessage(s, 1+peercall.ResponseMax)
		}
		return err
	})
	return reply, err
}

// closeOnFailure runs f, and closes conn if f fails or ctx ends first. Closing interrupts f's reads and writes.
func closeOnFailure(ctx context.Context, conn *quic.Conn, f func() error) error {
	stop := context.AfterFunc(ctx, func() { conn.CloseWithError(0, "") })
	err := f()
	if stop() && err == nil {
		return nil
	}
	conn.CloseWithError(code(err), "")
	return errors.Join(ctx.Err(), err)
}

func writeMessage(s *quic.Stream, message []byte) error {
	_, err := s.Write(message)
	if err != nil {
		return err
	}
	return s.Close()
}

func readMessage(s *quic.Stream, limit int) ([]byte, error) {
	message, err := io.ReadAll(io.LimitReader(s, int64(limit)+1))
	if len(message) > limit {
		return nil, fmt.Errorf("%w: more than %d bytes", ErrProtocol, limit)
	}
	return message, err
}

// serveCalls serves an incoming connection until it fails, is idle for idleMax or may not be reused, or until ctx ends.
func (e *Endpoint) serveCalls(ctx context.Context, conn *quic.Conn) {
	defer conn.CloseWithError(0, "")
	peer, err := peerauth.PeerOf(conn.ConnectionState().TLS.PeerCertificates[0]) // verified in the handshake
	if err != nil {
		return
	}
	e.callers.Add(1)
	defer e.callers.Add(-1)
	sent := e.meter(peer.Identity)
	serveNext := func(timeout time.Duration, serve func(context.Context, *quic.Stream) error) bool {
		defer func() { sent.sample(conn.ConnectionStats().BytesSent) }()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		defer context.AfterFunc(conn.Context(), cancel)() // the caller has stopped waiting
		return closeOnFailure(ctx, conn, func() error {
			s, err := conn.AcceptStream(ctx)
			if err != nil {
				return err
			}
			return serve(ctx, s)
		}) == nil
	}
	call := func(ctx context.Context, s *quic.Stream) error { return e.serveCall(ctx, s, peer, isFetch(conn)) }
	ping := func(_ context.Context, s *quic.Stream) error { return e.servePing(conn, s) }
	for serveNext(callTimeout, call) && serveNext(idleMax, ping) {
	}
}

func (e *Endpoint) serveCall(ctx context.Context, s *quic.Stream, from peerauth.Peer, fetch bool) error {
	if !wait.Send(ctx, e.calls, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-e.calls }()
	request, err := readMessage(s, peercall.RequestMax)
	if err == nil && len(request) == 0 {
		err = fmt.Errorf("%w: empty request", ErrProtocol)
	}
	if errors.Is(err, ErrProtocol) {
		e.dropped(dropMalformed)
	}
	if err != nil {
		return err
	}
	response, err := e.cfg.Serve(ctx, from, request)
	if len(response) > peercall.ResponseMax {
		err = fmt.Errorf("the response has %d bytes, the limit is %d", len(response), peercall.ResponseMax)
	}
	switch {
	case fetch && err != nil:
		response = nil
	case err != nil:
		response = fmt.Appendf([]byte{statusError}, "%.200s", err)
	case !fetch:
		response = append([]byte{statusOK}, response...)
	}
	return writeMessage(s, response)
}

// servePing applies the checks of a handshake to a reused connection. After an error the caller dials, and the handshake reports the reason.
func (e *Endpoint) servePing(conn *quic.Conn, s *quic.Stream) error {
	_, err := readMessage(s, pingSize)
	if err != nil {
		return err
	}
	queued := time.Now()
	runtime.Gosched() // measures the wait for the processor
	if len(e.calls) == callsMax || e.callers.Load() > reusedMax || e.overloaded(queued) {
		return ErrBusy
	}
	if !e.trusts(conn, x509.ExtKeyUsageClientAuth, queued) {
		return ErrNotMember
	}
	return s.Close()
}
