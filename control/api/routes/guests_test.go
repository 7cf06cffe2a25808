package routes

import (
	"crypto/ed25519"
	"encoding/base64"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// testClock is the real time plus an offset that a test advances.
type testClock struct{ offset atomic.Int64 }

func (c *testClock) now() time.Time          { return time.Now().Add(time.Duration(c.offset.Load())) }
func (c *testClock) advance(d time.Duration) { c.offset.Add(int64(d)) }

// guestBrowser keeps cookies and the latest token, as a browser does. Its cookies expire by the node's clock.
type guestBrowser struct {
	n           *node
	cookies     map[string]*http.Cookie
	user, token string
}

func newGuestBrowser(n *node) *guestBrowser {
	return &guestBrowser{n: n, cookies: map[string]*http.Cookie{}}
}

func (b *guestBrowser) want(status int, method, path, bearer, body string) answered {
	b.n.t.Helper()
	now, sent := b.n.api.Config().Now(), []string{`other="a\b`} // another application's malformed cookie must not matter
	for _, c := range b.cookies {
		if c.Expires.After(now) {
			sent = append(sent, c.Name+"="+c.Value)
		}
	}
	a := b.n.want(status, method, path, bearer, body, "Cookie", strings.Join(sent, "; "))
	for _, c := range (&http.Response{Header: a.header}).Cookies() {
		c.Expires = now.Add(time.Duration(c.MaxAge) * time.Second)
		b.cookies[c.Name] = c
	}
	for _, guest := range []any{a.body, a.body["guest"]} {
		if raw, ok := at(guest, "token").(string); ok {
			b.user, b.token = at(guest, "user").(string), raw
		}
	}
	return a
}

func (b *guestBrowser) join(name string) *guestBrowser {
	b.n.t.Helper()
	b.want(201, "POST", "/v1/guests", "", `{"name":"`+name+`"}`)
	return b
}

// wantRenewal renews the token and checks the guest's ID and name, which are nil if there should be no guest.
func (b *guestBrowser) wantRenewal(body string, user, name any) {
	b.n.t.Helper()
	if g := b.want(200, "POST", "/v1/guests/token", "", body).body["guest"]; at(g, "user") != user || at(g, "name") != name {
		b.n.t.Fatalf("renewed guest = %v, want %v named %v", g, user, name)
	}
}

// transfer returns the request body that redeems a new transfer token.
func (b *guestBrowser) transfer() string {
	b.n.t.Helper()
	return `{"transfer":"` + b.want(201, "POST", "/v1/guests/transfers", b.token, "").body["transfer"].(string) + `"}`
}

const (
	redeemPath = "/v1/guests/transfers/redeem"
	oneDay     = 24 * time.Hour
)

func newGuestNode(t *testing.T) (*node, *testClock) {
	clock := new(testClock)
	return newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) { c.Now = clock.now }), clock
}

func TestGuestLastsForMonths(t *testing.T) {
	n, clock := newGuestNode(t)
	newGuestBrowser(n).wantRenewal(`{"name":"Nobody"}`, nil, nil)
	ada := newGuestBrowser(n).join("Ada")
	user := ada.user
	room := n.want(201, "POST", "/v1/rooms", ada.token, `{"title":"Tides","startsAt":"`+inDays(1)+`"}`).header.Get("Location")
	n.want(200, "PATCH", "/v1/profile", ada.token, `{"name":"Ada L.","bio":"Shores"}`)

	clock.advance(oneDay)
	n.want(401, "POST", room+"/start", ada.token, "")
	ada.wantRenewal(`{}`, user, "Ada L.")
	n.want(200, "POST", room+"/start", ada.token, "")

	for range 3 { // each visit extends the cookies and the profile
		clock.advance(170 * oneDay)
		ada.wantRenewal(`{}`, user, "Ada L.")
		if p, _ := n.people.Profile(rotunda.UserID(user)); p.Bio != "Shores" || p.Until.Before(clock.now().Add(179*oneDay)) {
			t.Fatalf("profile after a visit = %+v, want it kept for another 180 days", p)
		}
	}
	if me := n.want(200, "GET", "/v1/profile", ada.join("Augusta").token, "").body; me["name"] != "Augusta" || me["user"] != user {
		t.Errorf("profile after entering another name = %v", me)
	}
	n.must(n.people.Forget(t.Context(), "olga", rotunda.UserID(user)))
	clock.advance(30 * oneDay)
	ada.wantRenewal(`{}`, user, "Augusta")
	if p, ok := n.people.Profile(rotunda.UserID(user)); ok {
		t.Errorf("a renewal restored the deleted profile: %+v", p)
	}
	clock.advance(181 * oneDay)
	ada.wantRenewal(`{"name":"Augusta"}`, nil, nil)
}

