package routes

import (
	"crypto/ed25519"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// A client that follows a room receives a new token before its token expires, with the same user, ID and issue time and a later expiry.
func TestTokenIsRenewed(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	room := n.room(bearer(t, "ada", nil))
	served := httptest.NewServer(n.handler)
	defer served.Close()
	issued := time.Now().Truncate(time.Second)
	next, stop := followAs(t, served.URL, room, bearer(t, "bob", func(c *token.Claims) { c.Issued, c.Expires = issued, issued.Add(3*time.Second) }))
	defer stop()
	for {
		e, err := next()
		if err != nil {
			t.Fatal(err)
		}
		if e.event != "token" {
			continue
		}
		raw, _ := at(e.data, "token").(string)
		fresh, err := n.api.Keys().Keyring.Check(time.Now(), raw)
		if err != nil || fresh.User != "bob" || fresh.ID != "j-bob" || !fresh.Issued.Equal(issued) || !fresh.Expires.After(issued.Add(3*time.Second)) {
			t.Errorf("renewed token = %+v, %v; want the same claims with a later expiry", fresh, err)
		}
		return
	}
}

// replaceKey makes a node use a new key. With overlap, it first trusts both.
func (n *node) replaceKey(overlap bool) {
	n.t.Helper()
	public, private, err1 := ed25519.GenerateKey(nil)
	next, err2 := token.NewSigner("k2", private)
	both, err3 := token.NewKeyring(map[string]ed25519.PublicKey{"k1": apitest.SigningKey.Public().(ed25519.PublicKey), "k2": public})
	only, err4 := token.NewKeyring(map[string]ed25519.PublicKey{"k2": public})
	err := errors.Join(err1, err2, err3, err4)
	if overlap {
		err = errors.Join(err, n.api.SetKeys(both, next))
	}
	if err = errors.Join(err, n.api.SetKeys(only, next)); err != nil {
		n.t.Fatal(err)
	}
}

// A request that was authenticated just before its key was removed gets no token from any route. Its connections end unless the removal was planned.
func TestRemovedKeyGetsNoToken(t *testing.T) {
	for _, overlap := range []bool{false, true} {
		n, _ := newGuestNode(t)
		ada := newGuestBrowser(n).join("Ada")
		path := n.want(201, "POST", "/v1/rooms", ada.token, `{"title":"Tides","startsAt":"`+inDays(1)+`"}`).header.Get("Location")
		id := rotunda.RoomID(strings.TrimPrefix(path, "/v1/rooms/"))
		ctx, err := n.authenticate(ada.token)
		if err != nil {
			t.Fatal(err)
		}
		n.replaceKey(overlap)
		c, guests, exchange := api.ClaimsOf(ctx), newRoutes(n.api.Router), new(roomTokenCall)
		exchange.Body.Room = id
		errs := map[string]error{}
		_, _, errs["renewal"] = n.api.RenewToken(ctx, c, id)
		_, errs["renewal for an edge"] = n.api.RenewForEdge(ctx, ada.token)
		_, errs["room token"] = guests.createRoomToken(ctx, exchange)
		_, errs["host token"] = guests.createHostToken(ctx, &api.RoomCall{Room: string(id)})
		_, errs["transfer"] = guests.createTransfer(ctx, &cookieCall{})
		_, errs["recovery key"] = guests.createRecovery(ctx, &cookieCall{})
		_, _, errs["download token"] = n.api.MintDownloadToken(ctx, id, time.Hour)
		_, _, errs["listening ticket"] = n.api.MintListenTicket(c, id, time.Hour)
		for name, err := range errs {
			if !errors.Is(err, token.ErrInvalid) {
				t.Errorf("%s: got %v, want ErrInvalid", name, err)
			}
		}
		if err := n.api.Config().Access.Refused(c); (err == nil) != overlap {
			t.Errorf("with overlap %t, open connections get %v", overlap, err)
		}
	}
}

// The host of a room gets one more day for that room when her link expires, from its feed and with a room token.
func TestHostGetsOvertime(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	expires := time.Now().Add(5 * time.Minute).Truncate(time.Second)
	link := func(c *token.Claims) { c.Create, c.Issued, c.Expires = true, expires.Add(-30*oneDay), expires }
	ada := bearer(t, "ada", link)
	path := n.room(ada)
	id := strings.TrimPrefix(path, "/v1/rooms/")
	renew := func(raw string) string {
		fresh, _ := n.want(200, "POST", "/v1/room-tokens", raw, `{"room":"`+id+`"}`).body["renewed"].(string)
		return fresh
	}
	served := httptest.NewServer(n.handler)
	defer served.Close()
	next, stop := followAs(t, served.URL, path, ada)
	defer stop()
	var fromFeed string
	for fromFeed == "" {
		e, err := next()
		if err != nil {
			t.Fatal(err)
		}
		if e.event == "token" {
			fromFeed, _ = at(e.data, "token").(string)
		}
	}
	for _, raw := range []string{fromFeed, renew(ada)} {
		c, err := n.claims(raw)
		if err != nil || string(c.Room) != id || c.Create || c.ID != "j-ada" || !c.Expires.Equal(expires.Add(oneDay)) {
			t.Errorf("got %+v, %v; want a token for this room only, for one more day", c, err)
		}
	}
	if renew(bearer(t, "bob", link)) != "" {
		t.Error("a listener got overtime")
	}
	n.want(200, "POST", path+"/end", fromFeed, "{}")
	if renew(ada) != "" {
		t.Error("the host of an ended room got overtime")
	}
}
