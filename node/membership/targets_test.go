package membership

import (
	"net/netip"
	"testing"
	"time"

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
		{"older release", "192.0.2.2:7000", "", rotunda.Alive, false, "192.0.2.2:9091 assumed"},
		{"loopback on another machine", "192.0.2.2:7000", "127.0.0.1:9090", rotunda.Alive, true, "192.0.2.2:9090 loopback"},
		{"loopback, remote scraper", "192.0.2.1:7001", "127.0.0.1:9090", rotunda.Alive, false, "192.0.2.1:9090 loopback"},
		{"loopback, local scraper", "192.0.2.1:7001", "127.0.0.1:9090", rotunda.Alive, true, "127.0.0.1:9090 announced"},
	} {
		var s scrapeAddresses
		s.record("self", logAnnouncement{Metrics: "[::]:9091"}, time.Time{})
		s.record("b", logAnnouncement{Metrics: c.announced}, time.Time{})
		got := ""
		for _, g := range scrapeTargets(self, []rotunda.Member{member("b", c.cascade, c.state)}, s.snapshot(), c.local) {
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
	var s scrapeAddresses
	now := time.Unix(1000, 0)
	s.record("missing", logAnnouncement{Metrics: "[::]:2", At: 2}, now)
	s.record("missing", logAnnouncement{Metrics: "[::]:1", At: 1}, now)
	s.record("stranger", logAnnouncement{Metrics: "[::]:3"}, now)
	members := []rotunda.Member{{ID: "missing", State: rotunda.Dead}}
	if s.prune(members, now.Add(time.Second)); len(s.snapshot()) != 2 {
		t.Errorf("addresses = %v, want the one that arrived before gossip too", s.snapshot())
	}
	s.prune(members, now.Add(24*time.Hour))
	if got := s.snapshot(); len(got) != 1 || got["missing"] != netip.MustParseAddrPort("[::]:2") {
		t.Errorf("addresses after a day = %v, want the missing node's newest one", got)
	}
}
