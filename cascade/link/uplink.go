package link

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"rotunda"
	"rotunda/cascade/peerauth"
)

// ALPNUplink is the protocol of an uplink: a connection from an edge to a core node, on which the edge opens a stream for each
// HTTP/1.1 connection. It is separate from the link, so that a download cannot delay audio.
const ALPNUplink = "rotunda-uplink/1"

const (
	// uplinkStreamsMax limits the open streams of an uplink.
	uplinkStreamsMax = 1 << 14
	// uplinkWindow is the receive window of an edge for all streams together. It is large because clients that do not read
	// hold on to a part of it.
	uplinkWindow = 1 << 30
)

// Uplink is an edge's connection to a core node.
type Uplink struct {
	conn *quic.Conn
	core peerauth.Peer
}

// DialUplink connects to the core node want. If that node's certificate is an edge's, the error wraps ErrNotMember.
// The node may be silent for patience during the handshake. The uplink ends after PatienceMax without traffic.
func (e *Endpoint) DialUplink(ctx context.Context, address string, want peerauth.Identity, patience time.Duration) (*Uplink, error) {
	secure, config := e.clientTLS(want), quicConfig(-1)
	secure.NextProtos = []string{ALPNUplink}
	config.HandshakeIdleTimeout, config.MaxIdleTimeout = patience, PatienceMax
	config.InitialConnectionReceiveWindow, config.MaxConnectionReceiveWindow = uplinkWindow, uplinkWindow
	conn, err := e.dial(ctx, address, secure, config)
	if err != nil {
		return nil, fmt.Errorf("dial %s at %s: %w", want, address, err)
	}
	if peerauth.IsEdge(conn.ConnectionState().TLS.PeerCertificates[0]) {
		conn.CloseWithError(code(ErrProtocol), "")
		return nil, fmt.Errorf("%w: %s is an edge", ErrNotMember, want)
	}
	return &Uplink{conn, peerauth.Peer{Identity: want}}, nil
}

// Open opens a stream.
func (u *Uplink) Open(ctx context.Context) (net.Conn, error) {
	s, err := u.conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, err
	}
	return &UplinkStream{s, u.conn, u.core}, nil
}

// Ping sends a datagram that the core node ignores. If the node has restarted, it responds with a stateless reset, which ends the uplink.
// QUIC's own keepalives are too short for that (RFC 9000 §10.3).
func (u *Uplink) Ping() error { return u.conn.SendDatagram(make([]byte, 32)) }

// RoundTrip returns the smoothed round-trip time to the core node.
func (u *Uplink) RoundTrip() time.Duration { return u.conn.ConnectionStats().SmoothedRTT }

// Close ends the uplink and its streams.
func (u *Uplink) Close() { u.conn.CloseWithError(0, "") }

// UplinkStream is one stream of an uplink. It implements net.Conn.
type UplinkStream struct {
	stream *quic.Stream
	conn   *quic.Conn
	peer   peerauth.Peer
}

// Peer returns the node at the other end.
func (s *UplinkStream) Peer() peerauth.Peer { return s.peer }

func (s *UplinkStream) Read(p []byte) (int, error)         { return s.stream.Read(p) }
func (s *UplinkStream) Write(p []byte) (int, error)        { return s.stream.Write(p) }
func (s *UplinkStream) LocalAddr() net.Addr                { return s.conn.LocalAddr() }
func (s *UplinkStream) RemoteAddr() net.Addr               { return s.conn.RemoteAddr() }
func (s *UplinkStream) SetDeadline(t time.Time) error      { return s.stream.SetDeadline(t) }
func (s *UplinkStream) SetReadDeadline(t time.Time) error  { return s.stream.SetReadDeadline(t) }
func (s *UplinkStream) SetWriteDeadline(t time.Time) error { return s.stream.SetWriteDeadline(t) }

// Close ends both directions. Data that Write has accepted is still delivered.
func (s *UplinkStream) Close() error {
	s.stream.CancelRead(0)
	_ = s.stream.SetWriteDeadline(time.Now()) // ends a concurrent Write
	return s.stream.Close()
}

// serveUplink passes the streams of an edge's uplink to Config.Uplinked. It closes the uplink when ctx ends, or when the edge's
// certificate is no longer valid.
func (e *Endpoint) serveUplink(ctx context.Context, conn *quic.Conn) {
	defer e.countSent(conn)
	defer conn.CloseWithError(0, "")
	chain := conn.ConnectionState().TLS.PeerCertificates
	peer, err := peerauth.PeerOf(chain[0]) // verified in the handshake
	if err != nil || !peer.Edge {
		return
	}
	checked := e.proof.Load()
	for leaf, trusted := chain[0], true; !e.cfg.Revoked(peer.ID); {
		if p := e.proof.Load(); p != checked { // a rotation may have removed its CA
			_, err := peerauth.Verify(chain, p.roots, time.Now(), x509.ExtKeyUsageClientAuth)
			checked, trusted = p, err == nil
		}
		if !trusted || !time.Now().Before(leaf.NotAfter) {
			if leaf = e.renewal(peer.ID, leaf); leaf == nil {
				return
			}
		}
		next, cancel := context.WithTimeout(ctx, time.Second)
		s, err := conn.AcceptStream(next)
		cancel()
		if err == nil {
			e.cfg.Uplinked(&UplinkStream{s, conn, peer})
		} else if ctx.Err() != nil || conn.Context().Err() != nil {
			return
		}
	}
}

// renewal returns the node's newest certificate if it is valid and has the key of leaf, and otherwise nil.
func (e *Endpoint) renewal(id rotunda.NodeID, leaf *x509.Certificate) *x509.Certificate {
	if e.cfg.Newest == nil {
		return nil
	}
	next := e.cfg.Newest(id)
	if next == nil || !time.Now().Before(next.NotAfter) || !bytes.Equal(next.RawSubjectPublicKeyInfo, leaf.RawSubjectPublicKeyInfo) {
		return nil
	}
	return next
}
