package network

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func parseAddrs(list string) (ips []netip.Addr) {
	for text := range strings.FieldsSeq(list) {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips
}

func TestShadowed(t *testing.T) {
	for entry, want := range map[string]bool{
		"live.example.org 127.0.1.1": true, "live.example.org. ::ffff:127.0.1.1": true, "FRA-1.example.org 127.0.0.1 ::1": true,
		"fra-1.example.org 192.0.2.7": false, "etcd.example.org 127.0.0.1": false, "127.0.1.1 127.0.1.1": false,
		"fra-1 127.0.1.1": false, "fra-1.localdomain 127.0.1.1": false, "fra-1.localhost 127.0.0.1": false,
	} {
		if name, ips, _ := strings.Cut(entry, " "); shadowed(name, "fra-1", parseAddrs(ips)) != want {
			t.Errorf("%s: want shadowed = %t", entry, want)
		}
	}
}

// mockDNS starts a name server on loopback. Before each response, it sends garbage and an empty response with another ID.
func mockDNS(t *testing.T, code dnsmessage.RCode, ips string) netip.AddrPort {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for buffer := make([]byte, 512); ; {
			var m dnsmessage.Message
			n, from, err := conn.ReadFrom(buffer)
			if err != nil || m.Unpack(buffer[:n]) != nil {
				return
			}
			m.Response, m.RCode = true, code
			stray, _ := m.Pack()
			stray[0]++
			q := m.Questions[0]
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
			for _, ip := range parseAddrs(ips) {
				if ip.Is4() && q.Type == dnsmessage.TypeA {
					m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: ip.As4()}})
				} else if ip.Is6() && q.Type == dnsmessage.TypeAAAA {
					m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AAAAResource{AAAA: ip.As16()}})
				}
			}
			response, _ := m.Pack()
			for _, datagram := range [][]byte{{1}, stray, response} {
				conn.WriteTo(datagram, from)
			}
		}
	}()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort()
}

func TestUnshadow(t *testing.T) {
	public, stub := mockDNS(t, dnsmessage.RCodeSuccess, "192.0.2.7 2001:db8::7"), mockDNS(t, dnsmessage.RCodeSuccess, "127.0.1.1")
	unknown, broken := mockDNS(t, dnsmessage.RCodeNameError, ""), mockDNS(t, dnsmessage.RCodeServerFailure, "")
	for name, c := range map[string]struct {
		hosts   string
		servers []netip.AddrPort
		want    string // "[]" for an error
	}{
		"behind a stub":        {"127.0.1.1", []netip.AddrPort{stub, public}, "[192.0.2.7 2001:db8::7]"},
		"first server fails":   {"127.0.1.1", []netip.AddrPort{broken, public}, "[192.0.2.7 2001:db8::7]"},
		"second line in hosts": {"127.0.1.1 192.0.2.8", []netip.AddrPort{public}, "[192.0.2.8]"},
		"no record":            {"127.0.1.1", []netip.AddrPort{broken, unknown}, "[127.0.1.1]"},
		"outage":               {"127.0.1.1", []netip.AddrPort{stub, broken}, "[]"},
	} {
		got, err := unshadow(t.Context(), "fra-1.example.org", parseAddrs(c.hosts), c.servers)
		if fmt.Sprint(got) != c.want || (err != nil) != (c.want == "[]") {
			t.Errorf("%s: got %v, %v, want %s", name, got, err, c.want)
		}
	}
}

func FuzzParseNameServers(f *testing.F) {
	const conf = "# nameserver 192.0.2.1\nnameserver\t127.0.0.53 # stub\r\nnameserver\nnameserver fe80::1%eth0\nnameserver 127.0.0.53"
	if got, want := fmt.Sprint(parseNameServers(conf)), "[127.0.0.53:53 [fe80::1%eth0]:53]"; got != want {
		f.Errorf("got %s, want %s", got, want)
	}
	f.Add(conf)
	f.Fuzz(func(t *testing.T, conf string) {
		if once, twice := parseNameServers(conf), parseNameServers(conf+"\n"+conf); len(once) != len(twice) {
			t.Errorf("repeating the file changes %v to %v", once, twice)
		}
	})
}
