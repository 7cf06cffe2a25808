package api

import (
	"net/http"
	"net/netip"
	"testing"
)

// Whatever a caller writes into the headers, behind trusted proxies nobody is counted as an address of their choice, and without them the headers
// mean nothing.
func TestBehind(t *testing.T) {
	trusted := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:ffff::/48"), netip.MustParsePrefix("192.0.2.9/32")}
	const proxy, x, f = "10.0.0.1:4711", "X-Forwarded-For", "Forwarded"
	for name, c := range map[string]struct {
		peer   string
		header http.Header
		want   string
	}{
		"no header":                              {proxy, nil, "10.0.0.1"},
		"one proxy":                              {proxy, http.Header{x: {"203.0.113.5"}}, "203.0.113.5"},
		"two proxies":                            {proxy, http.Header{x: {"203.0.113.5, 192.0.2.9"}}, "203.0.113.5"},
		"in two lines":                           {proxy, http.Header{x: {"203.0.113.5", "192.0.2.9"}}, "203.0.113.5"},
		"the caller names another":               {proxy, http.Header{x: {"198.51.100.7, 203.0.113.5"}}, "203.0.113.5"},
		"the caller names a proxy":               {proxy, http.Header{x: {"10.9.9.9, 203.0.113.5"}}, "203.0.113.5"},
		"the caller names another in its line":   {proxy, http.Header{x: {"198.51.100.7", "203.0.113.5"}}, "203.0.113.5"},
		"not from a proxy":                       {"203.0.113.5:80", http.Header{x: {"198.51.100.7"}, f: {"for=198.51.100.7"}}, "203.0.113.5"},
		"not from a proxy that the header names": {"203.0.113.5:80", http.Header{x: {"10.0.0.1"}}, "203.0.113.5"},
		"the proxies' own network":               {proxy, http.Header{x: {"10.1.1.1, 10.2.2.2"}}, "10.1.1.1"},
		"a port":                                 {proxy, http.Header{x: {"203.0.113.5:5555"}}, "203.0.113.5"},
		"IPv6":                                   {"[2001:db8:ffff::1]:443", http.Header{x: {"2001:db8::7"}}, "2001:db8::7"},
		"IPv6 in brackets":                       {proxy, http.Header{x: {"[2001:db8::7]:443"}}, "2001:db8::7"},
		"IPv4 in IPv6":                           {"[::ffff:10.0.0.1]:443", http.Header{x: {"::ffff:203.0.113.5"}}, "203.0.113.5"},
		"empty":                                  {proxy, http.Header{x: {""}}, "10.0.0.1"},
		"commas":                                 {proxy, http.Header{x: {",,,"}}, "10.0.0.1"},
		"words":                                  {proxy, http.Header{x: {"203.0.113.5, unknown"}}, "10.0.0.1"},
		"words behind a proxy":                   {proxy, http.Header{x: {"203.0.113.5, <script>, 192.0.2.9"}}, "192.0.2.9"},
		"a name":                                 {proxy, http.Header{x: {"localhost"}}, "10.0.0.1"},
		"a zone":                                 {proxy, http.Header{x: {"fe80::1%eth0"}}, "fe80::1"},
		"Forwarded":                              {proxy, http.Header{f: {`for=203.0.113.5;proto=https;by=10.0.0.1`}}, "203.0.113.5"},
		"Forwarded, in capitals":                 {proxy, http.Header{f: {`Proto=https; For="203.0.113.5:4711"`}}, "203.0.113.5"},
		"Forwarded, IPv6":                        {proxy, http.Header{f: {`for="[2001:db8::7]:4711"`}}, "2001:db8::7"},
		"Forwarded, the caller names another":    {proxy, http.Header{f: {`for=198.51.100.7, for=203.0.113.5`}}, "203.0.113.5"},
		"Forwarded, a comma in quotes":           {proxy, http.Header{f: {`for="198.51.100.7, for=10.0.0.1", for=203.0.113.5`}}, "203.0.113.5"},
		"Forwarded, an open quote":               {proxy, http.Header{f: {`for=", for=203.0.113.5`}}, "10.0.0.1"},
		"Forwarded, hidden":                      {proxy, http.Header{f: {`for=_hidden`}}, "10.0.0.1"},
		"Forwarded, nothing of it":               {proxy, http.Header{f: {`proto=https`}}, "10.0.0.1"},
		"both agree":                             {proxy, http.Header{x: {"203.0.113.5"}, f: {"for=203.0.113.5"}}, "203.0.113.5"},
		"one of both is the caller's own":        {proxy, http.Header{x: {"203.0.113.5"}, f: {"for=198.51.100.7"}}, "10.0.0.1"},
		"a unix socket's peer":                   {"@", http.Header{x: {"203.0.113.5"}}, "invalid IP"},
	} {
		r := &http.Request{RemoteAddr: c.peer, Header: c.header}
		if got := Behind(trusted)(r); got.String() != c.want {
			t.Errorf("%s: counted as %s, want %s", name, got, c.want)
		}
		peer := remoteAddress(r)
		if got := Behind(nil)(r); got != peer {
			t.Errorf("%s, no proxy is trusted: counted as %s, want %s", name, got, peer)
		}
	}
}

// Nothing that is sent makes a caller somebody else than what the proxy has added says.
func FuzzBehind(f *testing.F) {
	f.Add("198.51.100.7", true)
	f.Add(`for="x`, false)
	f.Add(`for=198.51.100.7, for="10.0.0.1"`, false)
	of := Behind([]netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")})
	self, proxy := netip.MustParseAddr("203.0.113.5"), netip.MustParseAddr("10.0.0.1")
	f.Fuzz(func(t *testing.T, said string, xff bool) {
		h := http.Header{"Forwarded": {said, "for=203.0.113.5"}}
		if xff {
			h = http.Header{"X-Forwarded-For": {said + ", 203.0.113.5"}}
		}
		if got := of(&http.Request{RemoteAddr: "10.0.0.1:1", Header: h}); got != self && got != proxy {
			t.Errorf("by %q counted as %s", said, got)
		}
	})
}
