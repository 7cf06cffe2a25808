package api

import (
	"net/http/httptest"
	"testing"
	"time"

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
		fresh, err := n.api.keys.Load().keyring.Check(time.Now(), raw)
		if err != nil || fresh.User != "bob" || fresh.ID != "j-bob" || !fresh.Issued.Equal(issued) || !fresh.Expires.After(issued.Add(3*time.Second)) {
			t.Errorf("renewed token = %+v, %v; want the same claims with a later expiry", fresh, err)
		}
		return
	}
}
