package link

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"

	"github.com/quic-go/quic-go"

	"rotunda/internal/network"
)

// namesMax is the number of host names whose working address is remembered.
const namesMax = 4096

var errAbandoned = errors.New("the dial was cancelled, or another address answered first")

// dial connects to one of the addresses of host:port, beginning with the one that worked last.
func (e *Endpoint) dial(ctx context.Context, address string, secure *tls.Config, config *quic.Config) (*quic.Conn, error) {
	addrs, err := network.Resolve(ctx, network.OrSystem(e.cfg.Network), address)
	if err != nil {
		return nil, err
	}
	worked, _ := e.worked.Get(address)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	conn, err := network.Race(finishOnce(ctx, secure), network.Prefer(addrs, worked), func(ctx context.Context, to netip.AddrPort) (*quic.Conn, error) {
		conn, err := e.transport.Dial(ctx, net.UDPAddrFromAddrPort(to), secure, config)
		if err == nil && len(addrs) > 1 {
			e.worked.Add(address, to)
		}
		if e.noteMistrust(err); err == nil { // in TLS 1.3, the peer refuses a certificate after the dial has returned
			context.AfterFunc(conn.Context(), func() { e.noteMistrust(context.Cause(conn.Context())) })
		} else if isRefusal(err) {
			cancel(ErrBusy) // its other addresses lead to the same node
		}
		return conn, err
	}, func(conn *quic.Conn) { conn.CloseWithError(code(ErrDuplicate), "") })
	if err != nil && context.Cause(ctx) == ErrBusy {
		return nil, ErrBusy
	}
	return conn, err
}

// finishOnce lets only one handshake with secure finish, and none after ctx has ended. It returns the context to dial with, which ends with
// ctx unless a handshake is finishing. The peer replaces its link with each one that it accepts, so a finished handshake must not be discarded.
// This is decided when the client sends its certificate: it has read all of the server's messages then, and no longer waits for the network.
func finishOnce(ctx context.Context, secure *tls.Config) context.Context {
	dialling, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	certificate := secure.GetClientCertificate
	secure.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if !detach() {
			return nil, errAbandoned
		}
		return certificate(request)
	}
	return dialling
}

func (e *Endpoint) noteMistrust(err error) {
	if t, ok := errors.AsType[*quic.TransportError](err); ok && t.ErrorCode.IsCryptoError() && !errors.Is(err, errAbandoned) {
		e.mistrust.Store(true)
	}
}

// TakeMistrust reports whether either end of a dial has refused the other's certificate since the last call.
func (e *Endpoint) TakeMistrust() bool { return e.mistrust.Swap(false) }
