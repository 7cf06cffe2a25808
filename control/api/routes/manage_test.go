package routes

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

const lesson = `"title":"Lesson","host":{"id":"grace","name":"Grace"}`

func assigner(t *testing.T) string {
	return bearer(t, "backend", func(c *token.Claims) { c.AssignHost = true })
}

func TestOnlyABackEndNamesAHost(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), withRecording)
	for _, edit := range []func(*token.Claims){nil, func(c *token.Claims) { c.Create = true }, func(c *token.Claims) { c.Operator = true }} {
		if a := n.want(403, "POST", "/v1/rooms", bearer(t, "eve", edit), "{"+lesson+"}"); !strings.Contains(a.raw, token.ScopeAssignHost) {
			t.Errorf("the refusal does not name the scope: %s", a.raw)
		}
	}
	n.want(201, "POST", "/v1/rooms", bearer(t, "grace", nil), "{"+lesson+"}")
	for _, host := range []string{`{"id":"a b","name":"A"}`, `{"id":"a","name":" "}`, `{"id":"a"}`} {
		n.want(422, "POST", "/v1/rooms", assigner(t), `{"title":"Lesson","host":`+host+"}")
	}
	for _, more := range []string{"", `,"visibility":"private"`, `,"startsAt":"` + inDays(1) + `","repeat":{"rule":"weekly","timeZone":"UTC"}`} {
		a := n.want(201, "POST", "/v1/rooms", assigner(t), "{"+lesson+`,"record":true`+more+"}")
		got := fmt.Sprintln(a.body["host"], at(a.body, "participants", "grace", "name"), at(a.body, "recording", "on"), at(a.body, "recording", "owner"), at(a.body, "recording", "agreed"))
		if got != "grace Grace true grace []\n" || strings.Contains(a.raw, "backend") {
			t.Errorf("with %q: %s", more, a.raw)
		}
		n.want(200, "PATCH", a.header.Get("Location"), bearer(t, "grace", nil), `{"title":"Mine"}`)
		refusal := 403
		if strings.Contains(more, "private") {
			refusal = 404
		}
		n.want(refusal, "POST", a.header.Get("Location")+"/end", assigner(t), "")
	}
	off := newNode(t, "n2", new(eventlog.Memory), nil)
	if a := off.want(403, "POST", "/v1/rooms", assigner(t), "{"+lesson+`,"record":true}`); a.slug() != "recording-off" {
		t.Errorf("record on a mesh without recording: %s", a.raw)
	}
}

func TestManagerRunsARoom(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), withRecording)
	room := n.want(201, "POST", "/v1/rooms", assigner(t), "{"+lesson+`,"startsAt":"`+inDays(1)+`"}`).header.Get("Location")
	m, grace, bob, cyd, dan := managerOf(t, room), bearer(t, "grace", nil), bearer(t, "bob", nil), bearer(t, "cyd", nil), bearer(t, "dan", nil)
	const key = `{"key":"a-key-for-the-link-for-speakers"}`
	for _, step := range [][3]string{
		{m, "PUT /repeat", `{"rule":"weekly","timeZone":"UTC"}`}, {grace, "DELETE /repeat"}, {m, "PUT /backstage"}, {m, "POST /start"},
		{grace, "DELETE /participants/backend", `{"ban":true}`}, // a host cannot lock the back end out
		{m, "PATCH ", `{"title":"Lesson 2"}`}, {m, "PUT /lock"}, {m, "DELETE /lock"}, {m, "POST /refresh"},
		{bob, "POST /requests"}, {m, "POST /requests/bob/deny"}, {bob, "POST /requests"}, {m, "POST /deny-all"}, {bob, "POST /requests"},
		{m, "POST /requests/bob/approve"}, {m, "POST /invitations", `{"user":"cyd"}`}, {cyd, "POST /invitations/cyd/accept"},
		{m, "PUT /speaker-link", key}, {dan, "POST /speaker-link", key}, {m, "POST /invitations/dan/decline"}, {m, "DELETE /speaker-link"},
		{bob, "POST /pins", `{"url":"https://example.org/a"}`}, {m, "POST /pins/p1/approve"}, {m, "POST /pins", `{"url":"https://example.org/b"}`},
		{m, "PUT /pins/p2/place", `{"place":1}`}, {dan, "POST /requests"}, {m, "POST /rotation"}, {m, "POST /rotation/extend", `{"by":10}`},
		{m, "POST /rotation/next"}, {m, "DELETE /rotation"}, {m, "PUT /participants/cyd/role", `{"role":"cohost"}`},
		{m, "POST /participants/bob/warn", `{"reason":"Loud"}`}, {m, "DELETE /bans/backend"},
	} {
		method, route, _ := strings.Cut(step[1], " ")
		n.want(200, method, room+route, step[0], step[2])
	}
	n.want(403, "DELETE", room+"/participants/bob/mute", m, "")
	n.want(403, "POST", room+"/invitations/dan/accept", m, "")
	a := n.want(200, "PUT", room+"/participants/cyd/role", m, `{"role":"host"}`)
	got := fmt.Sprintln(a.body["host"], at(a.body, "pins", "p2", "name"), at(a.body, "warnings", "bob", "reason"))
	if got != "cyd Grace Loud\n" || at(a.body, "participants", "backend") != nil {
		t.Errorf("the manager's view: %s", a.raw)
	}

	target := n.room(dan)
	n.want(403, "POST", target+"/handoff-requests", m, `{"from":"`+path.Base(n.room(cyd))+`"}`)
	n.want(200, "POST", target+"/handoff-requests", m, `{"from":"`+path.Base(room)+`"}`)
	n.want(200, "POST", target+"/handoff-requests/cyd/accept", managerOf(t, target), "")
	n.want(200, "GET", target+"/handoff-requests/cyd", m, "")
	n.want(200, "POST", room+"/handoff", m, `{"to":"`+path.Base(target)+`"}`)
}