func TestNextGuestCannotReadTheFormerOne(t *testing.T) {
	n, _ := newGuestNode(t)
	b := newGuestBrowser(n).join("Ada")
	ada := b.user
	b.want(204, "DELETE", "/v1/guests/token", "", "")
	signedOut := b.cookies[refreshCookie].Value
	for _, raw := range []string{signedOut, b.join("Bob").token, b.cookies[refreshCookie].Value} {
		if payload, err := base64.RawURLEncoding.DecodeString(strings.Split(raw, ".")[1]); err != nil || strings.Contains(string(payload), ada) {
			t.Errorf("a token names the former guest: %s (%v)", payload, err)
		}
	}
	if c, err := n.claims(b.token); err != nil || string(c.Former) != ada {
		t.Errorf("the node reads the former guests %q (%v), want %s", c.Former, err, ada)
	}
}

func TestGuestRenewalWithoutRefreshToken(t *testing.T) {
	n, _ := newGuestNode(t)
	ada := newGuestBrowser(n).join("Ada")
	delete(ada.cookies, refreshCookie) // as after an older version
	ada.wantRenewal(`{}`, nil, nil)
	ada.wantRenewal(`{"name":"Ada"}`, ada.user, "Ada")

	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	ring, err := token.NewKeyring(map[string]ed25519.PublicKey{"k2": key.Public().(ed25519.PublicKey)})
	if err != nil {
		t.Fatal(err)
	}
	next, err := token.NewSigner("k2", key)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.api.SetKeys(ring, next); err != nil {
		t.Fatal(err)
	}
	ada.wantRenewal(`{"name":"Ada"}`, ada.user, "Ada")
	n.want(200, "GET", "/v1/profile", ada.token, "")
}

func TestGuestTransfer(t *testing.T) {
	n, clock := newGuestNode(t)
	ada, phone := newGuestBrowser(n).join("Ada"), newGuestBrowser(n).join("Bob")
	user, bob, link := ada.user, phone.user, ada.transfer()

	phone.want(403, "POST", "/v1/guests/transfers", ada.token, "") // a bearer token alone is not enough
	n.want(401, "GET", "/v1/profile", strings.Split(link, `"`)[3], "")
	n.want(401, "GET", "/v1/profile", ada.cookies[refreshCookie].Value, "")
	for _, wrong := range []string{ada.token, ada.cookies[refreshCookie].Value, "nonsense"} {
		phone.want(403, "POST", redeemPath, "", `{"transfer":"`+wrong+`"}`)
	}
	if a := n.ask("POST", redeemPath, "", link, "Content-Type", ""); a.status/100 != 4 {
		t.Fatalf("a request that any site could send got %d", a.status)
	}

	phone.want(200, "POST", redeemPath, "", link)
	newGuestBrowser(n).want(403, "POST", redeemPath, "", link)
	late := ada.transfer()
	clock.advance(11 * time.Minute)
	newGuestBrowser(n).want(403, "POST", redeemPath, "", late)

	for range 2 {
		clock.advance(85 * oneDay)
		phone.wantRenewal(`{}`, user, "Ada")
	}
	if phone.join("Ada on the phone").user != user {
		t.Error("entering a name undid the transfer")
	}
	newGuestBrowser(n).want(200, "POST", redeemPath, "", phone.transfer())

	phone.want(204, "DELETE", "/v1/guests/token", "", "")
	phone.wantRenewal(`{}`, nil, nil)
	if next := phone.join("Cyd").user; next == bob || next == user {
		t.Error("after signing out, the phone is an earlier guest again")
	}
	ada.wantRenewal(`{}`, user, "Ada on the phone")
}

