package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"rotunda/internal/network"
	"rotunda/node/audio/opus"
	"rotunda/node/config"
	"rotunda/node/internal/candidates"
	"rotunda/node/internal/fdlimit"
	"rotunda/node/internal/proxyprotocol"
	"rotunda/node/media"
	"rotunda/node/webserver"
)

// sockets holds the node's listeners, and the addresses of its media port.
type sockets struct {
	web, admin net.Listener
	local      net.Listener // serves the admin port to root and the node's user; nil if the system has no local sockets
	metrics    net.Listener // serves only metrics and health checks; nil unless admin.metrics_listen is set
	joins      net.Listener // admits other nodes; nil unless tls.ca_key or autoscale.issuers is set
	candidates candidates.Addresses
	reach      *candidates.Reachability
	refusals   fdlimit.Refusals
}

// openSockets opens the TCP listeners and the media server.
func (n *Node) openSockets() (err error) {
	s, listen := &n.sockets, n.env.Network.Listen
	if s.admin, err = listen(n.cfg.Admin.Listen); err != nil {
		return fmt.Errorf("admin.listen: %w", err)
	}
	if s.local, err = n.env.Local.Listen(); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("the Unix socket for operator commands: %w", err)
	}
	if n.cfg.Admin.MetricsListen != "" {
		if s.metrics, err = listen(n.cfg.Admin.MetricsListen); err != nil {
			return fmt.Errorf("admin.metrics_listen: %w", err)
		}
	}
	if n.cfg.Admits() {
		l, err := listen(n.cfg.Autoscale.Address())
		if err != nil {
			return fmt.Errorf("autoscale.listen: %w", err)
		}
		s.joins = n.reserveDescriptors(l, false, nil)
	}
	if s.web, err = listen(n.cfg.HTTP.Listen); err != nil {
		return fmt.Errorf("http.listen: %w", err)
	}
	s.web = proxyprotocol.Listen(s.web, config.Networks(n.cfg.HTTP.ProxyProtocol), n.logger)
	return n.openMedia()
}

func (n *Node) openMedia() error {
	n.quota = n.env.Quota()
	udp, tcp, err := listenMedia(n.env.Network, n.cfg.Media.Listen, n.cfg.SharesPort())
	if err != nil {
		return fmt.Errorf("media.listen: %w", err)
	}
	if tcp != nil {
		tcp = n.reserveDescriptors(proxyprotocol.Listen(tcp, config.Networks(n.cfg.Media.ProxyProtocol), n.logger), false, nil)
	}
	s := &n.sockets
	s.reach = candidates.NewReachability(n.env.Network, n.cfg)
	_, tlsPort := webserver.PublicTLS(n.cfg)
	s.candidates, err = candidates.New(n.names, n.cfg, udp.LocalAddr().(*net.UDPAddr).AddrPort(), tcpAddress(s.web).Addr(), tlsPort)
	if err == nil {
		n.media, err = media.New(media.Config{
			Conn: udp, TCP: tcp, Addresses: s.candidates.Offered(), CPU: n.env.CPU, Watchdog: &n.watchdog, Metrics: n.metrics, Logger: n.logger,
			NewTranscoder: func() (media.Transcoder, error) { return opus.NewTranscoder() }, Outcomes: &n.outcomes, Cores: n.quota.Cores,
			Joined: s.reach.Record,
		})
	}
	if err != nil {
		if tcp != nil {
			err = errors.Join(err, tcp.Close())
		}
		return errors.Join(fmt.Errorf("media: %w", err), udp.Close())
	}
	n.media.OfferTCP(s.candidates.OfferedTCP())
	return nil
}

// refreshCandidates keeps the media addresses up to date until ctx ends.
func (n *Node) refreshCandidates(ctx context.Context) error {
	if err := candidates.Check(ctx, n.names, n.cfg); err != nil && ctx.Err() == nil {
		n.logger.Warn("offering only the machine's interface addresses for media", "why", err)
	}
	return n.sockets.candidates.Refresh(ctx, n.media, n.sockets.reach, n.logger)
}

// closeSockets closes the sockets opened by openSockets. It is used if the node fails to start.
func (n *Node) closeSockets() error {
	n.names.Close()
	var errs []error
	for _, l := range []net.Listener{n.sockets.admin, n.sockets.local, n.sockets.metrics, n.sockets.web, n.sockets.joins} {
		if l != nil {
			errs = append(errs, l.Close())
		}
	}
	if n.media != nil {
		errs = append(errs, n.media.Close())
	}
	return errors.Join(errs...)
}

// metricsAddress returns the bound address of the listener that Prometheus should scrape.
func (s *sockets) metricsAddress() netip.AddrPort { return tcpAddress(cmp.Or(s.metrics, s.admin)) }

func tcpAddress(l net.Listener) netip.AddrPort { return l.Addr().(*net.TCPAddr).AddrPort() }

// socketBuffer is the buffer size requested for UDP sockets, in bytes. It must hold a burst from every session while
// the reader is busy. The kernel may grant less (net.core.rmem_max).
const socketBuffer = 4 << 20

func listenUDP(n network.Network, address string) (net.PacketConn, error) {
	c, err := n.ListenPacket(address)
	if udp, ok := c.(*net.UDPConn); ok {
		err = errors.Join(udp.SetReadBuffer(socketBuffer), udp.SetWriteBuffer(socketBuffer))
	}
	return c, err
}

// mediaTries bounds the attempts to bind port 0, because a free UDP port may be in use for TCP.
const mediaTries = 8

// listenMedia opens the media port for UDP and TCP. If the TCP port is shared with HTTP, the listener is nil.
func listenMedia(n network.Network, address string, shared bool) (net.PacketConn, net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	for try := 1; ; try++ {
		udp, err := listenUDP(n, address)
		if err != nil || shared {
			return udp, nil, err
		}
		chosen := udp.LocalAddr().(*net.UDPAddr).Port
		tcp, err := n.Listen(net.JoinHostPort(host, strconv.Itoa(chosen)))
		if err == nil {
			return udp, tcp, nil
		}
		_ = udp.Close()
		if port != "0" || try == mediaTries {
			return nil, nil, err
		}
	}
}

// reserveDescriptors wraps a public listener so that it refuses connections when file descriptors run low. The
// remaining descriptors are reserved for the control log and recordings.
func (n *Node) reserveDescriptors(l net.Listener, http bool, secure *tls.Config) *fdlimit.Listener {
	return fdlimit.New(l, fdlimit.Config{Limit: fdlimit.Limit(), HTTP: http, TLS: secure, Refused: func() {
		if n.sockets.refusals.Record() {
			n.logger.Warn(n.sockets.refusals.Problem())
		}
	}})
}
