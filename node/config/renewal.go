package config

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Life returns tls.cert_life or its default.
func (t TLS) Life() time.Duration { return cmp.Or(t.CertLife, 365*24*time.Hour) }

// RenewedCert returns the file in which the node stores the renewal of tls.cert.
func (c Config) RenewedCert() string { return filepath.Join(c.Data, "renewed.crt") }

// Renews reports whether a permanent node is known to have a way to renew its certificate.
func (c Config) Renews() bool {
	_, err := os.Stat(c.RenewedCert())
	return c.TLS.CAKey != "" || len(c.TLS.RenewAt) > 0 || err == nil
}

// Alone reports whether the node depends on no other node, and admits none. It can then serve its clients without a valid node certificate.
func (c Config) Alone() bool {
	return len(c.Log.Control)+len(c.Log.Endpoints) == 0 && !c.Log.Grow && !c.seedsOthers() && !c.Admits() && len(c.TLS.RenewAt) == 0
}

// seedsOthers reports whether gossip.seeds lists another node.
func (c Config) seedsOthers() bool {
	return slices.ContainsFunc(c.Gossip.Seeds, func(s string) bool { return s != c.Gossip.Advertise && s != c.Gossip.Listen })
}

// Admits reports whether other nodes can join through this one.
func (c Config) Admits() bool { return c.TLS.CAKey != "" || len(c.Autoscale.Issuers) > 0 }

// JoinAddress returns the address at which other nodes reach autoscale.listen.
func (c Config) JoinAddress() string {
	return advertised(cmp.Or(c.Host, hostOf(c.Gossip.Advertise)), c.Autoscale.Address())
}

// RenewalAddresses returns where the node asks for the renewal of its certificate.
func (c Config) RenewalAddresses() []string {
	all := slices.Clone(c.TLS.RenewAt)
	for _, n := range c.Log.Control {
		all = appendNew(all, withPortOf(n.Client, c.Autoscale.Address()))
	}
	for _, seed := range c.Gossip.Seeds {
		all = appendNew(all, withPortOf(seed, c.Autoscale.Address()))
	}
	return all
}

func (c *Config) checkRenewal(k *checker) {
	if c.TLS.Life() < certLifeMin {
		k.fail("tls.cert_life", "%v is shorter than %v", c.TLS.CertLife, certLifeMin)
	}
	for i, address := range c.TLS.RenewAt {
		k.reach(fmt.Sprintf("tls.renew_at[%d]", i), address)
	}
}

// hostOf returns the host of an address, or "" if it is not host:port.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// withPortOf returns the host of one address with the port of another.
func withPortOf(address, other string) string { return withHost(hostOf(address), other) }

// appendNew appends s to a list that lacks it, unless s is empty.
func appendNew(list []string, s string) []string {
	if s == "" || slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}
