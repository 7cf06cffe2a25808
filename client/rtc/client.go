// Package rtc is the client half of WebRTC: the speakers and listeners of terminal commands and tests. Package media is the
// server.
package rtc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"rotunda/client/whip"
	"rotunda/internal/network"
	"rotunda/internal/wait"
)

// HTTPError is any answer other than the expected one.
type HTTPError = whip.Error

// ClientConfig says where a Publisher or Player connects to, and how.
type ClientConfig struct {
	URL    string       // the WHIP or WHEP endpoint
	Token  string       // bearer token; empty: none is sent
	HTTP   *http.Client // nil: one with sensible time-outs
	Tracks int          // players: audio tracks to ask for, 1 to edge.SlotsMax; 0 means 1
	Logger *slog.Logger // nil: silent

	// MediaTimeout, if not zero, limits the time from the answer until the media connection is up.
	MediaTimeout time.Duration

	// Guard, if not nil, wraps the HTTP transport; see api.Client.Guard.
	Guard func(http.RoundTripper) http.RoundTripper
	// Network, if not nil, replaces the system's network. Media then uses only UDP.
	Network network.Network
}

// goodbyeMax is how long saying goodbye may delay a client that leaves.
const goodbyeMax = 2 * time.Second

// client is what Publisher and Player share: a peer connection and the HTTP resource of the session.
type client struct {
	cfg      ClientConfig
	http     *whip.Client
	pc       *webrtc.PeerConnection
	resource string // URL of the session
	node     string // URL of the endpoint that answered, after redirects
	name     string // see Name

	connected chan struct{} // closed when DTLS is up
	upOnce    sync.Once
	readers   group
	done      chan struct{} // closed when the connection is lost or closed
	doneOnce  sync.Once
	closeOnce sync.Once
}

// dial connects and returns when DTLS is up. prepare adds tracks to c.pc before the offer is made.
func dial(ctx context.Context, cfg ClientConfig, prepare func(*client) error) (*client, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	c := &client{cfg: cfg, http: whip.NewOn(cfg.Network, cfg.URL, cfg.Token, cfg.HTTP, 1), connected: make(chan struct{}), done: make(chan struct{})}
	if cfg.Guard != nil {
		c.http.HTTP.Transport = cfg.Guard(c.http.HTTP.Transport)
	}
	if err := c.connect(ctx, prepare); err != nil {
		c.close(context.WithoutCancel(ctx))
		return nil, err
	}
	return c, nil
}

func (c *client) connect(ctx context.Context, prepare func(*client) error) (err error) {
	if c.pc, err = c.newPeerConnection(); err != nil {
		return err
	}
	c.pc.OnConnectionStateChange(func(state webrtc.PeerConnectionState) {
		switch state {
		case webrtc.PeerConnectionStateConnected:
			c.upOnce.Do(func() { close(c.connected) })
		case webrtc.PeerConnectionStateFailed, webrtc.PeerConnectionStateClosed:
			c.lost()
		}
	})
	if err := prepare(c); err != nil {
		return err
	}
	offer, err := c.pc.CreateOffer(nil)
	if err != nil {
		return err
	}
	gathered := webrtc.GatheringCompletePromise(c.pc)
	if err := c.pc.SetLocalDescription(offer); err != nil {
		return err
	}
	if !wait.Receive(ctx, gathered) {
		return ctx.Err()
	}
	opened, err := c.http.Open(ctx, c.pc.LocalDescription().SDP)
	if err != nil {
		return err
	}
	c.resource, c.node, c.name = opened.Resource, opened.Endpoint, opened.Name
	answer, tcp := splitTCP(opened.Answer)
	if err := c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}); err != nil {
		return fmt.Errorf("invalid SDP answer from %s: %v", c.node, err)
	}
	return c.awaitMedia(ctx, tcp)
}

// NoMediaError means that a node accepted a session, but that no media connection came up.
type NoMediaError struct {
	Node string // the URL of the endpoint that answered
	Err  error  // why the client stopped waiting; may be nil
}

func (e *NoMediaError) Error() string {
	return e.Node + " answered, but no media connection to it came up: is its media port open to UDP or TCP?"
}

func (e *NoMediaError) Unwrap() error { return e.Err }

