package api

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"net/netip"
	"slices"

	"rotunda"
	"rotunda/control/room"
)

// sharedSpace is the range of carrier-grade NAT (RFC 6598), which clusters and VPNs also use internally.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

type proxiedKey struct{}

// NoteProxy returns r's context, which records whether r's forwarding headers show that address belongs to a proxy. Call it before
// removing those headers.
func NoteProxy(r *http.Request, address netip.Addr) context.Context {
	return context.WithValue(r.Context(), proxiedKey{}, forwardedBy(r, address))
}

// forwardedBy reports whether a request that came from address names another client in a forwarding header.
func forwardedBy(r *http.Request, address netip.Addr) bool {
	var hops []string
	switch h := r.Header; {
	case h.Get("X-Forwarded-For") != "":
		hops = forwardedFor(h.Values("X-Forwarded-For"))
	case h.Get("Forwarded") != "":
		hops = forwarded(h.Values("Forwarded"))
	case h.Get("X-Real-IP") != "":
		hops = h.Values("X-Real-IP")
	default:
		return false
	}
	client, _ := hopAddress(hops[0])
	return client != address.Unmap().WithZone("")
}

// isClientAddress reports whether a request's address can tell its client from others. That excludes a proxy which names another client.
// A proxy that adds no header, such as Docker's or a Kubernetes service, has a private address or that of a node's machine.
func (a *Router) isClientAddress(r *http.Request) bool {
	address := a.cfg.Address(r).Unmap().WithZone("")
	proxied, noted := r.Context().Value(proxiedKey{}).(bool)
	if !noted {
		proxied = forwardedBy(r, address)
	}
	isNode := func(m rotunda.Member) bool {
		own, _ := hopAddress(m.Addresses.Cascade)
		return own == address
	}
	return !proxied && address.IsGlobalUnicast() && !address.IsPrivate() && !sharedSpace.Contains(address) && !slices.ContainsFunc(a.cfg.Mesh.Members(), isNode)
}

// networkOf returns the value of room.Actor.Network for a request. Its key is derived from the token key, which is not in the control log.
// The hash therefore reveals no address to a reader of the log, and cannot be compared between unrelated rooms.
func (a *Router) networkOf(ctx context.Context, s *room.State) string {
	address := AddressOf(ctx)
	if address == "" || !a.isClientAddress(exchangeOf(ctx).r) {
		return ""
	}
	sum := a.keys.Load().derivedSigner().Digest("network", cmp.Or(s.Series.ID(), string(s.ID))+" "+address)
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}
