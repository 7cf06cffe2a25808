package routes

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	model "rotunda/control/room"
)

// roomToken exchanges a token for one that is valid in the room with the given path.
func (n *node) roomToken(ordinary, room string) string {
	answer := n.want(http.StatusOK, "POST", "/v1/room-tokens", ordinary, fmt.Sprintf(`{"room":%q}`, path.Base(room)))
	return at(answer.body, "token").(string)
}

// A room token has its holder's rights in its room, and none elsewhere.
func TestRoomTokenIsConfined(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	own, other := n.room(ada), n.room(ada)
	confined := n.roomToken(ada, own)
	n.want(http.StatusOK, "PATCH", own, confined, `{"title":"Changed"}`)
	n.want(http.StatusOK, "GET", "/v1/edges?room="+path.Base(own), confined, "")
	n.want(http.StatusOK, "GET", "/v1/rooms", confined, "") // as for a caller without a token
	for _, call := range [][3]string{
		{"GET", "/v1/rooms?mine=true"}, {"PATCH", other, `{"title":"Changed"}`}, {"POST", "/v1/rooms", `{"title":"New"}`}, {"GET", "/v1/profile"}, {"DELETE", "/v1/profile"},
		{"POST", "/v1/profile/sign-out"}, {"POST", "/v1/guests/transfers"}, {"POST", "/v1/room-tokens", fmt.Sprintf(`{"room":%q}`, path.Base(own))},
	} {
		if got := n.want(http.StatusForbidden, call[0], call[1], confined, call[2]).slug(); got != "wrong-room" {
			t.Errorf("%s %s is refused as %s, want wrong-room", call[0], call[1], got)
		}
	}
	if raw, _ := n.api.RenewForEdge(t.Context(), confined); raw != "" {
		t.Error("an edge can renew a room token")
	}
	n.ban("ada")
	n.want(http.StatusForbidden, "PATCH", own, confined, `{"title":"Banned"}`)
}

// A room token grants nothing that the ordinary token does not.
func TestRoomTokenGrantsNothing(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	created := n.want(http.StatusCreated, "POST", "/v1/rooms", bearer(t, "ada", nil), `{"title":"Closed","visibility":"private"}`)
	private := "/v1/rooms/" + at(created.body, "id").(string)
	n.want(http.StatusNotFound, "GET", private, n.roomToken(bearer(t, "bob", nil), private), "")
	n.want(http.StatusNotFound, "GET", private, n.roomToken(apitest.Operator(t), private), "")
	invited := bearer(t, "bob", func(c *token.Claims) { c.Room = rotunda.RoomID(path.Base(private)) })
	n.want(http.StatusOK, "GET", private, n.roomToken(invited, private), "")

	public := n.room(bearer(t, "ada", nil))
	n.want(http.StatusForbidden, "POST", public+"/requests", n.roomToken(invited, public), "{}")
	capped := n.roomToken(bearer(t, "cyd", func(c *token.Claims) { c.Role = rotunda.Cohost }), public)
	n.want(http.StatusForbidden, "POST", public+"/mute-all", capped, "")
}

// A room token ends with the ordinary token, which the exchange renews if it can.
func TestRoomTokenLifetime(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	now := time.Now().Truncate(time.Second)
	for name, c := range map[string]struct {
		issued, expires time.Time
		want            time.Duration
		renewed         bool
	}{
		"long":          {now, now.Add(24 * time.Hour), roomTokenLife, false},
		"short":         {now.Add(-4 * time.Minute), now.Add(time.Minute), 5 * time.Minute, true},
		"not renewable": {time.Time{}, now.Add(time.Minute), time.Minute, false},
	} {
		ordinary := bearer(t, "bob", func(claims *token.Claims) { claims.Issued, claims.Expires = c.issued, c.expires })
		answer := n.want(http.StatusOK, "POST", "/v1/room-tokens", ordinary, `{"room":"k3v9q7m2x4ab"}`).body
		claims, err := apitest.Keyring(t).CheckInRoom(now, at(answer, "token").(string))
		if renewed := at(answer, "renewed") != nil; err != nil || (claims.Expires.Sub(now)-c.want).Abs() > 10*time.Second || renewed != c.renewed {
			t.Errorf("%s: the room token lasts %v (%v), renewed: %t; want %v, %t", name, claims.Expires.Sub(now), err, renewed, c.want, c.renewed)
		}
	}
}

