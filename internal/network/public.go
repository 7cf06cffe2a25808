package network

import (
	"context"
	"net/netip"
	"slices"
	"strings"
)

// sharedSpace is the range of carrier-grade NAT and of many VPNs (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// IsPublic reports whether ip can be reached from the internet.
func IsPublic(ip netip.Addr) bool {
	ip = ip.Unmap()
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && !sharedSpace.Contains(ip)
}

// PublicAddresses returns the public addresses at which other machines find a host. If the real machine knows only private
// ones, it also asks its name servers, because /etc/hosts may hide their answer.
func PublicAddresses(ctx context.Context, n Network, host string) ([]netip.Addr, error) {
	found, err := n.LookupIP(ctx, host)
	_, notLiteral := netip.ParseAddr(host)
	if n == System() && err == nil && notLiteral != nil && strings.Contains(host, ".") && !slices.ContainsFunc(found, isPublicOrLoopback) {
		for _, server := range nameServers() {
			var answer []netip.Addr
			if answer, err = queryAddresses(ctx, server, host); slices.ContainsFunc(answer, IsPublic) {
				found, err = answer, nil
				break
			}
		}
	}
	var public []netip.Addr
	for _, ip := range found {
		if IsPublic(ip) {
			public = append(public, ip.Unmap())
		}
	}
	return public, err
}

// LookupIP has already bypassed /etc/hosts for a loopback address, if that was necessary.
func isPublicOrLoopback(ip netip.Addr) bool { return IsPublic(ip) || ip.IsLoopback() }
