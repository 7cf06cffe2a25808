package node

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/node/feature/attendance"
)

// signedIn returns a user of a node, with a token such as a back end signs.
func (m *testMesh) signedIn(node int, c token.Claims) *person {
	c.Issued, c.ID = time.Now().UTC().Truncate(time.Second), rand.Text()
	c.Expires = c.Issued.Add(time.Hour)
	raw, err := m.nodes[0].settings.Load().keys.signer.Mint(c)
	must(m.t, err)
	return &person{m: m, url: m.urls[node], User: string(c.User), Token: raw}
}

// A back end opens a lesson that is private and restricted to two regions. The report covers the listeners of both
// nodes, whether they use WebRTC or the HTTP stream, and the back end is never shown in the room.
func TestAttendanceAcrossNodes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, attendance.Feature())
		var created struct{ ID rotunda.RoomID }
		m.signedIn(0, token.Claims{User: "backend", AssignHost: true}).do("POST", "/rooms", map[string]any{
			"title": "Lesson", "host": map[string]string{"id": "grace", "name": "Grace"}, "attendance": true, "visibility": "private",
			"regions": testRegions[:2],
		}, &created, http.StatusCreated)
		id, path := string(created.ID), "/rooms/"+string(created.ID)
		user := func(node int, u rotunda.UserID) *person {
			return m.signedIn(node, token.Claims{User: u, Name: "Student " + string(u), Room: created.ID})
		}
		manager := m.signedIn(1, token.Claims{User: "backend", Room: created.ID, Manage: true})
		manager.do("GET", path, nil, nil, http.StatusOK)
		events := manager.follow(id)
		began := time.Now()
		user(0, "grace").sayTone(id, 440)
		user(0, "tabs").listenHere(id, 1)
		user(1, "tabs").listenHere(id, 1)
		user(1, "g_guest").listen(id, 1)
		user(1, "watcher").follow(id) // has the page open but does not listen
		stream, err := m.client.Get(m.urls[1] + "/v1" + path + "/listen.opus?token=" + user(1, "stream").Token)
		must(t, err)
		defer stream.Body.Close()
		go func() { _, _ = io.Copy(io.Discard, stream.Body) }()

		rows := func() (rows []eventlog.Row) {
			rows, err := m.nodes[0].services.Load().log.Table(created.ID).Scan(t.Context(), "", "", eventlog.ScanMax)
			must(t, err)
			return rows
		}
		m.every(askAgain, "both nodes have saved their listeners", func() bool {
			var stored []byte
			for _, r := range rows() {
				if bytes.Contains(r.Value, []byte("Student")) {
					t.Fatalf("row %s is not encrypted: %s", r.Key, r.Value)
				}
				value, err := m.nodes[0].services.Load().control.OpenRow(created.ID, r.Value)
				must(t, err)
				stored = append(stored, value...)
			}
			return bytes.Count(stored, []byte(`"tabs"`)) == 2 && bytes.Contains(stored, []byte(`"stream"`)) && bytes.Contains(stored, []byte(`"grace"`))
		})
		var present []string
		m.every(time.Second, "the roster lists the watcher", func() bool {
			present, _ = manager.roster(id, "", 100)
			return slices.Contains(present, "watcher")
		})
		if slices.Contains(present, "backend") {
			t.Errorf("the roster lists the back end: %v", present)
		}
		manager.do("POST", path+"/end", nil, nil, http.StatusOK)
		lasted := int64(time.Since(began)/time.Second) + 1
		events.until("the report is ready", func(event, _ string) bool { return event == "attendance_ready" })

		var report struct {
			Attendees []struct {
				User    string
				Seconds int64
			}
		}
		user(0, "grace").do("GET", path+"/attendance", nil, &report, http.StatusOK)
		var users []string
		for _, a := range report.Attendees {
			if users = append(users, a.User); a.Seconds > lasted {
				t.Errorf("%s attended for %d s, but the room lasted %d s", a.User, a.Seconds, lasted)
			}
		}
		if want := []string{"grace", "stream", "tabs"}; !slices.Equal(users, want) {
			t.Errorf("attendees = %v, want %v", users, want)
		}
		if _, err := m.nodes[2].services.Load().control.OpenRow(created.ID, rows()[0].Value); err == nil {
			t.Error("a node outside the room's regions can read its attendance")
		}
		manager.do("DELETE", path, nil, nil, http.StatusNoContent)
		m.every(askAgain, "the erased room has no rows", func() bool { return len(rows()) == 0 })
	})
}