func TestCoresNear(t *testing.T) {
	member := func(id rotunda.NodeID, region rotunda.Region, edge bool) rotunda.Member {
		return rotunda.Member{ID: id, Region: region, Edge: edge, State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://" + string(id)}}
	}
	n := newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) {
		c.Mesh = members{member("n1", "us", false), member("n2", "eu", false), member("e1", "eu", true)}
	})
	for node, want := range map[string][]string{
		"":                 {"https://n1", "https://n2"},
		"https://e1":       {"https://n2", "https://n1"},
		"HTTPS://N2:443/":  {"https://n2", "https://n1"},
		"https://stranger": {"https://n1", "https://n2"},
	} {
		if got := newRoutes(n.api.Router).coresNear(node); !slices.Equal(got, want) {
			t.Errorf("coresNear(%q) = %v, want %v", node, got, want)
		}
	}
}

func TestRoomTokenChangesNoOtherRoom(t *testing.T) { synctest.Test(t, roomTokenChangesNoOtherRoom) }

func roomTokenChangesNoOtherRoom(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	for _, recurring := range []bool{false, true} {
		repeat, inherited := "", http.StatusOK
		if recurring {
			repeat, inherited = `,"repeat":{"rule":"daily","timeZone":"UTC"}`, http.StatusForbidden
		}
		room := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","visibility":"private","startsAt":"`+inDays(1)+`"`+repeat+"}").header.Get("Location")
		confined := n.roomToken(ada, room)
		n.want(200, "POST", room+"/start", confined, "")
		n.want(200, "DELETE", room+"/participants/eve", ada, `{"ban":true,"everywhere":true}`)
		n.want(200, "DELETE", room+"/participants/fay", ada, `{"ban":true}`)
		n.want(200, "POST", room+"/invitations", confined, `{"user":"bob"}`)
		n.want(200, "PATCH", room+"/admission", ada, `{"members":["bob"]}`)
		n.want(200, "POST", room+"/invitations/bob/accept", bearer(t, "bob", nil), "")
		n.want(200, "PUT", room+"/participants/bob/role", confined, `{"role":"cohost"}`)
		n.want(200, "PUT", room+"/participants/bob/role", confined, `{"role":"listener"}`)
		n.want(200, "DELETE", room+"/participants/bob", confined, "")
		n.want(200, "DELETE", room+"/participants/bob", confined, `{"ban":true}`)
		n.want(inherited, "DELETE", room+"/bans/fay", confined, "")
		n.want(200, "PATCH", room+"/admission", confined, `{"members":["cyd"]}`)
		n.want(200, "PATCH", room, confined, `{"title":"Waves"}`)
		n.want(403, "DELETE", room+"/participants/cyd", confined, `{"ban":true,"everywhere":true}`)
		n.want(403, "DELETE", room+"/bans/eve", confined, "")
		n.want(403, "DELETE", room+"/repeat", confined, "")
		n.want(403, "PATCH", room+"/repeat", confined, `{"record":false}`)
		ban := model.Remove{User: "cyd", Ban: true, Everywhere: true}
		if _, err := n.api.ExecuteAtEdge(t.Context(), rotunda.RoomID(path.Base(room)), confined, ban); !strings.Contains(fmt.Sprint(err),
			"would affect other rooms") {
			t.Errorf("a ban from all rooms through an edge's uplink: %v, want a refusal", err)
		}
		n.want(200, "POST", room+"/end", confined, "")
		n.want(403, "DELETE", room, confined, "")
		if recurring {
			synctest.Wait()
			next := n.nextOccurrence(room+"/next", ada)
			if title := at(n.want(200, "GET", next, bearer(t, "bob", nil), "").body, "title"); title != "Tides" {
				t.Errorf("the next occurrence has the title %v, want Tides", title)
			}
			n.want(404, "GET", next, bearer(t, "cyd", nil), "")
		}
	}
}

func TestMediaToken(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	room := n.room(ada)
	media := at(n.want(200, "POST", "/v1/room-tokens", ada, `{"scope":"media","room":"`+path.Base(room)+`"}`).body, "token").(string)
	for _, call := range [][2]string{{"GET", ""}, {"HEAD", "/events"}, {"POST", "/mute-all"}, {"DELETE", "/participants/bob"}, {"PUT", "/lock"}} {
		n.want(200, call[0], room+call[1], media, "")
	}
	for _, call := range [][2]string{{"PATCH", ""}, {"GET", "/log"}, {"GET", "/rewind.opus?recorded=true"}, {"DELETE", "/lock"}, {"POST", "/end"}} {
		n.want(403, call[0], room+call[1], media, "")
	}
}
