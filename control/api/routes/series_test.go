package routes

import (
	"strings"
	"testing"
	"testing/synctest"

	"rotunda/control/eventlog"
)

const weeklyRoom = `"title":"Tides","startsAt":"2001-03-24T19:00:00+01:00","repeat":{"rule":"weekly","timeZone":"Europe/Berlin"}`

// skip cancels an occurrence and returns the path of the next one, or "" if there is none.
func (n *node) skip(path, host string) string {
	n.t.Helper()
	if a := n.want(200, "POST", path+"/end", host, ""); a.body["state"] != "ended" || a.body["cancelled"] != true {
		n.t.Errorf("after cancelling: %s", a.raw)
	}
	synctest.Wait()
	return n.nextOccurrence(path+"/next", host)
}

func (n *node) nextOccurrence(target, bearer string) string {
	n.t.Helper()
	if id, ok := at(n.want(200, "GET", target, bearer, "").body, "next", "id").(string); ok {
		return "/v1/rooms/" + id
	}
	return ""
}

func TestRecurringRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
		synctest.Wait()
		first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`}`).header.Get("Location")
		second := n.skip(first, ada)
		if a := n.want(200, "GET", second, "", ""); a.body["startsAt"] != "2001-03-31T17:00:00Z" || at(a.body, "repeat", "localTime") != "2001-03-31T19:00:00" {
			t.Errorf("second occurrence: %s", a.raw)
		}
		if a := n.want(200, "GET", "/v1/rooms?state=scheduled", "", ""); !strings.Contains(a.raw, `"rule":"weekly"`) {
			t.Errorf("the list lacks the schedule: %s", a.raw)
		}

		monthly := `{"rule":"monthly","timeZone":"Europe/Berlin"}`
		n.want(403, "PUT", second+"/repeat", bob, monthly)
		n.want(403, "DELETE", second+"/repeat", bob, "")
		n.want(409, "PUT", first+"/repeat", ada, monthly)
		n.want(200, "PUT", second+"/repeat", ada, monthly)
		third := n.skip(second, ada)
		if a := n.want(200, "GET", first+"/next", "", ""); at(a.body, "next", "startsAt") != "2001-04-30T17:00:00Z" {
			t.Errorf("the first link leads to %s", a.raw)
		}
		n.want(200, "DELETE", third+"/repeat", ada, "")
		if next := n.skip(third, ada) + n.nextOccurrence(first+"/next", ""); next != "" {
			t.Errorf("a stopped series continues with %s", next)
		}
	})
}

func TestSeriesKeepsItsTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ada := newNode(t, "n1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
		synctest.Wait()
		first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`}`).header.Get("Location")
		n.want(200, "PATCH", first+"/repeat", ada, `{"record":false}`)
		n.want(403, "PATCH", first+"/repeat", ada, `{"record":true}`) // this node's operator does not allow recording
		n.want(200, "POST", first+"/start", ada, "")
		n.want(200, "PATCH", first, ada, `{"title":"Ebb","titleScope":"chapter"}`)
		episode := n.want(200, "POST", first+"/end", ada, "").body["title"]
		synctest.Wait()
		if next := at(n.want(200, "GET", first+"/next", "", "").body, "next", "title"); episode != "Tides" || next != "Tides" {
			t.Errorf("the titles are %v and %v, want Tides", episode, next)
		}
	})
}

func TestInvalidRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ada := newNode(t, "n1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
		for body, want := range map[string]string{
			strings.Replace(weeklyRoom, "weekly", "hourly", 1):               "rule",
			strings.Replace(weeklyRoom, "Europe/Berlin", "Local", 1):         "IANA time zone",
			strings.Replace(weeklyRoom, "Europe/Berlin", "europe/berlin", 1): "case-sensitive",
			strings.Replace(weeklyRoom, "Europe/Berlin", "Europe", 1):        "IANA time zone",
			`"title":"Tides","repeat":{"rule":"daily","timeZone":"UTC"}`:     "startsAt",
		} {
			if a := n.want(422, "POST", "/v1/rooms", ada, `{`+body+`}`); !strings.Contains(a.raw, want) {
				t.Errorf("%s: the error does not mention %q: %s", body, want, a.raw)
			}
		}
	})
}

func TestNextOccurrenceDoesNotLeak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "n1", new(eventlog.Memory), nil)
		ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
		synctest.Wait()
		check := func(what, got, want string) {
			t.Helper()
			if got != want {
				t.Errorf("%s leads to %q, want %q", what, got, want)
			}
		}
		first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`,"visibility":"unlisted"}`).header.Get("Location")
		second := n.skip(first, ada)
		check("an unlisted link", n.nextOccurrence(first+"/next", ""), second)
		n.want(200, "PATCH", first+"/admission", ada, `{"visibility":"public"}`)
		check("a published occurrence", n.nextOccurrence(first+"/next", ""), "")
		for _, target := range []string{first, "/v1/rooms"} {
			if a := n.want(200, "GET", target, bob, ""); strings.Contains(a.raw, strings.TrimPrefix(second, "/v1/rooms/")) {
				t.Errorf("%s reveals the unlisted occurrence: %s", target, a.raw)
			}
		}

		const key = "an-invitation-key-for-the-series"
		first = n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`,"visibility":"private","admission":{"members":["bob"],"key":"`+key+`"}}`).header.Get("Location")
		second = n.skip(first, ada)
		n.want(404, "GET", first+"/next", "", "")
		n.want(404, "GET", second, bearer(t, "eve", nil), "")
		check("the invitation link", n.nextOccurrence(first+"/next?key="+key, ""), second)
		check("a member's token", n.nextOccurrence(first+"/next", bob), second)
		n.want(200, "PATCH", second+"/admission", ada, `{"members":[],"key":""}`)
		n.want(404, "GET", first+"/next?key="+key, "", "")
		check("a former member's token", n.nextOccurrence(first+"/next", bob), "")

		n.want(200, "PATCH", second+"/admission", ada, `{"members":["bob"]}`)
		n.want(200, "POST", second+"/requests", bob, `{}`)
		n.want(200, "PUT", second+"/participants/bob/role", ada, `{"role":"cohost"}`)
		n.want(200, "PATCH", second+"/admission", bob, `{"key":"`+key+`-of-bob"}`)
		third := n.skip(n.skip(second, ada), ada)
		check("a co-host's link", n.nextOccurrence(second+"/next?key="+key+"-of-bob", ""), third)
		n.want(200, "PUT", third+"/participants/bob/role", ada, `{"role":"speaker"}`)
		synctest.Wait()
		n.want(404, "GET", second+"/next?key="+key+"-of-bob", "", "")
	})
}
