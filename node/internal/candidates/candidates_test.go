package candidates

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node/config"
)

// TestOfferedAddresses checks the ICE candidates of the media port.
func TestOfferedAddresses(t *testing.T) {
	list := func(s string) (all []netip.Addr) {
		for a := range strings.FieldsSeq(s) {
			all = append(all, netip.MustParseAddr(a))
		}
		return all
	}
	many := ""
	for i := range 17 {
		many += fmt.Sprintf("10.0.0.%d ", i+1)
	}
	const any4, any6 = "0.0.0.0:8081", "[::]:8081"
	for _, c := range []struct{ what, advertise, host, named, own, bound, want string }{
		{"bound to loopback", "", "", "", "127.0.0.1 ::1 10.0.0.2 fd00::2", "127.0.0.1:8081", "127.0.0.1"},
		{"loopback host with a wildcard bind, for Firefox", "", "127.0.0.1", "", "127.0.0.1 ::1 10.0.0.2 fd00::2", any6, "127.0.0.1 10.0.0.2"},
		{"private addresses", "", "", "", "127.0.0.1 ::1 10.0.0.2 fd00::2", any6, "10.0.0.2 fd00::2"},
		{"private addresses, IPv4 only", "", "", "", "127.0.0.1 ::1 10.0.0.2 fd00::2", any4, "10.0.0.2"},
		{"no network", "", "", "", "127.0.0.1 ::1", any4, "127.0.0.1"},
		{"a public address before a private one", "", "", "", "10.0.0.2 192.0.2.2", any4, "192.0.2.2 10.0.0.2"},
		{"a name, behind 1:1 NAT", "", "fra1.example.org", "192.0.2.7", "127.0.0.1 10.0.0.2", any6, "192.0.2.7 10.0.0.2"},
		{"a name that resolves to the machine", "", "fra1.example.org", "192.0.2.7", "192.0.2.7", any6, "192.0.2.7"},
		{"a name that resolves to loopback", "", "fra1.example.org", "127.0.1.1", "10.0.0.2", any6, "10.0.0.2"},
		{"a name that does not resolve", "", "fra1.example.org", "", "10.0.0.2", any6, "10.0.0.2"},
		{"an address as host", "", "192.0.2.7", "", "10.0.0.2", any6, "192.0.2.7"},
		{"an IPv4 host with IPv6", "", "192.0.2.7", "", "::1 10.0.0.2 fd00::2 2001:db8::7", any6, "192.0.2.7 2001:db8::7"},
		{"an IPv6 host with IPv4", "", "2001:db8::7", "", "10.0.0.2 192.0.2.7 2001:db8::7", any6, "2001:db8::7 192.0.2.7"},
		{"a private host stays private", "", "10.0.0.2", "", "10.0.0.2 2001:db8::7", any6, "10.0.0.2"},
		{"as configured", "192.0.2.9", "192.0.2.7", "", "10.0.0.2", any6, "192.0.2.9"},
		{"seventeen addresses", "", "", "", many, any4, strings.Join(strings.Fields(many)[:16], " ")},
	} {
		p := Addresses{network: network.System(), host: c.host, resolved: list(c.named), local: list(c.own), bound: netip.MustParseAddrPort(c.bound)}
		var err error
		if p.advertise, err = advertised(strings.Fields(c.advertise), 8081); err != nil {
			t.Fatal(err)
		}
		var want []netip.AddrPort
		for _, a := range list(c.want) {
			want = append(want, netip.AddrPortFrom(a, 8081))
		}
		if got := p.Offered(); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", c.what, got, want)
		}
	}
	if got, err := advertised([]string{"192.0.2.9:5000", "2001:db8::1"}, 8081); err != nil || fmt.Sprint(got) != "[192.0.2.9:5000 [2001:db8::1]:8081]" {
		t.Errorf("got %v, %v; want the explicit port kept and the default added", got, err)
	}
}

// --check reports a host that resolves only to loopback, and names the key that fixes it.
func TestCheckMedia(t *testing.T) {
	for _, c := range []struct {
		host      string
		advertise []string
		wantErr   bool
	}{{"localhost", nil, true}, {"localhost", []string{"192.0.2.9"}, false}, {"192.0.2.9", nil, false}, {"", nil, false}} {
		err := Check(t.Context(), network.System(), config.Config{Host: c.host, Media: config.Media{Advertise: c.advertise}})
		if (err != nil) != c.wantErr || c.wantErr && !strings.Contains(err.Error(), "media.advertise: needed") {
			t.Errorf("host %q, media.advertise %v: got %v, want error = %t", c.host, c.advertise, err, c.wantErr)
		}
	}
}

func TestOfferedTCP(t *testing.T) {
	media := []netip.AddrPort{netip.MustParseAddrPort("203.0.113.10:8081"), netip.MustParseAddrPort("[2001:db8::1]:8081")}
	for _, c := range []struct {
		name, web string
		shared    bool
		tlsPort   uint16
		want      string
	}{
		{"plain HTTP", "::", false, 0, "[]"},
		{"plain HTTP on the media port", "::", true, 0, "[203.0.113.10:8081 [2001:db8::1]:8081]"},
		{"TLS", "::", false, 443, "[203.0.113.10:443 [2001:db8::1]:443]"},
		{"TLS on the media port", "::", true, 8081, "[203.0.113.10:8081 [2001:db8::1]:8081]"},
		{"TLS on another address", "203.0.113.11", false, 443, "[203.0.113.11:443]"},
		{"TLS behind a NAT", "10.0.0.2", false, 443, "[203.0.113.10:443 [2001:db8::1]:443 10.0.0.2:443]"},
	} {
		p := Addresses{network: network.System(), advertise: media, web: netip.MustParseAddr(c.web), shared: c.shared, tlsPort: c.tlsPort}
		if got := fmt.Sprint(p.OfferedTCP()); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// A resolver waits 5 s for a silent name server before it tries the next one. A node behind NAT needs that answer.
func TestSilentFirstNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := memnet.New(memnet.Config{})
		host := world.AddHost("machine", netip.MustParseAddr("10.0.0.2"))
		world.AddHost("node.test", netip.MustParseAddr("203.0.113.10"))
		time.AfterFunc(time.Second, host.SilenceDNS())
		p, err := New(host, config.Config{Host: "node.test"}, netip.MustParseAddrPort("0.0.0.0:8081"), netip.IPv4Unspecified(), 0)
		if err == nil {
			err = p.resolve(t.Context())
		}
		if got, want := fmt.Sprint(p.Offered()), "[203.0.113.10:8081 10.0.0.2:8081]"; got != want {
			t.Errorf("offered %s (%v), want %s", got, err, want)
		}
	})
}
