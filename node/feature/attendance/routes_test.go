package attendance

import (
	"encoding/csv"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/feature/featuretest"
)

func TestAttendanceRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table eventlog.MemoryTable
		rooms := make(chan rotunda.RoomID, 1)
		n := featuretest.NewNode(t, "n1", new(eventlog.Memory), func(c *api.Config) {
			s := New(Config{
				Node: "n1", Rooms: c.Control, Forgotten: c.People.Forgotten, Table: func(rotunda.RoomID) eventlog.Table { return &table },
				Connected: func() map[rotunda.RoomID]map[rotunda.UserID]string {
					select {
					case id := <-rooms:
						return map[rotunda.RoomID]map[rotunda.UserID]string{id: {"-1": `=SUM(A1)`, "bob": `Bob, "B"; @x`, "zoe": "Zoë"}}
					default:
						return nil
					}
				},
			})
			c.Extensions = []api.Extension{s.extension()}
			go func() { _ = s.Run(t.Context()) }()
		})
		grace := apitest.Bearer(t, "grace", nil)
		n.Want(404, "GET", n.Room(grace)+"/attendance", grace, "")
		room := n.Want(201, "POST", "/v1/rooms", grace, `{"title":"Lesson","attendance":true}`).Header.Get("Location")
		rooms <- rotunda.RoomID(path.Base(room))
		n.Want(409, "GET", room+"/attendance", grace, "")
		n.Want(200, "POST", room+"/requests", apitest.Bearer(t, "bob", nil), "")
		n.Want(200, "PUT", room+"/participants/bob/role", grace, `{"role":"host"}`)
		time.Sleep(5 * time.Second)
		n.Want(200, "POST", room+"/end", apitest.Manager(t, room), "")
		time.Sleep(5 * time.Second)

		n.Want(403, "GET", room+"/attendance", apitest.Bearer(t, "bob", nil), "")
		n.Want(403, "GET", room+"/attendance.csv", apitest.Bearer(t, "olga", func(c *token.Claims) { c.Operator = true }), "")
		first := n.Want(200, "GET", room+"/attendance?limit=2", grace, "")
		rest := n.Want(200, "GET", room+"/attendance?cursor="+first.Body["nextCursor"].(string), apitest.Manager(t, room), "")
		if first.Body["total"] != 3.0 || first.Body["ready"] != true || len(rest.Body["attendees"].([]any)) != 1 || !strings.Contains(rest.Raw, "Zoë") {
			t.Errorf("pages:\n%s\n%s", first.Raw, rest.Raw)
		}
		file, bom := strings.CutPrefix(n.Want(200, "GET", room+"/attendance.csv", grace, "").Raw, "\ufeff")
		records, err := csv.NewReader(strings.NewReader(file)).ReadAll()
		if err != nil || !bom || len(records) != 4 || fmt.Sprint(records[1][:2], records[2][1:2], records[3][4:]) != `['-1 '=SUM(A1)] [Bob, "B"; '@x] [1]` {
			t.Errorf("CSV (%v):\n%s", err, file)
		}
		n.Want(200, "PATCH", "/v1/profile", apitest.Bearer(t, "zoe", nil), `{"name":"Zoe"}`)
		n.Want(204, "DELETE", "/v1/profile", apitest.Bearer(t, "zoe", nil), "")
		n.Want(204, "DELETE", "/v1/profile", apitest.Bearer(t, "bob", nil), "") // a user of a back end may never have edited their profile
		if a := n.Want(200, "GET", room+"/attendance", grace, ""); a.Body["total"] != 1.0 {
			t.Errorf("after two users deleted their profiles: %s", a.Raw)
		}
	})
}
