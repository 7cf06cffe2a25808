package network

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// Cloud images map the machine's own name to a loopback address in /etc/hosts at every boot. A node needs the address at which
// other machines reach it, which behind NAT only DNS knows. Package net cannot skip /etc/hosts, so this file queries DNS itself.

// queryTimeout limits the wait for one name server.
const queryTimeout = 2 * time.Second

// IsHostnameAlias reports whether ip is 127.0.1.1, to which Debian and Ubuntu map the machine's name.
func IsHostnameAlias(ip netip.Addr) bool { return ip.Unmap() == netip.AddrFrom4([4]byte{127, 0, 1, 1}) }

// shadowed reports whether found contains a loopback address only because name is the machine's own domain name.
func shadowed(name, hostname string, found []netip.Addr) bool {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	label, domain, _ := strings.Cut(name, ".")
	if _, err := netip.ParseAddr(name); err == nil || domain == "" || label == "localhost" {
		return false
	}
	if slices.Contains([]string{".localhost", ".localdomain", ".local"}, path.Ext(name)) {
		return false
	}
	own, _, _ := strings.Cut(strings.ToLower(hostname), ".")
	return slices.ContainsFunc(found, func(ip netip.Addr) bool { return IsHostnameAlias(ip) || ip.IsLoopback() && label == own })
}

func withoutLoopback(ips []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), netip.Addr.IsLoopback)
}

// unshadow returns the other addresses of a shadowed name, from found or else from the name servers. It returns found if DNS
// has none. A failure of DNS is an error, so that a node never advertises loopback because of an outage.
func unshadow(ctx context.Context, name string, found []netip.Addr, servers []netip.AddrPort) ([]netip.Addr, error) {
	if others := withoutLoopback(found); len(others) > 0 {
		return others, nil
	}
	var failure error
	for _, server := range servers {
		ips, err := queryAddresses(ctx, server, name)
		switch others := withoutLoopback(ips); {
		case len(others) > 0:
			return others, nil
		case err != nil:
			failure = err
		case len(ips) == 0:
			return found, nil
		}
	}
	if failure != nil {
		return nil, fmt.Errorf("%s is %s in /etc/hosts, and its DNS lookup failed: %w", name, found[0].Unmap(), failure)
	}
	return found, nil
}

// nameServers returns the machine's name servers. Those behind systemd-resolved are included, because its stub serves /etc/hosts too.
func nameServers() []netip.AddrPort {
	direct, _ := os.ReadFile("/etc/resolv.conf") // either file may be missing
	upstream, _ := os.ReadFile("/run/systemd/resolve/resolv.conf")
	return parseNameServers(string(direct) + "\n" + string(upstream))
}

func parseNameServers(conf string) (servers []netip.AddrPort) {
	for line := range strings.Lines(conf) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if ip, err := netip.ParseAddr(f[1]); err == nil && !slices.Contains(servers, netip.AddrPortFrom(ip, 53)) {
				servers = append(servers, netip.AddrPortFrom(ip, 53))
			}
		}
	}
	return servers
}

// queryAddresses asks one server for the A and AAAA records of a name. If only the second query fails, it returns addresses and an error.
func queryAddresses(ctx context.Context, server netip.AddrPort, name string) (ips []netip.Addr, err error) {
	absolute, err := dnsmessage.NewName(strings.TrimSuffix(name, ".") + ".")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "udp", server.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })() // fails only after Close
	for _, kind := range []dnsmessage.Type{dnsmessage.TypeA, dnsmessage.TypeAAAA} {
		answers, err := exchange(conn, dnsmessage.Question{Name: absolute, Type: kind, Class: dnsmessage.ClassINET})
		if err != nil {
			return ips, err
		}
		for _, answer := range answers {
			switch r := answer.Body.(type) {
			case *dnsmessage.AResource:
				ips = append(ips, netip.AddrFrom4(r.A))
			case *dnsmessage.AAAAResource:
				ips = append(ips, netip.AddrFrom16(r.AAAA))
			}
		}
	}
	return ips, nil
}

// exchange sends a query and returns its answers. It ignores datagrams that do not match the query (RFC 5452 §9.1).
func exchange(conn net.Conn, q dnsmessage.Question) ([]dnsmessage.Resource, error) {
	query := dnsmessage.Message{ID: uint16(rand.Uint32()), RecursionDesired: true, Questions: []dnsmessage.Question{q}}
	packed, err := query.Pack()
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(packed); err != nil {
		return nil, err
	}
	for buffer := make([]byte, 4096); ; {
		n, err := conn.Read(buffer)
		var m dnsmessage.Message
		switch {
		case err != nil:
			return nil, err
		case m.Unpack(buffer[:n]) != nil || !m.Response || m.ID != query.ID || len(m.Questions) != 1:
		case m.Questions[0].Type != q.Type || !strings.EqualFold(m.Questions[0].Name.String(), q.Name.String()):
		case m.RCode != dnsmessage.RCodeSuccess && m.RCode != dnsmessage.RCodeNameError:
			return nil, fmt.Errorf("%s responded with %v", conn.RemoteAddr(), m.RCode)
		case m.Truncated && len(m.Answers) == 0:
			return nil, fmt.Errorf("the response of %s is truncated", conn.RemoteAddr())
		default:
			return m.Answers, nil
		}
	}
}
