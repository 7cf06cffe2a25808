package routes

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
)

// field returns the value at a path of keys in a JSON object, or nil.
func field(v any, path ...string) any {
	for _, key := range path {
		object, _ := v.(map[string]any)
		v = object[key]
	}
	return v
}

func TestHostileCaller(t *testing.T) {
	const campus, elsewhere = "192.0.2.7", "198.51.100.9"
	log := new(eventlog.Memory)
	n := newNode(t, "us-east-1", log, func(c *api.Config) {
		withPictures(t, nil)(c)
		c.Address = func(r *http.Request) netip.Addr {
			address, _ := netip.ParseAddr(r.Header.Get("Test-Address"))
			return address
		}
	})
	guest := func(name string) (user, raw string) {
		body := n.want(201, "POST", "/v1/guests", "", `{"name":"`+name+`"}`).body
		return body["user"].(string), body["token"].(string)
	}
	expect := func(got, want any, what string) {
		t.Helper()
		if got != want {
			t.Errorf("%s is %v, want %v", what, got, want)
		}
	}
	ada := bearer(t, "ada", nil)
	path := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides"}`).body["id"].(string)
	id, path := rotunda.RoomID(path), "/v1/rooms/"+path
	eve, eves := guest("\u0410d\u0430")
	picture := n.upload(eves, aPicture(t, 64, 1)).body["avatar"].(string)
	expect(field(n.want(200, "POST", path+"/requests", eves, "", "Test-Address", campus).body, "requests", eve, "lookalike"), true, "the queue's mark")
	n.want(200, "PATCH", "/v1/profile", eves, `{"name":"Bob"}`)
	n.upload(eves, aPicture(t, 64, 200))
	stage := field(n.want(200, "POST", path+"/requests/"+eve+"/approve", ada, "").body, "participants")
	expect(field(stage, eve, "name"), "\u0410d\u0430", "the name on stage")
	expect(field(stage, eve, "avatar"), picture, "the picture on stage")
	expect(field(stage, eve, "lookalike"), true, "the impostor's mark")
	expect(field(stage, "ada", "lookalike"), nil, "the host's mark")

	one := path + "/participants/" + eve
	expect(field(n.want(200, "PUT", one+"/exemption", ada, "").body, "participants", eve, "exempt"), true, "exempt")
	expect(field(n.want(200, "DELETE", one+"/exemption", ada, "").body, "participants", eve, "exempt"), nil, "exempt")
	expect(field(n.want(200, "PUT", one+"/silence", ada, "").body, "participants", eve, "silenced"), true, "silenced")
	n.want(403, "DELETE", one+"/mute", eves, "")
	n.want(200, "DELETE", one+"/silence", ada, "")
	n.want(200, "DELETE", one+"/mute", eves, "")
	n.want(200, "PUT", path+"/raid", ada, "")
	n.want(403, "DELETE", one+"/mute", eves, "")
	n.want(200, "DELETE", one, ada, `{"ban":true}`)

	again, agains := guest("ada")
	neighbour, neighbours := guest("Cyd")
	n.want(403, "POST", path+"/requests", agains, "")
	n.want(200, "DELETE", path+"/raid", ada, "")
	n.want(200, "POST", path+"/requests", agains, "", "Test-Address", elsewhere)
	own := n.want(200, "POST", path+"/requests", neighbours, "", "Test-Address", campus).body
	expect(field(own, "requests", neighbour, "bannedNetwork"), nil, "the hint that a listener sees")
	queue := field(n.want(200, "GET", path, ada, "").body, "requests")
	expect([2]any{field(queue, again, "bannedName"), field(queue, again, "bannedNetwork")}, [2]any{true, nil}, "the hint for the name")
	expect([2]any{field(queue, neighbour, "bannedName"), field(queue, neighbour, "bannedNetwork")}, [2]any{nil, true}, "the hint for the network")

	var lines []string
	for _, e := range n.want(200, "GET", path+"/log", ada, "").body["events"].([]any) {
		if field(e, "hold") == true || strings.HasPrefix(field(e, "type").(string), "raid") {
			line, _ := json.Marshal([]any{field(e, "byName"), field(e, "type"), field(e, "name")})
			lines = append(lines, string(line))
		}
	}
	expect(strings.Join(lines, ""), "[\"ADA\",\"muted\",\"\u0410d\u0430\"]"+`["ADA","raid_started",null]["ADA","raid_ended",null]`, "the log")
	entries, _, err := log.Read(context.Background(), id, eventlog.Position{}, eventlog.ReadMax)
	n.must(err)
	for _, e := range entries {
		expect(strings.Contains(string(e.Data), campus), false, "an address in "+string(e.Data))
	}

	n.want(201, "POST", "/v1/rooms", ada, `{"title":"Ebb"}`)
	for _, listed := range n.want(200, "GET", "/v1/rooms", "", "").body["rooms"].([]any) {
		expect(field(listed, "lookalike"), nil, "the lobby's mark of its only host")
	}
	n.want(201, "POST", "/v1/rooms", agains, `{"title":"Tides"}`)
	for _, listed := range n.want(200, "GET", "/v1/rooms", "", "").body["rooms"].([]any) {
		expect(field(listed, "lookalike"), true, "the lobby's mark of "+field(listed, "hostName").(string))
	}
}
