package network

import (
	"context"
	"net"
	"net/netip"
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
		absolute := canonical(q.Name.String())
		for _, name := range []string{strings.TrimSuffix(absolute, "."), absolute} {
			if (q.Type == dnsmessage.TypeA || q.Type == dnsmessage.TypeAAAA) && e.cache.listed(name) {
				e.name = name
				return len(b), nil
			}
		}
	}
	return e.UDPConn.Write(b)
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
	reply := dnsmessage.Message{Header: dnsmessage.Header{ID: e.query.ID, Response: true, RecursionAvailable: true}, Questions: e.query.Questions}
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
