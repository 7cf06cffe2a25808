package routes

import (
	"fmt"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

func TestLobbyFilters(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), withRecording)
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	create := func(token, title, visibility string) string {
		return "/v1/rooms/" + n.want(201, "POST", "/v1/rooms", token, fmt.Sprintf(`{"title":%q,"visibility":%q}`, title, visibility)).body["id"].(string)
	}
	publish := func(path string) string {
		n.do(path, "ada", room.Record{})
		n.want(200, "POST", path+"/end", ada, "")
		n.do(path, "ada", room.EditRecording{Access: new(room.AccessPublic)})
		return path
	}
	lists := func(query, token, want string) {
		t.Helper()
		waitFor(t, query+" lists "+want, func() bool { return titles(n.want(200, "GET", "/v1/rooms?"+query, token, "")) == want })
	}
	replay := publish(create(ada, "Replay", "public"))
	create(ada, "Private", "private")
	create(bob, "Live", "public")
	lists("mine=true&order=agenda", ada, "Private Replay")
	publish(create(ada, "Unlisted", "unlisted"))
	lists("replay=true&q=unlisted", ada, "Unlisted")
	lists("replay=true", "", "Replay")
	lists("replay=false", bob, "Live")
	lists("host=ada", bob, "Replay")

	first := n.want(200, "GET", "/v1/rooms?host=ada&host=bob&order=agenda&limit=1", "", "")
	second := n.want(200, "GET", strings.TrimSuffix(strings.TrimPrefix(first.header.Get("Link"), "<"), `>; rel="next"`), "", "")
	if titles(first) != "Live" || titles(second) != "Replay" {
		t.Errorf("the pages of two hosts list %q and %q, want Live and Replay", titles(first), titles(second))
	}
	n.want(401, "GET", "/v1/rooms?mine=true", "", "")
	n.want(422, "GET", "/v1/rooms?order=agenda", ada, "")

	n.do(replay, "ada", room.WithdrawConsent{}) // the only speaker withdraws
	lists("replay=true", "", "")
}

func TestLobbyListsRoomsOfSpeakers(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada, speakers, path := bearer(t, "ada", nil), []string{"s1", "s2", "s3", "s4", "s5", "s6"}, ""
	for _, visibility := range []string{"unlisted", "public"} {
		path = n.want(201, "POST", "/v1/rooms", ada, fmt.Sprintf(`{"title":%q,"visibility":%[1]q}`, visibility)).header.Get("Location")
		for _, u := range speakers {
			n.want(200, "POST", path+"/requests", bearer(t, rotunda.UserID(u), nil), "")
			n.want(200, "POST", path+"/requests/"+u+"/approve", ada, "")
		}
	}
	lists := func(query, want string) {
		t.Helper()
		waitFor(t, query+" lists "+want, func() bool { return titles(n.want(200, "GET", "/v1/rooms?order=agenda&"+query, "", "")) == want })
	}
	for _, u := range speakers {
		lists("onStage=true&host="+u, "public")
		lists("host="+u, "")
	}
	n.want(200, "PUT", path+"/participants/s6/role", ada, `{"role":"listener"}`)
	lists("onStage=true&host=s6", "")
}
