package routes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// wideBans are the bans that cover a private room of ada, and are not in its log.
var wideBans = map[string]func(n *node, ada, user string){
	"host": func(n *node, ada, user string) {
		other := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Other"}`).header.Get("Location")
		n.want(200, "DELETE", other+"/participants/"+user, ada, `{"everywhere":true}`)
	},
	"mesh": func(n *node, _, user string) {
		if err := n.people.Ban(n.t.Context(), "olga", rotunda.UserID(user), ""); err != nil {
			n.t.Fatal(err)
		}
	},
}

func eachWideBan(t *testing.T, test func(t *testing.T, n *node, ada string, ban func(user string))) {
	for name, ban := range wideBans {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, ada := newNode(t, "n1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
				synctest.Wait()
				test(t, n, ada, func(user string) { ban(n, ada, user) })
			})
		})
	}
}

func TestWideBanRetiresTheLinksThatItsUserHeld(t *testing.T) {
	eachWideBan(t, func(t *testing.T, n *node, ada string, ban func(string)) {
		eve, banned := n.newGuest("Eve")
		_, known := n.newGuest("Bob")
		_, stranger := n.newGuest("Eve")
		var rooms []string
		for range 3 {
			rooms = append(rooms, n.want(201, "POST", "/v1/rooms", ada, `{"title":"T",`+privateRoom+`}`).header.Get("Location"))
		}
		live, ended, unvisited := rooms[0], rooms[1], rooms[2]
		for _, path := range []string{live, ended} {
			n.want(200, "GET", path+"?key="+firstKey, banned, "")
			n.want(200, "GET", path+"?key="+firstKey, known, "")
		}
		n.want(200, "POST", ended+"/end", ada, "")
		ban(eve)
		for _, path := range []string{live, ended} {
			n.want(404, "GET", path+"?key="+firstKey, stranger, "")
			n.want(404, "GET", path+"?key="+firstKey, stranger, "") // the first attempt was no entry
			n.want(404, "GET", path+"?key="+firstKey, "", "")
			n.want(200, "GET", path+"?key="+firstKey, known, "")
			if a := n.want(200, "GET", path, ada, ""); at(a.body, "revoked", "invitationLink", "ban") != true {
				t.Errorf("the host is not notified: %s", a.raw)
			}
			n.want(200, "PATCH", path+"/admission", ada, `{"key":"`+secondKey+`"}`)
			n.want(200, "GET", path+"?key="+secondKey, "", "")
		}
		n.want(200, "GET", unvisited+"?key="+firstKey, "", "")
		n.want(403, "GET", unvisited+"?key="+firstKey, banned, "") // now the room knows that she has the link
		n.want(404, "GET", unvisited+"?key="+firstKey, "", "")
	})
}

func TestWideBanRetiresTheLinkOfAllOccurrences(t *testing.T) {
	eachWideBan(t, func(t *testing.T, n *node, ada string, ban func(string)) {
		eve, banned := n.newGuest("Eve")
		_, known := n.newGuest("Bob")
		first := n.want(201, "POST", "/v1/rooms", ada, `{`+weeklyRoom+`,`+privateRoom+`}`).header.Get("Location")
		second := n.skip(first, ada)
		n.want(200, "GET", second+"?key="+firstKey, banned, "")
		n.want(200, "GET", second+"?key="+firstKey, known, "")
		third := n.skip(second, ada)
		ban(eve)
		n.api.RemoveBanned(t.Context())
		synctest.Wait()
		want := func(path string) {
			n.want(404, "GET", path+"?key="+firstKey, "", "")
			n.want(200, "GET", path+"?key="+firstKey, known, "")
		}
		want(first) // it has no entrant, so only the sweep can have ended its link
		want(second)
		want(third)
		want(n.skip(third, ada))
	})
}

func TestWideBanEndsTheSpeakerLinkThatItsUserTook(t *testing.T) {
	eachWideBan(t, func(t *testing.T, n *node, ada string, ban func(string)) {
		eve, banned := n.newGuest("Eve")
		_, again := n.newGuest("Eve")
		path, key := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T"}`).header.Get("Location")+"/speaker-link", `{"key":"`+stageKey+`"}`
		n.want(200, "PUT", path, ada, key)
		n.want(200, "POST", path, banned, key)
		ban(eve)
		n.want(403, "POST", path, again, key)
	})
}

