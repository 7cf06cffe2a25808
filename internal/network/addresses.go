package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"rotunda/internal/wait"
)

// attemptDelay is the head start of one connection attempt over the next (RFC 8305 §5).
const attemptDelay = 250 * time.Millisecond

// Resolve returns all addresses of host:port, at least one. IPv4 addresses come first, and are unmapped. If the host is empty,
// the result is the unspecified address.
func Resolve(ctx context.Context, n Network, address string) (all []netip.AddrPort, err error) {
	if ap, err := netip.ParseAddrPort(address); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())}, nil
	}
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "udp", service) // reads only local tables
	if err != nil {
		return nil, err
	}
	ips := []netip.Addr{netip.IPv4Unspecified()}
	if host != "" {
		if ips, err = n.LookupIP(ctx, host); err != nil {
			return nil, err
		}
	}
	for _, ip := range ips {
		all = append(all, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	slices.SortStableFunc(all, func(a, b netip.AddrPort) int { return a.Addr().BitLen() - b.Addr().BitLen() })
	return all, nil
}

// ResolveUDP returns the first result of Resolve.
func ResolveUDP(ctx context.Context, n Network, address string) (netip.AddrPort, error) {
	all, err := Resolve(ctx, n, address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return all[0], nil
}

// Prefer returns a copy of addrs that begins with first, if addrs contains it, followed by an address of the other family.
func Prefer(addrs []netip.AddrPort, first netip.AddrPort) []netip.AddrPort {
	addrs = slices.Clone(addrs)
	if i := slices.Index(addrs, first); i > 0 {
		addrs[0], addrs[i] = addrs[i], addrs[0]
	}
	if i := slices.IndexFunc(addrs, func(a netip.AddrPort) bool { return a.Addr().Is4() != addrs[0].Addr().Is4() }); i > 1 {
		addrs[1], addrs[i] = addrs[i], addrs[1]
	}
	return addrs
}

// Race connects to one of addrs, which must not be empty. It tries them in order, and starts the next attempt when one fails or
// takes long (Happy Eyeballs). It passes surplus connections to discard. If all attempts fail, the error wraps each failure.
func Race[C any](ctx context.Context, addrs []netip.AddrPort, dial func(context.Context, netip.AddrPort) (C, error), discard func(C)) (conn C, err error) {
	if len(addrs) == 1 {
		return dial(ctx, addrs[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var other C
	var otherErr error
	failed, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		wait.Either(ctx, failed, time.After(attemptDelay))
		if otherErr = context.Cause(ctx); otherErr != nil {
			return
		}
		if other, otherErr = Race(ctx, addrs[1:], dial, discard); otherErr == nil {
			cancel()
		}
	}()
	if conn, err = dial(ctx, addrs[0]); err == nil {
		cancel()
	} else {
		close(failed)
	}
	<-done
	switch {
	case err != nil && otherErr != nil:
		return conn, fmt.Errorf("%w; %w", err, otherErr)
	case err != nil:
		return other, nil
	case otherErr == nil:
		discard(other)
	}
	return conn, nil
}
