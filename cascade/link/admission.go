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
	// A busy node still admits busyRate uplinks and fetches a second, so that it makes progress under any load.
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
	fetch, uplink := slices.Contains(h.SupportedProtos, ALPNFetch), slices.Contains(h.SupportedProtos, ALPNUplink)
	if fetch && len(e.fetches) == fetchesMax || (fetch || uplink) && time.Since(arrived) > queueMax && !e.whileBusy.Allow() {
		return ErrBusy
	}
	return nil
}

// isRefusal reports whether a dial has failed because of the peer's admit, or because its accept queue is full.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*quic.TransportError](err)
	return ok && e.Remote && (e.ErrorCode == refusalCode || e.ErrorCode == quic.ConnectionRefused)
}
