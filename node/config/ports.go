package config

import (
	"net"
	"net/netip"
	"strconv"
)

// SharesPort reports whether http.listen and media.listen name the same TCP port. The node then listens once, at
// http.listen, and serves both HTTP and ICE-TCP there.
func (c *Config) SharesPort() bool { return overlap(c.HTTP.Listen, c.Media.Listen) }

// overlap reports whether two listen addresses of one protocol cannot both be bound.
func overlap(a, b string) bool {
	x, okA := listenAddress(a)
	y, okB := listenAddress(b)
	if !okA || !okB || x.Port() == 0 || x.Port() != y.Port() {
		return false
	}
	return x.Addr() == y.Addr() || x.Addr().IsUnspecified() || y.Addr().IsUnspecified() // package net binds a wildcard in both families
}

func listenAddress(address string) (_ netip.AddrPort, ok bool) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, false
	}
	switch host {
	case "":
		host = "::"
	case "localhost":
		host = "127.0.0.1"
	}
	ip, ipErr := netip.ParseAddr(host)
	number, portErr := strconv.ParseUint(port, 10, 16)
	return netip.AddrPortFrom(ip.Unmap(), uint16(number)), ipErr == nil && portErr == nil
}

// checkConflicts reports listen addresses that would fail at startup because they use the same port.
func (c *Config) checkConflicts(k *checker) {
	type socket struct{ key, network, address string }
	sockets := []socket{
		{"http.listen", "tcp", c.HTTP.Listen}, {"media.listen", "udp", c.Media.Listen},
	}
	if !c.SharesPort() {
		sockets = append(sockets, socket{"media.listen", "tcp", c.Media.Listen})
	}
	sockets = append(sockets, []socket{
		{"cascade.listen", "udp", c.Cascade.Listen}, {"gossip.listen", "udp", c.Gossip.Listen}, {"gossip.listen", "tcp", c.Gossip.Listen},
		{"admin.listen", "tcp", c.Admin.Listen}, {"admin.metrics_listen", "tcp", c.Admin.MetricsListen},
		{"log.listen_peer", "tcp", c.Log.ListenPeer}, {"log.listen_client", "tcp", c.Log.ListenClient},
	}...)
	if c.Admits() {
		sockets = append(sockets, socket{"autoscale.listen", "tcp", c.Autoscale.Address()})
	}
	reported := map[string]bool{}
	for i, s := range sockets {
		for _, earlier := range sockets[:i] {
			if s.network == earlier.network && overlap(s.address, earlier.address) && !reported[s.key] {
				reported[s.key] = true
				k.fail(s.key, "%q conflicts with %s", s.address, earlier.key)
			}
		}
	}
}
