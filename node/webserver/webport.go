package webserver

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rotunda/internal/weburl"
	"rotunda/node/config"
	"rotunda/node/media/portmux"
	"rotunda/node/media/turn"
	"rotunda/node/media/whip"
)

// webPort serves the TCP port of http.listen. If the node terminates TLS, the port also carries ICE-TCP and TURN over
// TLS. If it is the media port as well, it carries ICE-TCP even without TLS.
type webPort struct {
	listener net.Listener
	mux      *portmux.Mux // nil if the port carries HTTP only
	relay    *turn.Server
	relays   whip.Relays // how clients reach relay; zero without TLS
}

func (s *server) newWebPort() webPort {
	secure := s.TLS
	if secure == nil && !s.Node.SharesPort() {
		return webPort{listener: s.Listen(nil)}
	}
	p := webPort{relay: turn.New(s.Media)}
	if host, port := PublicTLS(s.Node); port != 0 {
		p.relays = whip.Relays{URLs: []string{"turns:" + net.JoinHostPort(host, strconv.Itoa(int(port))) + "?transport=tcp"}, Secret: p.relay.Secret()}
		secure.GetCertificate = withDefaultNames(secure.GetCertificate, host, weburl.Hostname(s.Node.HTTP.PublicURL))
	}
	p.mux = portmux.New(portmux.Config{Listener: s.Listen(secure), TLS: secure, ICE: s.Media.ServeTCP, TURN: p.relay.Serve, HTTP2: s.connections.countHTTP2})
	p.listener = p.mux
	return p
}

// serve serves the port until s is shut down.
func (p webPort) serve(s *http.Server) error {
	if p.mux == nil {
		return s.Serve(p.listener)
	}
	routed := make(chan struct{})
	go func() {
		defer close(routed)
		p.mux.Run()
	}()
	err := s.Serve(p.listener) // closes the mux
	<-routed
	return err
}

// close ends the relay's connections.
func (p webPort) close() {
	if p.relay != nil {
		p.relay.Close()
	}
}

// PublicTLS returns the host and port at which clients connect to the node over TLS. The port is 0 if the node does not
// terminate TLS itself.
func PublicTLS(cfg config.Config) (host string, port uint16) {
	u, err := url.Parse(cfg.HTTP.URL)
	if err != nil || u.Scheme != "https" || cfg.HTTP.Cert == "" && len(cfg.ACME.Hosts) == 0 {
		return "", 0
	}
	number, err := strconv.ParseUint(cmp.Or(u.Port(), "443"), 10, 16)
	if err != nil {
		return "", 0
	}
	return u.Hostname(), uint16(number)
}

type getCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// withDefaultNames returns the certificate for the node's own name to clients that send no SNI, as some TURN clients do. A CDN or a load
// balancer may send a name of its own. It gets the certificate for the public name, or for the node's name if there is none.
func withDefaultNames(get getCertificate, own, public string) getCertificate {
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		named := func(name string) (*tls.Certificate, error) {
			renamed := *hello
			renamed.ServerName = name
			return get(&renamed)
		}
		asked := cmp.Or(hello.ServerName, own)
		c, err := named(asked)
		if err == nil || strings.EqualFold(asked, own) || strings.EqualFold(asked, public) {
			return c, err
		}
		for _, name := range []string{public, own} {
			if c, err := named(name); err == nil {
				return c, nil
			}
		}
		return nil, err
	}
}
