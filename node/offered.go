package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"rotunda/node/config"
)

const (
	offeredMax   = 16              // addresses in an answer (node/media)
	lookEvery    = 5 * time.Second // at the machine's addresses: a laptop changes its network
	resolveEvery = time.Minute     // what host leads to
	resolveMax   = 3 * time.Second // for an answer
)

// place is what is known of where this node's media port is reached.
type place struct {
	advertise []netip.AddrPort // as configured; where there are any, nothing else counts
	host      string           // name or address of the node, as configured; may be empty
	named     []netip.Addr     // what the name leads to
	own       []netip.Addr     // of the machine
	bound     netip.AddrPort   // of the media port
	web       netip.Addr       // the address that http.listen is bound to
	shared    bool             // http.listen is the media port's TCP listener
	tlsPort   uint16           // the public port of http.listen; 0 if the node does not terminate TLS
}

// offeredTCP returns the ICE-TCP candidates that lead to http.listen.
func (p place) offeredTCP() (list []netip.AddrPort) {
	media := p.offered()
	if p.shared {
		list = slices.Clone(media)
	}
	if p.tlsPort == 0 {
		return list
	}
	var ips []netip.Addr
	if p.web.IsUnspecified() || p.web.IsPrivate() { // a private address may be behind the same NAT as the media port
		for _, a := range media {
			ips = append(ips, a.Addr())
		}
	}
	if !p.web.IsUnspecified() {
		ips = append(ips, p.web)
	}
	for _, ip := range ips {
		if a := netip.AddrPortFrom(ip, p.tlsPort); !slices.Contains(list, a) && len(list) < offeredMax {
			list = append(list, a)
		}
	}
	return list
}

// offered decides which addresses browsers are told to send media to, the best first: those configured; else what host leads to, behind a NAT
// too, and the machine's own; of a port that is bound to one address, that one. Loopback is offered where there is nothing else.
func (p place) offered() []netip.AddrPort {
	if len(p.advertise) > 0 {
		return p.advertise
	}
	if ip, err := netip.ParseAddr(p.host); err == nil {
		list := []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), p.bound.Port())}
		for _, own := range p.own { // a mesh for oneself: some browsers do not send to the loopback, others may be offline
			if ip.IsLoopback() && p.bound.Addr().IsUnspecified() && !own.IsLoopback() && own.Is4() == ip.Unmap().Is4() && len(list) < offeredMax {
				list = append(list, netip.AddrPortFrom(own, p.bound.Port()))
			}
		}
		return list
	}
	all := slices.DeleteFunc(slices.Clone(p.named), netip.Addr.IsLoopback) // a machine's own name often leads there
	bound := p.bound.Addr().Unmap()
	if bound.IsUnspecified() {
		own := slices.Clone(p.own)
		slices.SortStableFunc(own, func(a, b netip.Addr) int { return cmp.Compare(distance(a), distance(b)) })
		if i := slices.IndexFunc(own, netip.Addr.IsLoopback); i >= 0 && i+len(all) > 0 {
			own = own[:i]
		}
		all = append(all, own...)
	} else {
		all = append(all, bound)
	}
	var list []netip.AddrPort
	for _, ip := range all {
		a := netip.AddrPortFrom(ip.Unmap(), p.bound.Port())
		heard := a.Addr().Is4() == bound.Is4() || bound == netip.IPv6Unspecified()
		if heard && !slices.Contains(list, a) && len(list) < offeredMax {
			list = append(list, a)
		}
	}
	return list
}

// distance puts an address that everybody can reach before one of a network, and this machine's own loop last.
func distance(a netip.Addr) int {
	switch {
	case a.IsLoopback():
		return 2
	case a.IsPrivate():
		return 1
	}
	return 0
}

// advertised reads media.advertise: addresses, with or without a port.
func advertised(configured []string, port uint16) (list []netip.AddrPort, err error) {
	for _, a := range configured {
		ap, err := netip.ParseAddrPort(a)
		if err != nil {
			ip, err := netip.ParseAddr(a)
			if err != nil {
				return nil, fmt.Errorf("media.advertise: %w", err)
			}
			ap = netip.AddrPortFrom(ip, port)
		}
		list = append(list, ap)
	}
	return list, nil
}

// ownAddresses are the machine's, without those that count on one wire only.
func ownAddresses() (list []netip.Addr, err error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("the machine's addresses: %w", err)
	}
	for _, a := range all {
		if p, ok := a.(*net.IPNet); ok && (p.IP.IsGlobalUnicast() || p.IP.IsLoopback()) {
			ip, _ := netip.AddrFromSlice(p.IP)
			list = append(list, ip.Unmap())
		}
	}
	return list, nil
}

// lookUp finds out what host leads to, where it is a name; what it led to before stays where nobody answers.
func (p *place) lookUp(ctx context.Context) error {
	if _, err := netip.ParseAddr(p.host); p.host == "" || err == nil || len(p.advertise) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveMax)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", p.host)
	if err != nil {
		return fmt.Errorf("host: %w", err)
	}
	for i, ip := range found {
		found[i] = ip.Unmap()
	}
	slices.SortStableFunc(found, netip.Addr.Compare) // name servers change the order
	p.named = found
	return nil
}

// CheckMedia says what keeps browsers from sending media to a node of this configuration, as far as that can be known before it runs: host is a
// name that leads nowhere.
func CheckMedia(ctx context.Context, cfg config.Config) error {
	p := place{host: cfg.Host}
	if len(cfg.Media.Advertise) > 0 {
		return nil
	}
	err := p.lookUp(ctx)
	if err == nil && len(p.named) > 0 && !slices.ContainsFunc(p.named, func(a netip.Addr) bool { return !a.IsLoopback() }) {
		err = fmt.Errorf("host: %s leads to %s here", p.host, p.named[0])
	}
	if err != nil {
		return fmt.Errorf("media.advertise: needed where others do not reach this machine by its own addresses: %w", err)
	}
	return nil
}

// keepOffered offers newcomers the addresses that there are: a laptop's change with its network. It begins before the doors open.
func (n *Node) keepOffered(ctx context.Context) error {
	if err := CheckMedia(ctx, n.cfg); err != nil && ctx.Err() == nil {
		n.logger.Warn("browsers are offered the machine's own addresses only", "why", err)
	}
	p := n.place // from here on this goroutine's
	var offered []netip.AddrPort
	for began := time.Now(); ; {
		if len(p.named) == 0 || time.Since(began) >= resolveEvery {
			began = time.Now()
			_ = p.lookUp(ctx) // what it led to before is offered meanwhile
		}
		own, err := ownAddresses()
		if err == nil {
			p.own = own
		}
		if now := p.offered(); len(now) > 0 && !slices.Equal(now, offered) {
			if offered != nil {
				n.logger.Info("media addresses changed", "now", now)
			}
			offered = now
			n.media.OfferTCP(p.offeredTCP())
			if err := n.media.Offer(now); err != nil {
				n.logger.Warn("media addresses stay as they were", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(lookEvery):
		}
	}
}
