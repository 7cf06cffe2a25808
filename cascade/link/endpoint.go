// Package link is the QUIC connection between two nodes: mutual TLS 1.3 under ALPN "rotunda/1", frames in datagrams, and
// one stream for control messages. It is the only importer of quic-go.
//
// A Link is one connection, and further ones for datagrams when one's congestion window is too small: see ALPNLane. Calls
// have their own connections: see ALPNCall. This package allows two links to one peer, and package cascade chooses between them.
//
// A link repairs losses with copies of frames, or with parity below QUIC if it is busy (see socket). If its path is congested, it sends
// less, as package congestion decides.
//
// The invariant: whatever the peer or the network does, a Send returns at once, memory for a link is bounded, and a peer
// that has gone silent is noticed: within SilenceMax while it sends audio, and within three seconds on an idle link. All exported methods may be called concurrently.
package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"
	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/internal/network"
	"rotunda/internal/watchdog"
	"rotunda/metrics"
)

// Reasons of rotunda_cascade_dropped_total that this package gives.
const (
	dropQueueFull = "queue_full"
	dropLate      = "late"
	dropMalformed = "malformed"
	dropNotMember = "not_member"
	dropSpare     = "second_path"
	dropCongested = "congested"
)

// ErrNotMember is wrapped when the other end did not prove to be the node it should be.
var ErrNotMember = peerauth.ErrNotMember

const (
	// handshakeMax is how long the peer may be silent during a handshake: several round trips to the far side of the
	// world, since the first packet may be lost.
	handshakeMax = 2 * time.Second
	// idleMax is QUIC's own limit for the connections that this node dials, except uplinks.
	idleMax = 5 * time.Second
	// PatienceMax replaces both for the connections that this node accepts, so that the dialer decides when to give up.
	PatienceMax = 15 * time.Second
	// unverifiedRate is how many handshakes a second may come from a member's address before their sources have to be
	// verified: nobody gets more than this sent to a member by forging its address (RFC 9000 §8.1).
	unverifiedRate = 20
)

// Config configures an Endpoint. Only the first four fields are required.
type Config struct {
	Conn        net.PacketConn // owned by the endpoint
	Self        peerauth.Identity
	Certificate tls.Certificate
	Roots       *x509.CertPool
	// Known reports whether a member is reached at the address. Handshakes from elsewhere pay a round trip to prove that
	// their source is real (Retry); nil: all do.
	Known func(netip.AddrPort) bool
	// Serve handles a Call of the authenticated node from. It is called concurrently, and must return soon after ctx ends.
	// If it is nil, calls are refused.
	Serve func(ctx context.Context, from peerauth.Peer, request []byte) ([]byte, error)
	// Uplinked receives each stream that an edge opens on its uplink. If it is nil, uplinks are refused.
	Uplinked func(*UplinkStream)
	// CutoffChanged is called when Status.Cutoff of a link changes. It must not block, and may be nil.
	CutoffChanged func()
	// Newest returns a node's newest accepted certificate, or nil. An uplink stays open for as long as its key is certified.
	Newest func(rotunda.NodeID) *x509.Certificate
	// Revoked reports whether a node is excluded although its certificate is valid. It must not block.
	Revoked  func(rotunda.NodeID) bool
	Network  network.Network // resolves host names; nil means the system's
	Metrics  *metrics.Set
	Watchdog *watchdog.Watchdog // nil: stalls are not detected
}

// Endpoint is this node's socket for links.
type Endpoint struct {
	worked *lru.Cache[string, netip.AddrPort] // for each host:port with several addresses, the one that worked last

	cfg       Config
	socket    *socket
	transport *quic.Transport
	limiter   *rate.Limiter
	whileBusy *rate.Limiter // see admit
	calls     chan struct{} // one token for each call that is being served
	callers   atomic.Int32  // the number of incoming connections for calls
	links     links
	proof     atomic.Pointer[proof]
	mistrust  atomic.Bool // see TakeMistrust

	idleMu sync.Mutex  // guards idle
	idle   []*callConn // the most recently used is last
}

// New makes an endpoint. It starts nothing.
func New(cfg Config) (*Endpoint, error) {
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	if cfg.Revoked == nil {
		cfg.Revoked = func(rotunda.NodeID) bool { return false }
	}
	key, err := resetKey(cfg.Certificate)
	if err != nil {
		return nil, err
	}
	e := &Endpoint{cfg: cfg, limiter: rate.NewLimiter(unverifiedRate, unverifiedRate), links: links{byName: map[string]*Link{}}}
	e.whileBusy = rate.NewLimiter(busyRate, 1)
	e.calls = make(chan struct{}, callsMax)
	e.worked, _ = lru.New[string, netip.AddrPort](namesMax) // fails only for a size below 1
	if err := e.SetIdentity(cfg.Certificate, cfg.Roots); err != nil {
		return nil, err
	}
	var conn net.PacketConn
	e.socket, conn = newSocket(cfg.Conn, cfg.Metrics)
	e.transport = &quic.Transport{
		Conn: conn, StatelessResetKey: key, VerifySourceAddress: e.suspicious, Tracer: garbage{e}, ConnectionIDLength: 8, ConnContext: stampArrival,
	}
	return e, nil
}

// proof is what this node shows, and what it believes others by.
type proof struct {
	certificate tls.Certificate
	roots       *x509.CertPool
}

