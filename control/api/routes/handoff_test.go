package routes

import (
	"path"
	"strings"
	"testing"

	"rotunda/control/eventlog"
)

func TestHandoff(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	ada, bob, cyd := bearer(t, "ada", nil), bearer(t, "bob", nil), bearer(t, "cyd", nil)
	source, target := n.room(ada), n.room(bob)
	private := n.want(201, "POST", "/v1/rooms", bob, `{"title":"Secret","visibility":"private"}`).header.Get("Location")
	from := func(room string) string { return `{"from":"` + path.Base(room) + `"}` }
	to := func(room string) string { return `{"to":"` + path.Base(room) + `"}` }
	requests := target + "/handoff-requests"

	// Only a room's host can ask, and no response shows whether a private room exists.
	n.want(403, "POST", requests, cyd, from(source))
	for _, room := range []string{private, "/v1/rooms/pv-000000000000"} {
		n.want(403, "POST", requests, cyd, from(room))
		n.want(404, "POST", room+"/handoff-requests", ada, from(source))
		if a := n.ask("POST", source+"/handoff", ada, to(room)); a.status != 409 || !strings.Contains(a.raw, "not public") {
			t.Errorf("handoff to %s: %s", room, a.raw)
		}
	}
	n.want(409, "POST", private+"/handoff-requests", bob, from(target))
	n.want(409, "POST", source+"/handoff", ada, to("nosuchroom00"))
	n.want(422, "POST", source+"/handoff-requests", ada, from(source))

	if a := n.want(200, "POST", requests, ada, from(source)); a.body["status"] != "pending" || a.body["title"] != "Tides" {
		t.Errorf("request: %s", a.raw)
	}
	n.want(409, "POST", source+"/handoff", ada, to(target))
	n.want(403, "GET", requests+"/ada", cyd, "")
	n.want(403, "POST", requests+"/ada/accept", ada, "")
	if a := n.want(200, "POST", requests+"/ada/accept", bob, ""); at(a.body, "handoffRequests", "ada", "status") != "accepted" {
		t.Errorf("accept: %s", a.raw)
	}
	n.want(200, "PUT", target+"/lock", bob, "")
	n.want(409, "POST", source+"/handoff", ada, to(target))
	n.want(200, "DELETE", target+"/lock", bob, "")
	n.want(403, "POST", source+"/handoff", cyd, to(target))
	if a := n.want(200, "POST", source+"/handoff", ada, to(target)); a.body["state"] != "ended" || at(a.body, "handoff", "room") != path.Base(target) {
		t.Errorf("handoff: %s", a.raw)
	}

	// A declined request cannot be repeated, and an ended target receives no listeners.
	other := n.room(cyd)
	n.want(200, "POST", requests, cyd, from(other))
	n.want(200, "POST", requests+"/cyd/decline", bob, "")
	if a := n.want(409, "POST", requests, cyd, from(other)); a.slug() != "full" {
		t.Errorf("second request: %s", a.raw)
	}
	last := n.room(ada)
	n.want(200, "POST", last+"/handoff-requests", cyd, from(other))
	n.want(200, "POST", last+"/handoff-requests/cyd/accept", ada, "")
	n.want(200, "POST", last+"/end", ada, "")
	n.want(409, "POST", other+"/handoff", cyd, to(last))
}