func TestGuestSignOutAndBanReachEveryDevice(t *testing.T) {
	n, clock := newGuestNode(t)
	ada, phone := newGuestBrowser(n).join("Ada"), newGuestBrowser(n)
	user := ada.user
	phone.want(200, "POST", redeemPath, "", ada.transfer())
	link := ada.transfer()

	if err := n.people.Ban(t.Context(), "olga", rotunda.UserID(user), "spam"); err != nil {
		t.Fatal(err)
	}
	ada.want(403, "POST", "/v1/guests/token", "", `{"name":"Ada"}`)
	phone.want(403, "POST", "/v1/guests/token", "", `{}`)
	next := &guestBrowser{n: n, cookies: maps.Clone(phone.cookies)}
	next.want(204, "DELETE", "/v1/guests/token", "", "")
	if refusal := next.want(403, "POST", "/v1/guests", "", `{"name":"Eve"}`); strings.Contains(refusal.raw, "spam") {
		t.Errorf("the browser's next user reads the reason: %s", refusal.raw)
	}
	phone.want(403, "POST", redeemPath, "", newGuestBrowser(n).join("Eve").transfer())
	phone.want(403, "POST", "/v1/guests", "", `{"name":"Eve"}`)
	newGuestBrowser(n).want(403, "POST", redeemPath, "", link)
	if err := n.people.Unban(t.Context(), "olga", rotunda.UserID(user)); err != nil {
		t.Fatal(err)
	}
	phone.wantRenewal(`{}`, user, "Ada")

	n.want(204, "POST", "/v1/profile/sign-out", ada.token, "")
	clock.advance(2 * time.Second)
	newGuestBrowser(n).want(403, "POST", redeemPath, "", link)
	if copied := *phone.cookies[refreshCookie]; (&guestBrowser{n: n, cookies: map[string]*http.Cookie{refreshCookie: &copied}}).join("Eve").user == user {
		t.Error("a revoked refresh token and a name yield the guest")
	}
	wantSignedOut := func(b *guestBrowser) {
		t.Helper()
		for _, body := range []string{`{"name":"Ada"}`, `{"name":"Ada"}`, `{}`} {
			if a := b.want(200, "POST", "/v1/guests/token", "", body); a.body["signedOut"] != true || a.body["guest"] != nil {
				t.Fatalf("renewal with %s after signing out = %v, want only signedOut", body, a.body)
			}
		}
	}
	wantSignedOut(phone)
	wantSignedOut(ada)
	ada.want(204, "DELETE", "/v1/guests/token", "", "")
	wantSignedOut(ada) // the browser's secret does not sign it in either
	n.want(200, "GET", "/v1/profile", ada.join("Bob").token, "")
	if ada.user == user {
		t.Error("the next guest in the first browser is the one who signed out")
	}
	ada.wantRenewal(`{}`, ada.user, "Bob")
}

func TestNextGuestAfterSignOut(t *testing.T) {
	for name, signOut := range map[string]func(first *guestBrowser){
		"this device": func(first *guestBrowser) { first.want(204, "DELETE", "/v1/guests/token", "", "") },
		"all devices, from another": func(first *guestBrowser) {
			phone := newGuestBrowser(first.n)
			phone.want(200, "POST", redeemPath, "", first.transfer())
			phone.want(200, "POST", "/v1/guests/sign-out", phone.token, "")
		},
		"without a refresh token": func(first *guestBrowser) {
			first.n.want(204, "POST", "/v1/profile/sign-out", first.token, "")
			delete(first.cookies, refreshCookie)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, clock := newGuestNode(t)
			host, b := bearer(t, "olga", nil), newGuestBrowser(n).join("Ada")
			ada, banned, other := b.user, n.room(host), n.room(host)
			n.want(200, "DELETE", banned+"/participants/"+ada, host, `{"ban":true,"reason":"noise"}`)
			signOut(b)
			clock.advance(2 * time.Second)
			for range 2 { // the ban outlasts a renewal and a second sign-out
				if b.join("Bob").user == ada {
					t.Fatal("Bob has Ada's identity")
				}
				b.wantRenewal(`{}`, b.user, "Bob")
				if a := n.want(403, "POST", banned+"/requests", b.token, ""); a.slug() != "banned" {
					t.Errorf("a request in the room that banned Ada: %s", a.raw)
				}
				if a := n.want(403, "GET", banned+"/events", b.token, ""); strings.Contains(a.raw, "noise") {
					t.Errorf("Bob sees the reason for Ada's ban: %s", a.raw)
				}
				n.want(200, "POST", other+"/requests", b.token, "")
				b.want(204, "DELETE", "/v1/guests/token", "", "")
			}

			n.must(n.people.Ban(t.Context(), "olga", rotunda.UserID(ada), "spam"))
			b.want(403, "POST", "/v1/guests", "", `{"name":"Cyd"}`)
			n.must(n.people.Unban(t.Context(), "olga", rotunda.UserID(ada)))
			own := n.room(b.join("Cyd").token)
			n.want(200, "DELETE", own+"/participants/"+ada, b.token, `{"ban":true}`)
			n.want(200, "PATCH", own, b.token, `{"title":"Still mine"}`)
		})
	}
}

func TestNewTransferRevokesTheEarlierOne(t *testing.T) {
	n, clock := newGuestNode(t)
	ada, phone := newGuestBrowser(n).join("Ada"), newGuestBrowser(n)
	first, second := ada.transfer(), ada.transfer()
	phone.want(403, "POST", redeemPath, "", first)
	phone.want(200, "POST", redeemPath, "", second)
	third := ada.transfer()
	clock.advance(time.Minute)
	fourth := phone.transfer()
	newGuestBrowser(n).want(403, "POST", redeemPath, "", third)
	newGuestBrowser(n).want(200, "POST", redeemPath, "", fourth)
}
