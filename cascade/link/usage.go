package link

import (
	"github.com/quic-go/quic-go"

	"rotunda/cascade/peerauth"
	"rotunda/metrics"
)

// sentMeter adds the bytes that one connection sends to the counter of the peer's region. It samples QUIC's own total,
// so it does no work per packet. It belongs to one goroutine.
type sentMeter struct {
	counter *metrics.Counter
	counted uint64
}

func (e *Endpoint) meter(peer peerauth.Identity) sentMeter {
	return sentMeter{counter: e.cfg.Metrics.PeerBytes(string(peer.Region))}
}

// sample records that the connection has sent total bytes since it was opened.
func (m *sentMeter) sample(total uint64) {
	if total > m.counted {
		m.counter.Add(float64(total - m.counted))
		m.counted = total
	}
}

// countSent counts all bytes of a connection. Call it once, when the connection is no longer used.
func (e *Endpoint) countSent(conn *quic.Conn) {
	if peer, err := peerauth.Named(conn.ConnectionState().TLS.PeerCertificates[0]); err == nil { // verified in the handshake
		m := e.meter(peer)
		m.sample(conn.ConnectionStats().BytesSent)
	}
}
