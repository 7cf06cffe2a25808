package routes

import (
	"net/http/httptest"
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/auth/oidc/oidctest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

func TestOperatorSignsInAcrossNodes(t *testing.T) {
	issuer, log := oidctest.New(t, "ES256"), new(eventlog.Memory)
	a, b, c := newNode(t, "a", log, withSignIn(t, issuer)), newNode(t, "b", log, withSignIn(t, issuer)), newNode(t, "c", log, withSignIn(t, issuer))
	cookie, location := a.begin("/console")
	state, code := issuer.Authorize(t, location, func(k *oidctest.Token) { k.Claims["groups"] = []string{"ops"} })
	back := b.want(303, "GET", "/v1/sign-in/callback?state="+state+"&code="+code, "", "", "Cookie", cookie)
	if to := back.header.Get("Location"); to != "/console#signed-in" {
		t.Errorf("redirected to %s", to)
	}
	raw := c.want(200, "POST", "/v1/sign-in/token", "", "", "Cookie", cookieOf(back)).body["token"].(string)
	claims, err := a.api.Config().Keyring.Check(time.Now(), raw)
	if err != nil || !claims.Operator || claims.Expires.Sub(claims.Issued) != operatorLife {
		t.Errorf("claims = %+v, %v; want the operator scope for %v", claims, err, operatorLife)
	}
	a.want(200, "POST", a.room(bearer(t, "eve", nil))+"/end", raw, "") // only an operator may end another host's room

	late := newNode(t, "d", log, func(cfg *api.Config) {
		withSignIn(t, issuer)(cfg)
		cfg.Now = func() time.Time { return time.Now().Add(5 * time.Minute) }
	})
	late.want(403, "POST", "/v1/sign-in/token", "", "", "Cookie", cookieOf(back))
}

func TestRenewalDropsOperatorScope(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	room := n.room(bearer(t, "ada", nil))
	served := httptest.NewServer(n.handler)
	defer served.Close()
	issued := time.Now().Truncate(time.Second)
	next, stop := followAs(t, served.URL, room, bearer(t, "o_olga", func(c *token.Claims) { c.Operator, c.Issued, c.Expires = true, issued, issued.Add(3*time.Second) }))
	defer stop()
	for {
		e, err := next()
		if err != nil {
			t.Fatal(err)
		}
		if raw, _ := at(e.data, "token").(string); e.event == "token" {
			if fresh, err := n.api.Config().Keyring.Check(time.Now(), raw); err != nil || fresh.User != "o_olga" || fresh.Operator {
				t.Errorf("renewed token = %+v, %v; want the same user without the operator scope", fresh, err)
			}
			return
		}
	}
}

// Under the public URL, a browser is the same guest on every node, whatever the nodes' own URLs are.
func TestGuestUnderPublicURL(t *testing.T) {
	const public = "https://rooms.example"
	open := func(own string) *node {
		return newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) { c.PublicURL, c.Self.Addresses.HTTP = public, own })
	}
	a, b := open("https://a.example:8443"), open("https://b.example:9443")
	first := a.want(201, "POST", public+"/v1/guests", "", `{"name":"Gil"}`)
	second := b.want(201, "POST", public+"/v1/guests", "", `{"name":"Gil"}`, "Cookie", cookieOf(first))
	if first.body["user"] != second.body["user"] {
		t.Errorf("one browser is the guests %v and %v", first.body["user"], second.body["user"])
	}
	if got := a.want(200, "GET", "/v1/door", "", "").body["publicUrl"]; got != public {
		t.Errorf("publicUrl = %v, want %s", got, public)
	}
}
