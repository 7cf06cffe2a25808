package features_test

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/feature/attendance"
	"rotunda/node/meshtest"
)

// A back end opens a lesson that is private and restricted to two regions. The report covers the listeners of both
// nodes, whether they use WebRTC or the HTTP stream, and the back end is never shown in the room.
func TestAttendanceAcrossNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, attendance.Feature())
		var created struct{ ID rotunda.RoomID }
		m.Nth(0).SignIn(token.Claims{User: "backend", AssignHost: true}).Do("POST", "/rooms", map[string]any{
			"title": "Lesson", "host": map[string]string{"id": "grace", "name": "Grace"}, "attendance": true, "visibility": "private",
			"regions": meshtest.Regions[:2],
		}, &created, http.StatusCreated)
		id, path := string(created.ID), "/rooms/"+string(created.ID)
		user := func(node int, u rotunda.UserID) *meshtest.User {
			return m.Nth(node).SignIn(token.Claims{User: u, Name: "Student " + string(u), Room: created.ID})
		}
		manager := m.Nth(1).SignIn(token.Claims{User: "backend", Room: created.ID, Manage: true})
		manager.Do("GET", path, nil, nil, http.StatusOK)
		events := manager.FollowEvents(id)
		began := time.Now()
		user(0, "grace").SayTone(id, 440)
		user(0, "tabs").ReceiveHere(id, 1)
		user(1, "tabs").ReceiveHere(id, 1)
		user(1, "g_guest").Receive(id, 1)
		user(1, "watcher").FollowEvents(id) // has the page open but does not listen
		meshtest.Drain(t, func(ctx context.Context) (*http.Response, error) {
			q, err := http.NewRequestWithContext(ctx, "GET", m.Nth(1).URL+"/v1"+path+"/listen.opus?token="+user(1, "stream").Token(), nil)
			noError(t, err)
			return m.Client().Do(q)
		})

		rows := func() (rows []eventlog.Row) {
			rows, err := m.Nth(0).Parts().Log.Table(created.ID).Scan(t.Context(), "", "", eventlog.ScanMax)
			noError(t, err)
			return rows
		}
		m.Await("both nodes have saved their listeners", func() bool {
			var stored []byte
			for _, r := range rows() {
				if bytes.Contains(r.Value, []byte("Student")) {
					t.Fatalf("row %s is not encrypted: %s", r.Key, r.Value)
				}
				value, err := m.Nth(0).Parts().Control.OpenRow(created.ID, r.Value)
				noError(t, err)
				stored = append(stored, value...)
			}
			return bytes.Count(stored, []byte(`"tabs"`)) == 2 && bytes.Contains(stored, []byte(`"stream"`)) && bytes.Contains(stored, []byte(`"grace"`))
		})
		var present []string
		m.AwaitEvery(time.Second, "the roster lists the watcher", func() bool {
			present, _ = manager.Roster(id, "", 100)
			return slices.Contains(present, "watcher")
		})
		if slices.Contains(present, "backend") {
			t.Errorf("the roster lists the back end: %v", present)
		}
		manager.Do("POST", path+"/end", nil, nil, http.StatusOK)
		lasted := int64(time.Since(began)/time.Second) + 1
		events.Until("the report is ready", func(event, _ string) bool { return event == "attendance_ready" })

		var report struct {
			Attendees []struct {
				User    string
				Seconds int64
			}
		}
		user(0, "grace").Do("GET", path+"/attendance", nil, &report, http.StatusOK)
		var users []string
		for _, a := range report.Attendees {
			if users = append(users, a.User); a.Seconds > lasted {
				t.Errorf("%s attended for %d s, but the room lasted %d s", a.User, a.Seconds, lasted)
			}
		}
		if want := []string{"grace", "stream", "tabs"}; !slices.Equal(users, want) {
			t.Errorf("attendees = %v, want %v", users, want)
		}
		if _, err := m.Nth(2).Parts().Control.OpenRow(created.ID, rows()[0].Value); err == nil {
			t.Error("a node outside the room's regions can read its attendance")
		}
		manager.Do("DELETE", path, nil, nil, http.StatusNoContent)
		m.Await("the erased room has no rows", func() bool { return len(rows()) == 0 })
	})
}
