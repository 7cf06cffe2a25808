// Package portcheck tries a node's public ports from its own machine, at the addresses that clients use.
//
// A running node answers the requests itself. If the node is stopped, the probes listen on its ports instead.
package portcheck

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"rotunda/internal/dependency"
	"rotunda/internal/localsocket"
	"rotunda/internal/network"
	"rotunda/node/config"
	"rotunda/node/internal/candidates"
	"rotunda/node/media/stun"
	"rotunda/node/ops/admin"
)

const (
	timeout = 3 * time.Second
	// tries is the number of datagrams that are sent within the timeout.
	tries = 6
)

type checker struct {
	cfg   config.Config
	net   network.Network
	local localsocket.Sockets
}

// Probes returns the probes of the web port and of the media port.
func Probes(cfg config.Config, n network.Network, local localsocket.Sockets) []dependency.Probe {
	c := checker{cfg, n, local}
	return []dependency.Probe{{Kind: dependency.Port, Name: cfg.HTTP.URL, Try: c.web}, {Kind: dependency.Port, Name: "media", Try: c.media}}
}

// transport returns a transport that uses no proxy.
func (c checker) transport() *http.Transport {
	transport := network.Transport(c.net)
	transport.Proxy, transport.DisableKeepAlives = nil, true
	return transport
}

// getJSON decodes a response of any status.
func getJSON(ctx context.Context, transport http.RoundTripper, address string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if json.NewDecoder(io.LimitReader(response.Body, 4<<10)).Decode(into) != nil {
		return fmt.Errorf("another server responds with HTTP status %d", response.StatusCode)
	}
	return nil
}

// running asks the node for the credentials of its media port, and reports whether it responds.
func (c checker) running(ctx context.Context) (a admin.PortAccess, ok bool) {
	address := c.cfg.Admin.Listen
	if host, port, err := net.SplitHostPort(address); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	err := getJSON(ctx, admin.Transport{TCP: c.transport(), Local: c.local}, "http://"+address+admin.PortCheck.Path(), &a)
	return a, err == nil && a.Password != ""
}

func cannotListen(key string, err error) error {
	return &dependency.Fault{Cause: dependency.Configuration, Key: key, Remedy: "check " + key + ", the user's permission and which program has the port", Err: err}
}

func (c checker) web(ctx context.Context) (string, error) {
	keys := dependency.Keys{Address: "http.url"}
	if _, running := c.running(ctx); running {
		var body struct{ Ready *bool }
		err := getJSON(ctx, c.transport(), c.cfg.HTTP.URL+"/readyz", &body)
		if err == nil && body.Ready == nil {
			err = errors.New("another server responds")
		}
		return "the node responds", keys.Fault(err)
	}
	l, err := c.net.Listen(c.cfg.HTTP.Listen)
	if err != nil {
		return "", cannotListen("http.listen", err)
	}
	defer l.Close()
	u, err := url.Parse(c.cfg.HTTP.URL)
	if err != nil {
		return "", err
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	}
	conn, err := c.net.Dial(ctx, u.Host, network.DialOptions{Timeout: timeout})
	if err != nil {
		return "", keys.Fault(err)
	}
	return "the port is free and reachable; start the node to check HTTP and TLS too", conn.Close()
}

func (c checker) media(ctx context.Context) (string, error) {
	addresses, err := candidates.Public(ctx, c.net, c.cfg)
	if err != nil {
		return "", dependency.Keys{Address: "media.advertise"}.Fault(err)
	}
	access, running := c.running(ctx)
	if d := access.Fault; d.Error != "" {
		return "", &dependency.Fault{Cause: d.Cause, Key: d.Key, Remedy: d.Remedy, Err: errors.New(d.Error)}
	}
	if !running {
		if f := candidates.CheckReach(ctx, c.net, c.cfg); f != nil {
			return "", f
		}
		conn, err := c.net.ListenPacket(c.cfg.Media.Listen)
		if err != nil {
			return "", cannotListen("media.listen", err)
		}
		access = admin.PortAccess{Username: "check", Password: rand.Text()}
		var answering sync.WaitGroup
		defer answering.Wait()
		defer conn.Close()
		answering.Go(func() { answer(conn, access) })
	}
	for _, to := range addresses {
		if err := c.request(to, access); err != nil {
			return "", &dependency.Fault{
				Cause: dependency.Unreachable, Key: "media.advertise", Err: fmt.Errorf("UDP %s: %w", to, err),
				Remedy: "check media.advertise, and that the firewall, any NAT and any container pass this port's UDP to the node",
			}
		}
	}
	return fmt.Sprintf("reachable over UDP at %v", addresses), nil
}

// answer responds to the authentic requests that conn receives, until it is closed.
func answer(conn net.PacketConn, a admin.PortAccess) {
	for b := make([]byte, 1500); ; {
		n, from, err := conn.ReadFrom(b)
		if err != nil {
			return
		}
		if r, ok := stun.Parse(b[:n]); ok && r.Authentic(a.Password) {
			_, _ = conn.WriteTo(stun.AppendSuccess(nil, r.ID, from.(*net.UDPAddr).AddrPort(), a.Password), from) // the request is repeated
		}
	}
}

// request returns nil when a STUN request to an address has been answered.
func (c checker) request(to netip.AddrPort, a admin.PortAccess) error {
	conn, err := c.net.ListenPacket(":0")
	if err != nil {
		return err
	}
	defer conn.Close()
	id, b := stun.TransactionID([]byte(rand.Text())), make([]byte, 1500)
	for range tries {
		_, err := conn.WriteTo(stun.AppendRequest(nil, id, a.Username, a.Password, false), net.UDPAddrFromAddrPort(to))
		if err = errors.Join(err, conn.SetReadDeadline(time.Now().Add(timeout/tries))); err != nil {
			return err
		}
		if n, _, err := conn.ReadFrom(b); err == nil && stun.IsSuccess(b[:n], id, a.Password) {
			return nil
		}
	}
	return fmt.Errorf("no response within %v", timeout)
}
