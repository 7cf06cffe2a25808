package memnet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// The defaults of resolv.conf: a resolver sends a query twice, and waits 5 s for each answer.
const (
	dnsAttempts = 2
	dnsTimeout  = 5 * time.Second
)

// FailDNS makes h's lookups of names fail at once, as with SERVFAIL, until restore is called. Calls may overlap.
func (h *Host) FailDNS() (restore func()) {
	return h.net.fault(func(delta int) { h.dnsFailures += delta })
}

// SilenceDNS makes h's name server drop queries until restore is called. A lookup repeats its query after 5 s, and times out after 10 s.
// Calls may overlap, and take precedence over FailDNS.
func (h *Host) SilenceDNS() (restore func()) {
	return h.net.fault(func(delta int) { h.dnsSilences += delta })
}

type wrongRecord struct {
	name string
	to   netip.Addr
}

// Misdirect makes name resolve to the given address on all hosts until restore is called. If calls overlap, the newest one applies.
func (n *Net) Misdirect(name string, to netip.Addr) (restore func()) {
	record := &wrongRecord{name, to}
	return n.fault(func(delta int) {
		if delta > 0 {
			n.wrong = append(n.wrong, record)
		} else {
			n.wrong = slices.DeleteFunc(n.wrong, func(r *wrongRecord) bool { return r == record })
		}
	})
}

// LookupIP implements network.Network.
func (h *Host) LookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	if host == "localhost" {
		return []netip.Addr{loopback}, nil
	}
	for range dnsAttempts {
		if ips, err := h.query(host); ips != nil || err != nil {
			return ips, err
		}
		select {
		case <-ctx.Done():
			return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: ctx.Err().Error(), Name: host, IsTimeout: ctx.Err() == context.DeadlineExceeded}
		case <-time.After(dnsTimeout):
		}
	}
	return nil, &net.DNSError{Err: "i/o timeout", Name: host, IsTimeout: true, IsTemporary: true}
}

// query returns the answer of h's name server. Both results are nil if the server is silent.
func (h *Host) query(name string) ([]netip.Addr, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	switch {
	case h.dnsSilences > 0:
		return nil, nil
	case h.dnsFailures > 0:
		return nil, &net.DNSError{Err: "server misbehaving", Name: name, IsTemporary: true}
	}
	for _, r := range slices.Backward(h.net.wrong) {
		if r.name == name {
			return []netip.Addr{r.to}, nil
		}
	}
	if named := h.net.byName[name]; named != nil {
		return slices.Clone(named.addrs), nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}
