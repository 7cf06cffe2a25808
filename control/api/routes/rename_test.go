package routes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"

	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

func TestSeriesHasCurrentNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
		synctest.Wait()
		path := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`}`).header.Get("Location")
		wantName := func(when, user string, want any) {
			t.Helper()
			if got := field(n.want(200, "GET", path, "", "").body, "participants", user, "name"); got != want {
				t.Errorf("%s, %s is named %v, want %v", when, user, got, want)
			}
		}
		synctest.Wait()
		n.want(200, "PATCH", "/v1/profile", ada, `{"name":"Augusta"}`)
		wantName("in the scheduled room", "ada", "Augusta")

		n.want(200, "POST", path+"/start", ada, "")
		n.want(200, "POST", path+"/requests", bob, "")
		n.want(200, "POST", path+"/requests/bob/approve", ada, "")
		n.want(200, "PUT", path+"/participants/bob/role", ada, `{"role":"cohost"}`)
		n.want(200, "PATCH", "/v1/profile", ada, `{"name":"Ada L."}`)
		n.want(200, "PATCH", "/v1/profile", bob, `{"name":"Robert"}`)
		n.want(200, "PATCH", path, ada, `{"title":"Ebb"}`)
		wantName("in the live room", "ada", "Augusta")
		n.want(200, "POST", path+"/end", ada, "")
		synctest.Wait()
		path = n.nextOccurrence(path+"/next", ada)
		wantName("in the next occurrence", "ada", "Ada L.")
		wantName("in the next occurrence", "bob", "Robert")

		time.Sleep(time.Second)
		n.must(n.people.Forget(t.Context(), "olga", "ada"))
		path = n.skip(path, ada)
		wantName("after an operator has deleted the profile", "ada", "")
		n.want(200, "POST", path+"/start", bearer(t, "ada", func(c *token.Claims) { c.Name = "Countess" }), "")
		wantName("after a start with another name in the token", "ada", "Countess")
	})
}

func TestHostPageHasTheCurrentNameOrNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newHostNode(t)
		ada := newGuestBrowser(n).join("Ada")
		n.room(ada.token)
		wantName := func(want any, earlier string) {
			t.Helper()
			if page := n.want(200, "GET", "/v1/hosts/"+ada.user, "", ""); page.body["name"] != want || strings.Contains(page.raw, `"`+earlier+`"`) {
				t.Errorf("page = %s, want the name %v only", page.raw, want)
			}
		}
		ada.join("Augusta")
		wantName("Augusta", "Ada")
		time.Sleep(time.Second)
		n.must(n.people.Forget(t.Context(), "olga", rotunda.UserID(ada.user)))
		wantName(nil, "Ada")
		time.Sleep(time.Second)
		n.room(ada.token)
		wantName("Augusta", "Ada")
	})
}
