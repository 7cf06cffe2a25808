package link

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"rotunda/internal/network"
)

// namesMax is the number of host names whose working address is remembered.
const namesMax = 4096

var errSlower = errors.New("another address answered first")

// dial connects to one of the addresses of host:port, beginning with the one that worked last. Only one attempt completes its
// handshake, because the peer would replace the first link with the second.
func (e *Endpoint) dial(ctx context.Context, address string, secure *tls.Config, config *quic.Config) (*quic.Conn, error) {
	addrs, err := network.Resolve(ctx, network.OrSystem(e.cfg.Network), address)
	if err != nil {
		return nil, err
	}
	var answered atomic.Bool
	verify := secure.VerifyConnection
	secure.VerifyConnection = func(s tls.ConnectionState) error {
		err := verify(s)
		if err == nil && answered.Swap(true) {
			return errSlower
		}
		return err
	}
	worked, _ := e.worked.Get(address)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	conn, err := network.Race(ctx, network.Prefer(addrs, worked), func(ctx context.Context, to netip.AddrPort) (*quic.Conn, error) {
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

func (e *Endpoint) noteMistrust(err error) {
	if t, ok := errors.AsType[*quic.TransportError](err); ok && t.ErrorCode.IsCryptoError() && !errors.Is(err, errSlower) {
		e.mistrust.Store(true)
	}
}

// TakeMistrust reports whether either end of a dial has refused the other's certificate since the last call.
func (e *Endpoint) TakeMistrust() bool { return e.mistrust.Swap(false) }
