package network

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/net/dns/dnsmessage"
)

// etcd dials its peers through net.DefaultResolver, and offers no way to replace it. This file therefore lets a Cache answer
// that resolver's queries. System has its own resolver, so the Cache does not query itself.

// processCache is the Cache that serves net.DefaultResolver, or nil.
var processCache atomic.Pointer[Cache]

func init() { net.DefaultResolver.Dial = dialNameServer } // a later assignment would race with lookups

// ServeDefaultResolver makes c answer the queries of net.DefaultResolver for the listed hosts, until Close. It replaces any other Cache.
func (c *Cache) ServeDefaultResolver() {
	c.list()
	processCache.Store(c)
}

func dialNameServer(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	udp, ok := conn.(*net.UDPConn)
	c := processCache.Load()
	if !ok || c == nil {
		return conn, err
	}
	return &cachedExchange{UDPConn: udp, cache: c, lookup: func(name string) ([]netip.Addr, error) { return c.LookupIP(ctx, name) }}, nil
}

// cachedExchange is a connection to a name server for one query. If the query is for a listed host, nothing is sent.
type cachedExchange struct {
	*net.UDPConn
	cache  *Cache
	lookup func(name string) ([]netip.Addr, error)

	name  string // the listed host; empty if the query was sent
	query dnsmessage.Message
}

func (e *cachedExchange) Write(b []byte) (int, error) {
	if e.query.Unpack(b) == nil && len(e.query.Questions) == 1 {
		q := e.query.Questions[0]
		for _, name := range namesBehind(canonical(q.Name.String()), searchDomains()) {
			if (q.Type == dnsmessage.TypeA || q.Type == dnsmessage.TypeAAAA) && e.cache.listed(name) {
				e.name = name
				return len(b), nil
			}
		}
	}
	return e.UDPConn.Write(b)
}

// namesBehind returns the host names for which a resolver may query an absolute name. With the option ndots, as in a Kubernetes pod, it
// appends each search domain before it tries the name itself. The Cache's own lookup follows the same rules, so its answer is valid for all of them.
func namesBehind(absolute string, domains []string) []string {
	names := []string{strings.TrimSuffix(absolute, "."), absolute}
	for _, domain := range domains {
		if name, ok := strings.CutSuffix(names[0], "."+domain); ok {
			names = append(names, name)
		}
	}
	return names
}

// readResolvConf reads the resolver's configuration file. Tests replace it while lookups may run.
var readResolvConf atomic.Pointer[func() []byte]

func init() {
	readResolvConf.Store(new(func() []byte {
		conf, _ := os.ReadFile("/etc/resolv.conf") // it may be missing
		return conf
	}))
}

// searchDomains returns the domains that Go's resolver appends, in lower case and without a final dot.
func searchDomains() (domains []string) {
	for line := range strings.Lines(string((*readResolvConf.Load())())) {
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "search" || f[0] == "domain") {
			domains = f[1:] // the last line wins
		}
	}
	if len(domains) == 0 {
		host, _ := os.Hostname() // without one, there is no domain
		_, domain, _ := strings.Cut(host, ".")
		domains = strings.Fields(domain)
	}
	for i, domain := range domains {
		domains[i] = strings.ToLower(strings.TrimSuffix(domain, "."))
	}
	return domains
}

func (e *cachedExchange) Read(b []byte) (int, error) {
	if e.name == "" {
		return e.UDPConn.Read(b)
	}
	ips, err := e.lookup(e.name)
	if err != nil {
		return 0, err
	}
	q := e.query.Questions[0]
	reply := dnsmessage.Message{ID: e.query.ID, Response: true, RecursionAvailable: true, Questions: e.query.Questions}
	for _, ip := range ips {
		answer := dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}}
		switch {
		case ip.Is4() != (q.Type == dnsmessage.TypeA):
			continue
		case ip.Is4():
			answer.Body = &dnsmessage.AResource{A: ip.As4()}
		default:
			answer.Body = &dnsmessage.AAAAResource{AAAA: ip.As16()}
		}
		reply.Answers = append(reply.Answers, answer)
	}
	packed, err := reply.Pack()
	return copy(b, packed), err
}
