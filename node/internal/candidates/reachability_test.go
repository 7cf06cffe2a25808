package candidates

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda/internal/network/memnet"
	"rotunda/node/config"
)

func TestReach(t *testing.T) {
	const public, private, stranger, colleague = "203.0.113.10", "10.0.0.2", "198.51.100.7", "10.0.0.7"
	thrice := func(client string) string { return strings.Repeat(client+" ", failuresMin) }
	for _, c := range []struct {
		name, named, offered, failed, connected string
		relay                                   bool
		want                                    string
		evidence                                Evidence
	}{
		{name: "public", named: public, offered: public + " " + private},
		{name: "private network", named: private, offered: private},
		{name: "VPN", named: "100.64.0.2", offered: "100.64.0.2"},
		{name: "private network with a broken client", named: private, offered: private, failed: thrice(colleague)},
		{name: "NAT", named: public, offered: private, want: setAdvertise + " to " + public, evidence: Misconfigured},
		{name: "NAT with a client inside", named: public, offered: private, connected: colleague, want: setAdvertise},
		{name: "NAT for IPv4 only", named: public, offered: private + " 2001:db8::2", want: "private media addresses"},
		{name: "NAT with a relay", named: public, offered: private, relay: true},
		{name: "split DNS", named: private, offered: private, failed: thrice(stranger), connected: colleague, want: "this machine's public address"},
		{name: "closed port", named: public, offered: public, failed: thrice("2001:db8:7::/64"), want: "firewall", evidence: SessionsFail},
		{name: "closed port behind a proxy", named: public, offered: public, failed: thrice("127.0.0.1"), want: "firewall", evidence: SessionsFail},
		{name: "two failures", named: public, offered: public, failed: stranger + " " + stranger},
		{name: "others have connected", named: public, offered: public, failed: thrice(stranger) + thrice(colleague), connected: "198.51.100.8"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := config.Config{HTTP: config.HTTP{URL: "https://node.test"}}
			if c.relay {
				cfg.TURN.URLs = []string{"turn:relay.test"}
			}
			r := NewReachability(memnet.New(memnet.Config{}).AddHost("node.test", netip.MustParseAddr(c.named)), cfg)
			for client := range strings.FieldsSeq(c.connected) {
				r.Record(client, true)
			}
			for client := range strings.FieldsSeq(c.failed) {
				r.Record(client, false)
			}
			offered, err := advertised(strings.Fields(c.offered), 8081)
			if err != nil {
				t.Fatal(err)
			}
			r.resolve(t.Context(), offered)
			if got := r.Unreachable(offered); got != c.evidence {
				t.Errorf("%s: the evidence is %d, want %d", c.name, got, c.evidence)
			}
			if got := r.Problem(offered); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("%s: the problem is %q, want %q", c.name, got, c.want)
			}
		})
	}
}