// SetIdentity has the handshakes that follow show another certificate of this node, and believe by other roots. Links that are
// up go on, whatever Believes says of them now. On an error nothing has changed.
func (e *Endpoint) SetIdentity(certificate tls.Certificate, roots *x509.CertPool) error {
	chain, err := peerauth.Parse(certificate.Certificate)
	if err != nil {
		return err
	}
	at := time.Now()
	if len(chain) > 0 && at.After(chain[0].NotAfter) { // the expiry is for peers to check, and a node without any keeps running
		at = chain[0].NotAfter
	}
	id, err := peerauth.Verify(chain, roots, at, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return fmt.Errorf("own certificate: %w", err)
	}
	if id != e.cfg.Self {
		return fmt.Errorf("the certificate is for %s, but this node is %s", id, e.cfg.Self)
	}
	e.proof.Store(&proof{certificate, roots})
	return nil
}

// Believes reports whether what the link's peer showed in the handshake proves it still: its authority may be gone, or its time over.
func (e *Endpoint) Believes(l *Link) bool { return e.trusts(l.conn, l.usage(), time.Now()) }

// AcceptsUntilExpiry reports whether the certificate from the link's handshake would be accepted at the end of its lifetime.
func (e *Endpoint) AcceptsUntilExpiry(l *Link) bool {
	return e.trusts(l.conn, l.usage(), l.conn.ConnectionState().TLS.PeerCertificates[0].NotAfter)
}

// trusts reports whether the peer's certificate from the handshake is valid at the given time, and the peer is not revoked.
func (e *Endpoint) trusts(conn *quic.Conn, usage peerauth.Usage, at time.Time) bool {
	id, err := peerauth.Verify(conn.ConnectionState().TLS.PeerCertificates, e.proof.Load().roots, at, usage)
	return err == nil && !e.cfg.Revoked(id.ID)
}

func (e *Endpoint) dropped(reason string) { e.cfg.Metrics.CascadeDropped.With(reason).Inc() }

// suspicious reports whether a handshake from a has to prove its source first.
func (e *Endpoint) suspicious(a net.Addr) bool {
	u, ok := a.(*net.UDPAddr)
	if !ok || e.cfg.Known == nil || !e.cfg.Known(netip.AddrPortFrom(u.AddrPort().Addr().Unmap(), u.AddrPort().Port())) {
		return true
	}
	return !e.limiter.Allow()
}

// garbage counts packets that belong to no connection and cannot begin one.
type garbage struct{ e *Endpoint }

func (g garbage) RecordEvent(ev qlogwriter.Event) {
	if _, ok := ev.(qlog.PacketDropped); ok {
		g.e.dropped(dropMalformed)
	}
}

func (garbage) Close() error { return nil }

func quicConfig(streams int64) *quic.Config {
	return &quic.Config{
		Versions:             []quic.Version{quic.Version1},
		HandshakeIdleTimeout: handshakeMax, MaxIdleTimeout: idleMax,
		MaxIncomingStreams: streams, MaxIncomingUniStreams: -1,
		// Only control messages come on streams.
		InitialStreamReceiveWindow: 64 << 10, MaxStreamReceiveWindow: 256 << 10,
		InitialConnectionReceiveWindow: 64 << 10, MaxConnectionReceiveWindow: 256 << 10,
		EnableDatagrams: true,
		// Packets keep the size that every path must carry (RFC 9000 §14). quic-go never lowers a size that it has discovered, so a
		// path that later enters a tunnel would pass keepalives but no requests.
		InitialPacketSize: 1200, DisablePathMTUDiscovery: true,
	}
}

// Run accepts links until ctx ends and hands each to accept, which must not block; each link's Run has to be called.
func (e *Endpoint) Run(ctx context.Context, accept func(*Link)) error {
	config := quicConfig(uplinkStreamsMax)
	config.HandshakeIdleTimeout, config.MaxIdleTimeout = PatienceMax, PatienceMax
	l, err := e.transport.Listen(e.serverTLS(), config)
	if err != nil {
		return fmt.Errorf("listen for links: %w", err)
	}
	strays := make(chan struct{})
	go func() {
		defer close(strays)
		var b [1]byte
		for {
			if _, _, err := e.transport.ReadNonQUICPacket(ctx, b[:]); err != nil {
				return
			}
			e.dropped(dropMalformed)
		}
	}()
	var answering sync.WaitGroup
	for {
		conn, err := l.Accept(ctx)
		if err != nil {
			<-strays
			answering.Wait()
			if ctx.Err() != nil {
				return nil
			}
			return fmt.Errorf("accept links: %w", err)
		}
		switch conn.ConnectionState().TLS.NegotiatedProtocol {
		case ALPNLane:
			e.links.join(conn)
			continue
		case ALPNUplink:
			answering.Go(func() { e.serveUplink(ctx, conn) })
			continue
		case ALPNCall, ALPNFetch:
			answering.Go(func() { e.serveCalls(ctx, conn) })
			continue
		}
		if link, err := e.newLink(conn, false); err == nil {
			accept(link)
		}
	}
}

// Close closes the socket. Links that are still up end without a word to the peer.
func (e *Endpoint) Close() error {
	return errors.Join(e.transport.Close(), e.cfg.Conn.Close())
}

// Dial connects to the node want at address (host:port); any other node there is an error that wraps ErrNotMember.
func (e *Endpoint) Dial(ctx context.Context, address string, want peerauth.Identity) (*Link, error) {
	conn, err := e.dial(ctx, address, e.clientTLS(want), quicConfig(-1))
	if err != nil {
		return nil, fmt.Errorf("dial %s at %s: %w", want, address, err)
	}
	return e.newLink(conn, true)
}
