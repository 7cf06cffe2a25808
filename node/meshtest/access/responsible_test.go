package access_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// Eve owns and publishes the replay of a room that Bob has ended. Reports, their evidence and public pages name her, and have her text.
func TestAReplayIsItsOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configure := func(c *config.Config) { c.Recording.Allowed, c.HTTP.Embed = true, []string{"*"} }
		m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "eu-west")
		eve, bob, cyd, olga := m.Nth(0).Guest("Eve"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Cyd"), m.NamedOperator(0)
		report := func(path string) (id, evidence string) {
			var r struct{ ID string }
			cyd.Do("POST", path, map[string]any{"reason": "Hate"}, &r, 201)
			return r.ID, olga.Expect(200, "GET", evidencePath(r.ID), "")
		}
		id := string(eve.CreateRoomWith(`{"title":"Tides","description":"First abuse","rules":"Abusive rule","startsAt":"` +
			time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`))
		path := "/rooms/" + id
		first, evidence := report(path + "/reports")
		meshtest.WantText(t, "the scheduled room's evidence", evidence, true, `"title":"Tides"`, "First abuse", "Abusive rule")
		eve.Expect(200, "PATCH", "/v1"+path, `{"description":"Second abuse"}`)
		second, evidence := report(path + "/reports")
		meshtest.WantText(t, "the evidence after an edit", evidence, true, "Second abuse")
		if again, _ := report(path + "/reports"); first == second || again != second {
			t.Errorf("got the reports %s, %s and %s, want a new one only after the edit", first, second, again)
		}

		eve.Expect(200, "POST", "/v1"+path+"/start", "")
		eve.Expect(200, "POST", "/v1"+path+"/recording", "")
		bob.Expect(200, "POST", "/v1"+path+"/requests", `{}`)
		eve.Expect(200, "POST", "/v1"+path+"/requests/"+bob.ID()+"/approve", `{}`)
		eve.Expect(200, "PUT", "/v1"+path+"/participants/"+bob.ID()+"/role", `{"role":"host"}`)
		bob.Expect(200, "POST", "/v1"+path+"/end", "")
		eve.Expect(200, "PATCH", "/v1"+path+"/recording", `{"access":"public","title":"Abusive title","description":"Third abuse"}`)
		_, evidence = report(path + "/replay/reports")
		meshtest.WantText(t, "the replay's evidence", evidence, true, `{"user":"`+eve.ID()+`","at"`, `"nameInRoom":"Eve"`, "Abusive title", "Third abuse")
		owner := `"owner":{"user":"` + eve.ID() + `","name":"Eve"}`
		meshtest.WantText(t, "the room's screen", olga.Expect(200, "GET", "/v1/operator"+path+"/trace", ""), true, owner, "Abusive title", "Third abuse")

		m.Await("the lobby finds the replay by its owner's name", func() bool {
			return strings.Contains(cyd.Expect(200, "GET", "/v1/rooms?replay=true&q=eve", ""), `"recordingOwnerName":"Eve"`)
		})
		meshtest.WantText(t, "the owner's page", cyd.Expect(200, "GET", "/v1/hosts/"+eve.ID(), ""), true, `"name":"Eve"`)
		for _, page := range []string{"/r/" + id, "/embed/" + id} {
			meshtest.WantText(t, page, cyd.Expect(200, "GET", page, ""), true, "Eve")
			meshtest.WantText(t, page, cyd.Expect(200, "GET", page, ""), false, "Bob")
		}
		olga.Expect(204, "POST", "/v1/operator"+path+"/takedown", `{}`)
		meshtest.WantText(t, "the queue", olga.Expect(200, "GET", "/v1/operator/reports?order=newest&limit=1", ""), true, owner, `"title":"Abusive title"`)
	})
}
