package link

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"rotunda"
)

// ErrBusy means that a node has refused a handshake for lack of capacity.
var ErrBusy = errors.New("the node is busy")

const (
	// A node is busy if a handshake has waited for the processor for longer than queueMax, because audio waits in the same queue.
	queueMax = rotunda.FrameDuration
	// A busy node still admits busyRate uplinks and calls a second, so that it makes progress under any load.
	busyRate = 3
	// refusalCode is the TLS alert internal_error (RFC 9001 §4.8), which crypto/tls sends when admit fails.
	refusalCode quic.TransportErrorCode = 0x100 + 80
)

type arrivalKey struct{}

// stampArrival records when a connection's first packet was read.
func stampArrival(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
	return context.WithValue(ctx, arrivalKey{}, time.Now()), nil
}

// admit decides about a handshake before its key exchange and signatures. Links and lanes carry audio, and are always admitted.
func (e *Endpoint) admit(h *tls.ClientHelloInfo) error {
	arrived, _ := h.Context().Value(arrivalKey{}).(time.Time)
	call := slices.Contains(h.SupportedProtos, ALPNCall) || slices.Contains(h.SupportedProtos, ALPNFetch)
	uplink := slices.Contains(h.SupportedProtos, ALPNUplink)
	if call && len(e.calls) == callsMax || (call || uplink) && e.overloaded(arrived) {
		return ErrBusy
	}
	return nil
}

// overloaded reports whether to refuse work that has waited for the processor since the given time.
func (e *Endpoint) overloaded(since time.Time) bool {
	return time.Since(since) > queueMax && !e.whileBusy.Allow()
}

// isRefusal reports whether a dial has failed because of the peer's admit, or because its accept queue is full.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*quic.TransportError](err)
	return ok && e.Remote && (e.ErrorCode == refusalCode || e.ErrorCode == quic.ConnectionRefused)
}
