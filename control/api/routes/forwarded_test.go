package routes

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/eventlog"
)

// Two people behind one proxy have a limit each, and whoever is behind none has one limit whatever they say.
func TestLimitsBehindAProxy(t *testing.T) {
	for _, c := range []struct {
		name  string
		proxy string
		want  [3]int // of one person, another, and the first again
	}{
		{"trusted", "192.0.2.0/24", [3]int{201, 201, 429}}, // httptest's requests come from 192.0.2.1
		{"another network", "198.51.100.0/24", [3]int{201, 429, 429}},
	} {
		n := newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
			cfg.Address = api.Behind([]netip.Prefix{netip.MustParsePrefix(c.proxy)})
			cfg.Limits.Guests = api.Rate{PerSecond: 1e-9, Burst: 1}
		})
		var got [3]int
		for i, from := range []string{"203.0.113.5", "203.0.113.6", "203.0.113.7, 203.0.113.5"} {
			got[i] = n.ask("POST", "/v1/guests", "", `{"name":"Ada"}`, "X-Forwarded-For", from).status
		}
		if got != c.want {
			t.Errorf("%s: answers %v, want %v", c.name, got, c.want)
		}
	}
}

// Of one address that is refused again and again a few lines are told, others still are, and it is said how many were not.
func TestRefusalsAreSampled(t *testing.T) {
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) { c.Now = func() time.Time { return now } })
	told := func(from string) (lines int, untold uint64) {
		for range 300 {
			if _, u, ok := n.api.RefusalTold(&http.Request{RemoteAddr: from}); ok {
				lines, untold = lines+1, untold+u
			}
		}
		return lines, untold
	}
	if lines, untold := told("203.0.113.5:1"); lines != 5 || untold != 0 {
		t.Errorf("one address: %d lines, %d untold; want 5, 0", lines, untold)
	}
	if lines, untold := told("203.0.113.6:1"); lines != 5 || untold != 295 {
		t.Errorf("another: %d lines, %d untold; want 5, 295", lines, untold)
	}
	lines := 0
	for i := range 1000 {
		if _, _, ok := n.api.RefusalTold(&http.Request{RemoteAddr: fmt.Sprintf("198.51.%d.%d:1", i/250, i%250)}); ok {
			lines++
		}
	}
	if lines != 90 {
		t.Errorf("a thousand addresses: %d lines, want 90", lines)
	}
	now = now.Add(time.Minute)
	if lines, untold := told("203.0.113.5:1"); lines != 5 || untold != 910 {
		t.Errorf("a minute later: %d lines, %d untold; want 5, 910", lines, untold)
	}
}

// After a ban, a new guest from the same address is marked only if that address is not a proxy's.
func TestProxyAddressIsNoHint(t *testing.T) {
	for _, c := range []struct {
		name, peer, header, banned, honest string
		want                               any
	}{
		{"direct", "203.0.113.5", "Accept-Language", "en", "fr", true},
		{"trusted proxy, one client", "10.9.0.1", "X-Forwarded-For", "203.0.113.5", "203.0.113.5", true},
		{"trusted proxy, two clients", "10.9.0.1", "X-Forwarded-For", "203.0.113.5", "203.0.113.6", nil},
		{"CDN before a trusted proxy", "10.9.0.1", "X-Forwarded-For", "203.0.113.5, 198.51.100.1", "203.0.113.6, 198.51.100.1", nil},
		{"Docker's proxy", "172.17.0.1", "Accept-Language", "en", "fr", nil},
		{"Docker's proxy with IPv6", "fd00::1", "Accept-Language", "en", "fr", nil},
		{"proxy on this machine", "127.0.0.1", "Accept-Language", "en", "fr", nil},
		{"ingress pod", "100.96.1.4", "Accept-Language", "en", "fr", nil},
		{"public proxy", "198.51.100.1", "X-Forwarded-For", "203.0.113.5", "203.0.113.6", nil},
		{"public proxy with Forwarded", "198.51.100.1", "Forwarded", "for=203.0.113.5", "for=203.0.113.6", nil},
		{"public proxy with X-Real-IP", "198.51.100.1", "X-Real-IP", "203.0.113.5", "203.0.113.6", nil},
	} {
		n := newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
			cfg.Address = func(r *http.Request) netip.Addr {
				from := &http.Request{RemoteAddr: netip.AddrPortFrom(netip.MustParseAddr(c.peer), 1).String(), Header: r.Header}
				return api.Behind([]netip.Prefix{netip.MustParsePrefix("10.9.0.0/16")})(from)
			}
		})
		ada, eve, bob := bearer(t, "ada", nil), newGuestBrowser(n).join("Eve"), newGuestBrowser(n).join("Bob")
		path := n.room(ada)
		n.want(200, "POST", path+"/requests", eve.token, "", c.header, c.banned)
		n.want(200, "DELETE", path+"/participants/"+eve.user, ada, `{"ban":true}`)
		n.want(200, "POST", path+"/requests", bob.token, "", c.header, c.honest)
		if got := field(n.want(200, "GET", path, ada, "").body, "requests", bob.user, "bannedNetwork"); got != c.want {
			t.Errorf("%s: bannedNetwork = %v, want %v", c.name, got, c.want)
		}
	}
}
