package node

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"rotunda/node/audio/opus"
	"rotunda/node/identity"
	"rotunda/node/internal/cputime"
	"rotunda/node/media"
)

// sockets holds the node's TCP listeners.
type sockets struct {
	web, admin      net.Listener
	metricsListener net.Listener // serves only metrics and health checks; nil unless admin.metrics_listen is set

	lastRefusal atomic.Pointer[time.Time] // when a connection was last refused for lack of descriptors; nil: never
}

func (n *Node) openSockets(id *identity.Node) (err error) {
	if n.admin, err = net.Listen("tcp", n.cfg.Admin.Listen); err != nil {
		return fmt.Errorf("admin.listen: %w", err)
	}
	if n.cfg.Admin.MetricsListen != "" {
		if n.metricsListener, err = net.Listen("tcp", n.cfg.Admin.MetricsListen); err != nil {
			return fmt.Errorf("admin.metrics_listen: %w", err)
		}
	}
	if err := n.listenForJoins(); err != nil {
		return err
	}
	if n.web, err = net.Listen("tcp", n.cfg.HTTP.Listen); err != nil {
		return fmt.Errorf("http.listen: %w", err)
	}
	socket, streams, err := listenMedia(n.cfg.Media.Listen, n.cfg.SharesPort())
	if err != nil {
		return fmt.Errorf("media.listen: %w", err)
	}
	if streams != nil {
		streams = n.reserveDescriptors(streams, false, nil)
	}
	n.addresses = mediaAddresses{host: n.cfg.Host, bound: socket.LocalAddr().(*net.UDPAddr).AddrPort()}
	n.addresses.shared, n.addresses.web = n.cfg.SharesPort(), n.web.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	_, n.addresses.tlsPort = publicTLS(n.cfg)
	if n.addresses.advertise, err = advertised(n.cfg.Media.Advertise, n.addresses.bound.Port()); err == nil {
		n.addresses.local, err = localAddresses()
	}
	if err == nil {
		n.media, err = media.New(media.Config{
			Conn: socket, TCP: streams, Addresses: n.addresses.offered(), CPU: cputime.CPU, Metrics: n.metrics, Logger: n.logger,
			NewTranscoder: func() (media.Transcoder, error) { return opus.NewTranscoder() },
		})
	}
	if err != nil {
		if streams != nil {
			err = errors.Join(err, streams.Close())
		}
		return errors.Join(fmt.Errorf("media: %w", err), socket.Close())
	}
	n.media.OfferTCP(n.addresses.offeredTCP())
	if n.mesh, err = n.openMesh(id); err != nil {
		return fmt.Errorf("cascade: %w", err)
	}
	return nil
}

// closeSockets closes the sockets opened by openSockets. It is used if the node fails to start.
func (n *Node) closeSockets() error {
	var errs []error
	for _, l := range []net.Listener{n.admin, n.metricsListener, n.web, n.autoscaling.listener} {
		if l != nil {
			errs = append(errs, l.Close())
		}
	}
	if n.media != nil {
		errs = append(errs, n.media.Close())
	}
	return errors.Join(errs...)
}

// socketBuffer is the buffer size requested for UDP sockets, in bytes. It must hold a burst from every session while
// the reader is busy. The kernel may grant less (net.core.rmem_max).
const socketBuffer = 4 << 20

func listenUDP(address string) (*net.UDPConn, error) {
	a, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		return nil, err
	}
	c, err := net.ListenUDP("udp", a)
	if err != nil {
		return nil, err
	}
	return c, errors.Join(c.SetReadBuffer(socketBuffer), c.SetWriteBuffer(socketBuffer))
}

// mediaTries bounds the attempts to bind port 0, because a free UDP port may be in use for TCP.
const mediaTries = 8

// listenMedia opens the media port for UDP and TCP. If the TCP port is shared with HTTP, the listener is nil.
func listenMedia(address string, shared bool) (*net.UDPConn, net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	for try := 1; ; try++ {
		udp, err := listenUDP(address)
		if err != nil || shared {
			return udp, nil, err
		}
		chosen := udp.LocalAddr().(*net.UDPAddr).Port
		tcp, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(chosen)))
		if err == nil {
			return udp, tcp, nil
		}
		_ = udp.Close()
		if port != "0" || try == mediaTries {
			return nil, nil, err
		}
	}
}