// awaitMedia waits until DTLS is up. It tries the TCP candidates if UDP has not connected after udpHeadStart.
func (c *client) awaitMedia(ctx context.Context, tcp []string) error {
	if c.cfg.MediaTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.cfg.MediaTimeout)
		defer cancel()
	}
	fallback := time.NewTimer(udpHeadStart)
	defer fallback.Stop()
	for {
		select {
		case <-c.connected:
			return nil
		case <-c.done:
			return &NoMediaError{Node: c.node}
		case <-ctx.Done():
			return &NoMediaError{Node: c.node, Err: ctx.Err()}
		case <-fallback.C:
			c.tryTCP(tcp)
		}
	}
}

// newPeerConnection makes a full ICE agent that also reaches servers on this machine.
func (c *client) newPeerConnection() (*webrtc.PeerConnection, error) {
	media, err := mediaEngine()
	if err != nil {
		return nil, err
	}
	var settings webrtc.SettingEngine
	settings.LoggerFactory = pionLogs{c.cfg.Logger}
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	networks := []webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6}
	if c.cfg.Network == nil { // pion dials TCP on the system's network only
		networks = append(networks, webrtc.NetworkTypeTCP4, webrtc.NetworkTypeTCP6)
	}
	settings.SetNetworkTypes(networks)
	settings.SetICETimeouts(disconnectedAfter, failedAfter, keepaliveEvery)
	settings.SetSRTPProtectionProfiles(srtpProfiles...)
	// Checks go out as soon as there are candidates; the server has only host candidates to wait for.
	settings.SetHostAcceptanceMinWait(0)
	settings.SetPrflxAcceptanceMinWait(0)
	if c.cfg.Network != nil {
		settings.SetNet(pionNet{host: c.cfg.Network})
	}
	if onThisMachine(c.cfg.URL) {
		settings.SetIncludeLoopbackCandidate(true)
	}
	api := webrtc.NewAPI(webrtc.WithMediaEngine(media), webrtc.WithInterceptorRegistry(clientReports(c.cfg.Logger)), webrtc.WithSettingEngine(settings))
	return api.NewPeerConnection(webrtc.Configuration{BundlePolicy: webrtc.BundlePolicyMaxBundle, RTCPMuxPolicy: webrtc.RTCPMuxPolicyRequire})
}

func onThisMachine(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		return ip.IsLoopback()
	}
	return u.Hostname() == "localhost"
}

func (c *client) lost() { c.doneOnce.Do(func() { close(c.done) }) }

// close says goodbye if the server ever answered, and frees everything. ctx and goodbyeMax bound the goodbye.
func (c *client) close(ctx context.Context) error {
	var err error
	c.closeOnce.Do(func() {
		if c.resource != "" {
			ctx, cancel := context.WithTimeout(ctx, goodbyeMax)
			defer cancel()
			err = c.http.Delete(ctx, c.resource)
		}
		if c.pc != nil {
			err = errors.Join(err, c.closePeer())
		}
		c.http.Close()
		c.lost()
	})
	return err
}

// closeMax bounds the wait for pion to close a connection.
const closeMax = 10 * time.Second

// closePeer closes the peer connection and waits for its readers. pion reports a connection before it accepts RTCP
// streams, and deadlocks if RTCP and Close both arrive in between. Such a connection is abandoned after closeMax.
func (c *client) closePeer() error {
	closed := make(chan error, 1)
	go func() {
		err := c.pc.GracefulClose()
		c.readers.wait()
		closed <- err
	}()
	timeout := time.NewTimer(closeMax)
	defer timeout.Stop()
	select {
	case err := <-closed:
		return err
	case <-timeout.C:
		c.cfg.Logger.Debug("abandoned a peer connection that did not close")
		return nil
	}
}

// Why asks the node why it ended a session, and returns one of package whip's reasons, or "".
func (c *client) Why(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, goodbyeMax)
	defer cancel()
	why, _ := c.http.End(ctx, c.resource) // a node that is gone has no reason
	return why
}

// NodeURL returns the endpoint that answered, after redirects.
func (c *client) NodeURL() string { return c.node }

// SessionURL returns the URL of the session's resource.
func (c *client) SessionURL() string { return c.resource }

// Came counts the bytes received from the server, without path checks. A live server sends something every 140 ms.
func (c *client) Came() (bytes uint64) {
	for _, transceiver := range c.pc.GetTransceivers() { // all tracks share one transport (BUNDLE)
		if r := transceiver.Receiver(); r != nil && r.Transport() != nil {
			return r.Transport().ICETransport().Stats().BytesReceived
		}
		if s := transceiver.Sender(); s != nil && s.Transport() != nil {
			return s.Transport().ICETransport().Stats().BytesReceived
		}
	}
	return 0
}

// Done is closed when the connection is lost or closed.
func (c *client) Done() <-chan struct{} { return c.done }
