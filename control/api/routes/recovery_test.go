package routes

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
)

const recoveryPath = "/v1/guests/recovery"

func (b *guestBrowser) recoveryKey() string {
	b.n.t.Helper()
	return b.want(201, "POST", recoveryPath, b.token, "").body["key"].(string)
}

func (b *guestBrowser) redeemKey(status int, key string) *guestBrowser {
	b.n.t.Helper()
	b.want(status, "POST", recoveryPath+"/redeem", "", `{"key":"`+key+`"}`)
	return b
}

func TestRecoveryKeyLastsUntilReplaced(t *testing.T) {
	n, clock := newGuestNode(t)
	ada := newGuestBrowser(n).join("Ada")
	hasKey := func() bool { return n.want(200, "GET", recoveryPath, ada.token, "").body["created"] != nil }
	if hasKey() {
		t.Error("a new guest has a recovery key")
	}
	key := ada.recoveryKey()
	if !hasKey() {
		t.Error("the key is not reported")
	}
	before, beforeErr := n.claims(ada.token)
	if err := n.people.Forget(t.Context(), "olga", before.User); err != nil { // an operator removes only the profile
		t.Fatal(err)
	}
	n.want(200, "PATCH", "/v1/profile", ada.token, `{"name":"Ada L.","bio":"Shores"}`)
	n.want(204, "POST", "/v1/profile/sign-out", ada.token, "")

	for range 2 {
		clock.advance(400 * oneDay)
		ada = newGuestBrowser(n).redeemKey(200, key)
		ada.wantRenewal(`{}`, string(before.User), "Ada L.")
		if me := n.want(200, "GET", "/v1/profile", ada.token, "").body; me["bio"] != "Shores" {
			t.Errorf("profile after 400 days = %v", me)
		}
	}
	if after, err := n.claims(ada.token); errors.Join(beforeErr, err) != nil || !after.GuestCreated().Equal(before.GuestCreated()) {
		t.Errorf("guest since %v (%v), want %v (%v)", after.GuestCreated(), err, before.GuestCreated(), beforeErr)
	}

	next := ada.recoveryKey()
	newGuestBrowser(n).redeemKey(403, key).redeemKey(200, next)
	n.want(204, "DELETE", "/v1/profile", ada.token, "")
	newGuestBrowser(n).redeemKey(403, next).redeemKey(200, ada.recoveryKey())
}

// Only the exact key recovers a guest, and bans still apply afterwards.
func TestRecoveryRefusals(t *testing.T) {
	n, clock := newGuestNode(t)
	ada, eve := newGuestBrowser(n).join("Ada"), newGuestBrowser(n).join("Eve")
	key, evesKey := ada.recoveryKey(), eve.recoveryKey()
	eve.want(403, "POST", recoveryPath, ada.token, "") // a bearer token alone is not enough
	n.want(401, "GET", "/v1/profile", key, "")
	mixed := token.RecoveryKey(token.RecoveryOwner{User: rotunda.UserID(ada.user), Name: "Ada"}, strings.Split(evesKey, ".")[2])
	renamed := token.RecoveryKey(token.RecoveryOwner{User: rotunda.UserID(eve.user), Name: "Ada"}, strings.Split(evesKey, ".")[2])
	for _, wrong := range []string{key[:len(key)-1], mixed, renamed, ada.token, "nonsense"} {
		newGuestBrowser(n).redeemKey(403, wrong)
	}
	if a := n.ask("POST", recoveryPath+"/redeem", "", `{"key":"`+key+`"}`, "Content-Type", ""); a.status/100 != 4 {
		t.Errorf("a request that any site could send got %d", a.status)
	}

	room := n.want(201, "POST", "/v1/rooms", ada.token, `{"title":"Tides"}`).header.Get("Location")
	n.want(200, "DELETE", room+"/participants/"+eve.user, ada.token, `{"ban":true}`)
	clock.advance(time.Minute)
	n.want(403, "POST", room+"/requests", newGuestBrowser(n).redeemKey(200, evesKey).token, "")

	if err := n.people.Ban(t.Context(), "olga", rotunda.UserID(eve.user), "spam"); err != nil {
		t.Fatal(err)
	}
	if b := newGuestBrowser(n).redeemKey(403, evesKey); len(b.cookies) > 0 {
		t.Errorf("a banned guest got the cookies %v", b.cookies)
	}
	eve.want(403, "POST", recoveryPath, eve.token, "")
	eve.redeemKey(403, key)
	delete(eve.cookies, refreshCookie) // as after the removal of a signing key
	eve.redeemKey(403, key)
	eve.want(403, "POST", redeemPath, "", ada.transfer())
	if err := n.people.Unban(t.Context(), "olga", rotunda.UserID(eve.user)); err != nil {
		t.Fatal(err)
	}
	newGuestBrowser(n).redeemKey(200, evesKey)
}

func TestSignOutReplacesTheRecoveryKey(t *testing.T) {
	const path = "/v1/guests/sign-out"
	n, clock := newGuestNode(t)
	ada, bob := newGuestBrowser(n).join("Ada"), newGuestBrowser(n).join("Bob")
	other := newGuestBrowser(n).redeemKey(200, ada.recoveryKey())
	leaked := other.recoveryKey()
	bob.want(403, "POST", path, ada.token, "") // a bearer token alone is not enough
	key := ada.want(200, "POST", path, ada.token, "").body["key"].(string)
	other.want(401, "POST", recoveryPath, other.token, "")
	clock.advance(time.Second)
	newGuestBrowser(n).redeemKey(403, leaked).redeemKey(200, key).recoveryKey()

	if got := bob.want(200, "POST", path, bob.token, "").body["key"]; got != nil {
		t.Errorf("a guest without a recovery key got %v", got)
	}
	n.want(401, "GET", "/v1/profile", bob.token, "")
}