func TestWideBanEndsWhatItsUserIssued(t *testing.T) {
	eachWideBan(t, func(t *testing.T, n *node, ada string, ban func(string)) {
		cleo, bob := bearer(t, "cleo", nil), bearer(t, "bob", nil)
		path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T","visibility":"private"}`).header.Get("Location")
		n.want(200, "POST", path+"/invitations", ada, `{"user":"cleo"}`)
		n.want(200, "POST", path+"/invitations/cleo/accept", cleo, "")
		n.want(200, "PUT", path+"/participants/cleo/role", ada, `{"role":"cohost"}`)
		n.want(200, "PATCH", path+"/admission", cleo, `{"key":"`+firstKey+`"}`)
		n.want(200, "POST", path+"/invitations", cleo, `{"user":"bob"}`)
		n.want(200, "GET", path+"?key="+firstKey, "", "")
		n.want(200, "GET", path, bob, "")
		ban("cleo")
		n.want(404, "GET", path+"?key="+firstKey, "", "")
		n.want(404, "GET", path, bob, "")
	})
}

func TestLinkEndsWhenABannedUserPresentsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ada := newNode(t, "n1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
		synctest.Wait()
		eve, banned := n.newGuest("Eve")
		path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T",`+privateRoom+`}`).header.Get("Location")
		n.want(200, "DELETE", path+"/participants/"+eve, ada, `{"ban":true}`)
		n.want(200, "PATCH", path+"/admission", ada, `{"key":"`+secondKey+`"}`)
		n.want(200, "GET", path+"?key="+secondKey, "", "")
		n.want(403, "GET", path+"?key="+secondKey, banned, "")
		n.want(404, "GET", path+"?key="+secondKey, "", "")
	})
}

func TestBannedUsersLoseTheirPins(t *testing.T) {
	test := func(t *testing.T, n *node, ada string, ban func(path, user string)) {
		eve, speaker := n.newGuest("Eve")
		var rooms []string
		for range 2 {
			path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"T"}`).header.Get("Location")
			n.want(200, "POST", path+"/requests", speaker, `{}`)
			n.want(200, "POST", path+"/requests/"+eve+"/approve", ada, `{}`)
			n.want(200, "POST", path+"/pins", speaker, `{"url":"https://spam.example/shown"}`)
			n.want(200, "POST", path+"/pins/p1/approve", ada, "")
			n.want(200, "POST", path+"/pins", speaker, `{"url":"https://spam.example/proposed"}`)
			n.want(200, "POST", path+"/pins", ada, `{"url":"https://tides.example/"}`)
			rooms = append(rooms, path)
		}
		for _, path := range rooms {
			ban(path, eve)
		}
		n.want(200, "POST", rooms[1]+"/end", ada, "")
		n.want(409, "DELETE", rooms[1]+"/pins/p3", ada, "")
		synctest.Wait()
		n.api.RemoveBanned(t.Context())
		for _, path := range rooms {
			if view := n.want(200, "GET", path, ada, "").raw; strings.Contains(view, "spam.example") || !strings.Contains(view, "tides.example") {
				t.Errorf("want only the host's pin in %s", view)
			}
		}
	}
	eachWideBan(t, func(t *testing.T, n *node, ada string, ban func(string)) {
		test(t, n, ada, func(_, user string) { ban(user) })
	})
	synctest.Test(t, func(t *testing.T) {
		n, ada := newNode(t, "n1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
		test(t, n, ada, func(path, user string) { n.want(200, "DELETE", path+"/participants/"+user, ada, `{"ban":true}`) })
	})
}

func TestMeshBanCancelsScheduledRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(eventlog.Memory)
		home, other := newNode(t, "n1", log, nil), newNode(t, "n2", log, nil)
		ada, eve := bearer(t, "ada", nil), bearer(t, "eve", nil)
		once := `"title":"Once","startsAt":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`
		kept := home.want(201, "POST", "/v1/rooms", ada, `{`+once+`}`).body["id"]
		home.want(201, "POST", "/v1/rooms", eve, `{`+once+`}`)
		wideBans["mesh"](other, ada, "eve")
		synctest.Wait()
		other.api.RemoveBanned(t.Context())
		synctest.Wait()
		if list := home.want(200, "GET", "/v1/rooms?state=scheduled", "", ""); list.body["total"] != 1.0 || at(list.body["rooms"].([]any)[0], "id") != kept {
			t.Errorf("want only Ada's room in the lobby: %s", list.raw)
		}
	})
}
