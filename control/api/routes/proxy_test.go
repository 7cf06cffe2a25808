package routes

import (
	"encoding/base64"
	"strings"
	"testing"

	"rotunda/control/api"
	"rotunda/control/eventlog"
)

func TestCredentialsOfAProxy(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	room := n.room(ada)
	jwt := func(header, claims string) string {
		return "Bearer " + base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
	}
	for _, foreign := range []string{
		"Basic YWRhOm9wZW4=", "Negotiate YIIB", "Bearer ya29.opaque", "Bearer",
		jwt(`{"alg":"RS256"}`, `{"iss":"https://id.example.org"}`), jwt(`{"alg":"EdDSA"}`, `{"iss":"proxy"}`),
	} {
		for _, path := range []string{room, room + "/participants", "/v1/rooms", "/v1/rooms?externalId=x"} {
			n.want(200, "GET", path, "", "", "Authorization", foreign)
		}
		n.want(401, "GET", "/v1/profile", "", "", "Authorization", foreign)
	}
	n.want(401, "GET", "/v1/rooms", "undefined", "")
	for _, damaged := range []string{ada[:len(ada)-5], ada[:strings.Index(ada, ".")+9], "undefined", "null", "None"} {
		n.want(401, "GET", "/v1/rooms?externalId=x", damaged, "")
		n.want(401, "GET", room, damaged, "")
	}
}

func TestCookiePrefix(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) { c.Self.Addresses.HTTP = "https://n1.example.org" })
	ada, eve := newGuestBrowser(n).join("Ada"), newGuestBrowser(n).join("Eve")
	user := ada.user
	for _, name := range []string{browserCookie, refreshCookie} {
		if c, old := ada.cookies[hostPrefix+name], ada.cookies[name]; c == nil || old == nil || c.Path != "/" || !c.Secure || c.Domain != "" || c.Value != old.Value {
			t.Fatalf("cookies = %v and, for older nodes, %v", c, old)
		}
		delete(ada.cookies, hostPrefix+name) // as after an older version
	}
	ada.wantRenewal("{}", user, "Ada")
	ada.cookies[browserCookie], ada.cookies[refreshCookie] = eve.cookies[browserCookie], eve.cookies[refreshCookie] // from a sibling host
	ada.wantRenewal("{}", user, "Ada")
	delete(ada.cookies, hostPrefix+refreshCookie)
	ada.cookies[refreshCookie] = eve.cookies[refreshCookie]
	if ada.join("Ada").user != user {
		t.Error("a refresh token without the prefix has replaced the guest")
	}
}
