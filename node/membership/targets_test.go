package membership

import (
	"testing"

	"rotunda"
)

func TestScrapeTargets(t *testing.T) {
	member := func(id rotunda.NodeID, cascade string, state rotunda.MemberState) rotunda.Member {
		return rotunda.Member{ID: id, Region: "eu", State: state, Addresses: rotunda.Addresses{Cascade: cascade}}
	}
	self := member("self", "192.0.2.1:7000", rotunda.Alive)
	for _, c := range []struct {
		name, cascade, announced string
		state                    rotunda.MemberState
		local                    bool
		want                     string
	}{
		{"all interfaces", "192.0.2.2:7000", "[::]:9200", rotunda.Alive, false, "192.0.2.2:9200 announced"},
		{"host name", "b.example:7000", "0.0.0.0:9200", rotunda.Draining, false, "b.example:9200 announced"},
		{"IPv6", "[2001:db8::2]:7000", "[::]:9200", rotunda.Alive, false, "[2001:db8::2]:9200 announced"},
		{"one interface", "192.0.2.2:7000", "198.51.100.2:9200", rotunda.Alive, false, "198.51.100.2:9200 announced"},
		{"missing", "192.0.2.2:7000", "[::]:9200", rotunda.Dead, false, "192.0.2.2:9200 announced"},
		{"left", "192.0.2.2:7000", "[::]:9200", rotunda.Left, false, ""},
		{"not announced", "192.0.2.2:7000", "", rotunda.Alive, false, "192.0.2.2:9091 assumed"},
		{"loopback on another machine", "192.0.2.2:7000", "127.0.0.1:9090", rotunda.Alive, true, "192.0.2.2:9090 loopback"},
		{"loopback, remote scraper", "192.0.2.1:7001", "127.0.0.1:9090", rotunda.Alive, false, "192.0.2.1:9090 loopback"},
		{"loopback, local scraper", "192.0.2.1:7001", "127.0.0.1:9090", rotunda.Alive, true, "127.0.0.1:9090 announced"},
	} {
		b, got := member("b", c.cascade, c.state), ""
		self.Info.Metrics, b.Info.Metrics = "[::]:9091", c.announced
		for _, g := range scrapeTargets(self, []rotunda.Member{b}, c.local) {
			got = g.Targets[0] + " " + g.Labels["__meta_rotunda_address"]
			if g.Labels["node"] != "b" || g.Labels["region"] != "eu" {
				t.Errorf("%s: labels = %v", c.name, g.Labels)
			}
		}
		if got != c.want {
			t.Errorf("%s: target = %q, want %q", c.name, got, c.want)
		}
	}
}

func TestScrapeAddressesLastAsLongAsMembers(t *testing.T) {
	p := NewPeers(PeersConfig{})
	listed := []rotunda.Member{{ID: "missing"}}
	list := func() []rotunda.Member { return listed }
	p.rememberScrapes([]rotunda.Member{{ID: "missing", Info: rotunda.NodeInfo{Metrics: "[::]:2"}}, {ID: "left"}}, list)
	if p.rememberScrapes(nil, list); len(p.scrapes) != 1 || p.scrapes["missing"] != "[::]:2" {
		t.Errorf("addresses = %v, want only that of the missing node", p.scrapes)
	}
}
