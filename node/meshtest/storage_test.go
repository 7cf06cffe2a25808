package meshtest_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/node/client/api"
	"rotunda/node/meshtest"
)

// Users save their profiles on one continent and listen on another, whose node has never read them.
func TestProfilesAreReadOnDemand(t *testing.T) {
	t.Parallel()
	scenario(t, "three continents", func(t *testing.T) {
		m, us, eu, ap := threeContinents(t)
		ada, bob, cyd := us.Guest("ada"), us.Guest("bob"), us.Guest("cyd")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		bob.Expect(http.StatusOK, "PATCH", "/v1/profile", `{"name":"Robert","bio":"Sails."}`)
		cyd.Expect(http.StatusOK, "PATCH", "/v1/profile", `{"hidden":true}`)
		if rows, err := m.Log().Table(people.Chain).Scan(t.Context(), "", "", eventlog.ScanMax); len(rows) != 2 {
			t.Fatalf("%d rows, want two profiles: %v", len(rows), err)
		}
		awaitRoster := func(texts ...string) {
			t.Helper()
			m.Await("the roster has "+strings.Join(texts, " and "), func() bool {
				time.Sleep(250 * time.Millisecond) // the rate limit of rosters
				roster := ada.At(eu).Expect(http.StatusOK, "GET", api.RoomPath(id, "/participants"), "")
				if strings.Contains(roster, string(cyd.User)) {
					t.Fatalf("a hidden user is listed: %s", roster)
				}
				return strings.Contains(roster, texts[0]) && strings.Contains(roster, texts[len(texts)-1])
			})
		}
		cyd.At(ap).Listen(id)
		bob.At(ap).Listen(id)
		awaitRoster("Robert", "Sails.")
		bob.Expect(http.StatusOK, "PATCH", "/v1/profile", `{"name":"Bobby","bio":"Rows."}`)
		awaitRoster("Bobby", "Rows.")
	})
}

func TestNearlyFullLogIsReported(t *testing.T) {
	t.Parallel()
	scenario(t, "one node", func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		n := m.Node("us-east")
		ada, olga := n.Guest("ada"), n.Operator("olga")
		id := ada.CreateRoom()
		m.FillLog(80)
		ada.Expect(http.StatusConflict, "POST", "/v1/rooms", `{"title":"Tides"}`)
		ada.Expect(http.StatusNoContent, "DELETE", api.RoomPath(id, ""), "")
		m.Await("health and the console warn", func() bool {
			const warning = "the control log is 80 % full"
			time.Sleep(time.Second)
			return strings.Contains(n.AdminGet("/readyz").Body, warning) && strings.Contains(olga.Expect(http.StatusOK, "GET", "/v1/operator/mesh", ""), warning)
		})
		m.FillLog(70)
		ada.CreateRoom()
	})
}
