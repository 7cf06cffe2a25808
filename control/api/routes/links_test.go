package routes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

const (
	firstKey, secondKey, stageKey = "the-first-invitation-key", "the-second-invitation-key", "the-key-of-the-speaker-link"
	privateRoom                   = `"visibility":"private","admission":{"key":"` + firstKey + `"}`
)

func (n *node) newGuest(name string) (user, token string) {
	n.t.Helper()
	a := n.want(201, "POST", "/v1/guests", "", `{"name":"`+name+`"}`)
	return a.body["user"].(string), a.body["token"].(string)
}

func TestBanRetiresLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		synctest.Wait()
		path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T",`+privateRoom+`}`).header.Get("Location")
		n.want(200, "PUT", path+"/speaker-link", ada, `{"key":"`+stageKey+`"}`)
		eve, banned := n.newGuest("Eve")
		_, known := n.newGuest("Bob")
		_, older := n.newGuest("Eve")
		for _, key := range []string{firstKey, stageKey} {
			n.want(200, "GET", path+"?key="+key, known, "")
			n.want(200, "GET", path+"?key="+key, banned, "")
		}
		time.Sleep(time.Second)
		n.want(200, "DELETE", path+"/participants/"+eve, ada, `{}`)
		n.want(200, "GET", path+"?key="+firstKey, "", "") // a removal is no ban

		a := n.want(200, "DELETE", path+"/participants/"+eve, ada, `{"ban":true}`)
		if at(a.body, "revoked", "invitationLink", "ban") != true || at(a.body, "revoked", "speakerLink", "ban") != true || at(a.body, "admission", "link") != "" {
			t.Errorf("the host is not told: %s", a.raw)
		}
		_, again := n.newGuest("Eve")
		n.want(200, "PATCH", path+"/admission", ada, `{"key":"`+secondKey+`"}`)
		for _, key := range []string{firstKey, stageKey} {
			n.want(404, "GET", path+"?key="+key, "", "")
			n.want(404, "GET", path+"?key="+key, again, "")
			n.want(404, "GET", path+"?key="+key, older, "")
			n.want(404, "GET", path+"?key="+key, bearer(t, "account", nil), "")
			n.want(403, "GET", path+"?key="+key, banned, "")
			n.want(200, "GET", path+"?key="+key, known, "")
		}
		n.want(404, "GET", path, known, "")
		n.want(200, "GET", path+"?key="+secondKey, "", "")
		n.want(200, "PATCH", path+"/admission", ada, `{"key":""}`)
		n.want(404, "GET", path+"?key="+firstKey, known, "")
	})
}

func TestLinksEndInAllOccurrences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		synctest.Wait()
		series := func() []string {
			first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`,`+privateRoom+`}`).header.Get("Location")
			second := n.skip(first, ada)
			return []string{first, second, n.skip(second, ada)}
		}
		want := func(status int, rooms []string, key, token string) {
			t.Helper()
			for _, path := range rooms {
				n.want(status, "GET", path+"?key="+key, token, "")
			}
		}
		for i, key := range []string{"", "", secondKey} {
			rooms := series()
			want(200, rooms, firstKey, "")
			n.want(200, "PATCH", rooms[i]+"/admission", ada, `{"key":"`+key+`"}`)
			want(404, rooms, firstKey, "")
			want(404, rooms[:2], secondKey, "")
			want(404, []string{n.skip(rooms[2], ada)}, firstKey, "")
		}

		rooms := series()
		eve, banned := n.newGuest("Eve")
		_, known := n.newGuest("Bob")
		_, stranger := n.newGuest("Cyd")
		want(200, rooms[:1], firstKey, known) // one occurrence is enough
		want(200, rooms, firstKey, banned)
		n.want(200, "DELETE", rooms[2]+"/participants/"+eve, ada, `{"ban":true}`)
		synctest.Wait()
		want(404, rooms[:2], firstKey, banned)
		rooms = append(rooms, n.skip(rooms[2], ada))
		want(404, rooms, firstKey, "")
		want(404, rooms, firstKey, stranger)
		want(200, rooms, firstKey, known)
		n.want(200, "PATCH", rooms[3]+"/admission", ada, `{"key":""}`)
		want(404, rooms, firstKey, known)
	})
}

func TestTokenForAnotherRoomOpensNoPrivateRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		synctest.Wait()
		const details = `{"title":"T","visibility":"private","admission":{"signedIn":true,"members":["bob"]}}`
		path := n.want(201, "POST", "/v1/rooms", bearer(t, "ada", nil), details).header.Get("Location")
		n.want(200, "GET", path, bearer(t, "bob", nil), "")
		n.want(404, "GET", path, bearer(t, "bob", func(c *token.Claims) { c.Room = "another" }), "")
	})
}

func TestSpeakerLinkOfAnEndedRoomCanBeRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		synctest.Wait()
		path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T",`+privateRoom+`}`).header.Get("Location")
		n.want(200, "PUT", path+"/speaker-link", ada, `{"key":"`+stageKey+`"}`)
		n.want(200, "POST", path+"/end", ada, "")
		n.want(200, "GET", path+"?key="+stageKey, "", "")
		n.want(200, "DELETE", path+"/speaker-link", ada, "")
		n.want(404, "GET", path+"?key="+stageKey, "", "")
	})
}

func TestErasedOccurrenceLeadsToTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		synctest.Wait()
		for _, visibility := range []string{`"visibility":"public"`, `"visibility":"unlisted"`, privateRoom} {
			first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`,`+visibility+`}`).header.Get("Location")
			second := n.skip(first, ada)
			third := n.skip(second, ada)
			n.want(204, "DELETE", first, ada, "")
			n.want(204, "DELETE", second, ada, "")
			if got := n.nextOccurrence(first+"/next?key="+firstKey, ""); got != third {
				t.Errorf("%s: the first link leads to %q, want %q", visibility, got, third)
			}
			if visibility == privateRoom {
				if a := n.want(404, "GET", first+"/next?key="+secondKey, "", ""); strings.Contains(a.raw, "erased") {
					t.Errorf("a stranger learns of a private room: %s", a.raw)
				}
			}
			n.want(200, "DELETE", third+"/repeat", ada, "")
			n.want(200, "POST", third+"/end", ada, "")
			n.want(404, "GET", first+"/next?key="+firstKey, "", "")
		}
	})
}

func TestMovingPastLaterOccurrencesNeedsConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		synctest.Wait()
		path := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`}`).header.Get("Location")
		n.want(200, "PATCH", path, ada, `{"startsAt":"2001-03-31T16:59:00Z"}`)
		if a := n.want(409, "PATCH", path, ada, `{"startsAt":"2001-03-31T17:00:00Z"}`); !strings.Contains(a.raw, "2001-03-31T17:00:00Z") {
			t.Errorf("the refusal does not name the occurrence: %s", a.raw)
		}
		n.want(200, "PATCH", path, ada, `{"startsAt":"2001-04-09T17:00:00Z","skipLater":true}`)
		n.want(200, "PATCH", path, ada, `{"startsAt":"2001-04-10T17:00:00Z"}`)
		if a := n.want(200, "GET", n.skip(path, ada), ada, ""); a.body["startsAt"] != "2001-04-14T17:00:00Z" {
			t.Errorf("the next occurrence: %s", a.raw)
		}
	})
}
