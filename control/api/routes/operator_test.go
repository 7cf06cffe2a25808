package routes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// What an operator may do in a room that is not theirs, and what not: the scope is no role.
func TestOperatorInARoom(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada, bob, olga := bearer(t, "ada", nil), bearer(t, "bob", nil), operator(t)
	room := n.room(ada)
	n.make(room, []call{
		{"bob asks", "POST", "/requests", bob, "", 200, ""},
		{"olga approves", "POST", "/requests/bob/approve", olga, "", 403, "forbidden"},
		{"olga edits", "PATCH", "", olga, `{"title":"Mine"}`, 403, "forbidden"},
		{"olga makes herself host", "PUT", "/participants/olga/role", olga, `{"role":"host"}`, 403, "forbidden"},
		{"olga invites", "POST", "/invitations", olga, `{"user":"bob"}`, 403, "forbidden"},
		{"olga unmutes the host", "DELETE", "/participants/ada/mute", olga, "", 403, "forbidden"},
		{"ada unmutes", "DELETE", "/participants/ada/mute", ada, "", 200, ""},
		{"olga mutes the host", "POST", "/participants/ada/mute", olga, "", 200, ""},
		{"olga warns", "POST", "/participants/bob/warn", olga, `{"reason":"x"}`, 200, ""},
		{"olga locks", "PUT", "/lock", olga, "", 200, ""},
		{"olga bans bob here", "DELETE", "/participants/bob", olga, `{"ban":true}`, 200, ""},
		{"and lets him in", "DELETE", "/bans/bob", olga, "", 200, ""},
		{"olga asks as anybody may", "POST", "/requests", olga, "", 200, ""},
		{"olga ends it", "POST", "/end", olga, `{"reason":"Rules."}`, 200, ""},
	})
	n.is(room, "", "ended", "state")
}

// Every rate: what it counts for, and that others are not counted.
func TestRateTable(t *testing.T) {
	now := noon
	issued := func(c *token.Claims) { c.Issued, c.Expires = noon, noon.Add(time.Hour) }
	ada, bob := bearer(t, "ada", issued), bearer(t, "bob", issued)
	for name, c := range map[string]struct {
		limits api.Limits
		method string
		path   string // %s: a room
		body   string
		ok     int
	}{
		"rooms":     {api.Limits{Rooms: api.Rate{PerSecond: 0.5, Burst: 2}}, "POST", "/v1/rooms", `{"title":"x"}`, 201},
		"reactions": {api.Limits{Reactions: api.Rate{PerSecond: 0.5, Burst: 2}}, "POST", "%s/reactions", `{"emoji":"👏"}`, 202},
		"reports":   {api.Limits{Reports: api.Rate{PerSecond: 0.5, Burst: 2}}, "POST", "%s/reports", `{"reason":"x"}`, 201},
		"pictures":  {api.Limits{Pictures: api.Rate{PerSecond: 0.5, Burst: 2}}, "PUT", "/v1/profile/avatar", string(aPicture(t, 2, 1)), 200},
		"commands":  {api.Limits{UserCommands: api.Rate{PerSecond: 0.5, Burst: 2}}, "POST", "%s/requests", "", 200},
	} {
		n := newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
			cfg.Now, cfg.Limits = func() time.Time { return now }, c.limits
			withPictures(t, nil)(cfg)
		})
		path := c.path
		if strings.Contains(path, "%s") {
			path = fmt.Sprintf(path, n.room(bearer(t, "host", issued)))
		}
		do := func(bearer string) answered {
			headers := []string{}
			if name == "pictures" {
				headers = []string{"Content-Type", "image/png"}
			}
			return n.ask(c.method, path, bearer, c.body, headers...)
		}
		for range 2 {
			if a := do(ada); a.status != c.ok {
				t.Errorf("%s: %d %s, want %d", name, a.status, a.raw, c.ok)
			}
		}
		if a := do(ada); a.status != http.StatusTooManyRequests || a.slug() != "rate-limited" || a.header.Get("Retry-After") != "2" {
			t.Errorf("%s, the third: %d, Retry-After %q: %s", name, a.status, a.header.Get("Retry-After"), a.raw)
		}
		if a := do(bob); a.status != c.ok {
			t.Errorf("%s of somebody else: %d %s", name, a.status, a.raw)
		}
		now = now.Add(2 * time.Second)
		if a := do(ada); a.status != c.ok {
			t.Errorf("%s after two seconds: %d %s", name, a.status, a.raw)
		}
	}
}

// Media sessions are opened as often as an address may, and no more.
func TestSessionsOfAnAddress(t *testing.T) {
	now := noon
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
		cfg.Now, cfg.Limits = func() time.Time { return now }, api.Limits{Sessions: api.Rate{PerSecond: 0.5, Burst: 2}}
	})
	var refusal error
	n.api.Handle(api.Operation{
		Method: "POST", Path: "/v1/rooms/{room}/whep", Kind: api.Session, Edge: api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited,
		Refuse: func(_ http.ResponseWriter, _ *http.Request, err error) { refusal = err },
	}, func(_ http.ResponseWriter, r *http.Request) {
		if refusal = nil; api.AddressOf(r.Context()) != n.api.ClientAddress(r) {
			t.Errorf("a session from %s has the address %q", r.RemoteAddr, api.AddressOf(r.Context()))
		}
	})
	from := func(address string) error {
		r := httptest.NewRequest("POST", "/v1/rooms/r/whep", nil)
		r.RemoteAddr = address
		n.handler.ServeHTTP(httptest.NewRecorder(), r)
		return refusal
	}
	for i, c := range []struct {
		address string
		after   time.Duration
		refused bool
	}{
		{"192.0.2.1:1", 0, false}, {"192.0.2.1:2", 0, false}, {"192.0.2.1:3", 0, true}, {"192.0.2.2:1", 0, false},
		{"[2001:db8::1]:1", 0, false}, {"[2001:db8::2]:1", 0, false}, {"[2001:db8::3]:1", 0, true}, {"192.0.2.1:4", 2 * time.Second, false},
	} {
		now = now.Add(c.after)
		if err := from(c.address); (err != nil) != c.refused || err != nil && err.Error() != "too many requests" {
			t.Errorf("%d: %s: %v", i, c.address, err)
		}
	}
}
