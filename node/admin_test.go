package node

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rotunda/node/logadmin"
)

// admin asks a node's admin address.
func (m *testMesh) admin(node int, method, path string, body io.Reader, header ...string) (status int, answer []byte) {
	m.t.Helper()
	_, admin := m.nodes[node].Addresses()
	q, err := http.NewRequest(method, "http://"+admin.String()+path, body)
	must(m.t, err)
	for i := 0; i+1 < len(header); i += 2 {
		q.Header.Set(header[i], header[i+1])
	}
	a, err := m.client.Do(q)
	must(m.t, err)
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	must(m.t, err)
	return a.StatusCode, answer
}

// A backup of one mesh's log, restored into another mesh, has its rooms; both verify.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	old := startRealNodes(t, 1, noEdit)
	ada := old.guest(0, "Ada")
	room := ada.createRoom("Kept")
	ada.do("PATCH", "/rooms/"+room, map[string]any{"title": "Kept for good"}, nil, http.StatusOK)
	status, backup := old.admin(0, "GET", "/v1/log/backup", nil)
	if status != http.StatusOK || len(backup) == 0 {
		t.Fatalf("backup: %d, %d bytes", status, len(backup))
	}
	verify := func(m *testMesh) {
		t.Helper()
		for _, method := range []string{"GET", "POST"} { // the second one mends, too
			status, answer := m.admin(0, method, "/v1/log/verify", nil)
			var found bool
			for line := range bytes.Lines(answer) {
				var v logadmin.Verdict
				must(t, json.Unmarshal(line, &v))
				if v.Error != "" || len(v.Mended) > 0 {
					t.Errorf("%+v", v)
				}
				found = found || v.Room == room && v.Seq >= 2
			}
			if bytes.Contains(answer, []byte("Kept")) || bytes.Contains(answer, []byte("Ada")) {
				t.Errorf("verify reveals the room's title or host: %s", answer)
			}
			if status != http.StatusOK || !found {
				t.Errorf("verify: %d %s", status, answer)
			}
		}
	}
	verify(old)
	if status, answer := old.admin(0, "POST", "/v1/log/restore", bytes.NewReader(backup)); status != http.StatusOK || !strings.Contains(string(answer), "already contains everything in the backup") {
		t.Errorf("restoring over the same rooms: %d %s, want 200 and the reason", status, answer)
	}

	// An empty log is one that no room was ever created in.
	young := startRealNodes(t, 1, noEdit)
	if status, answer := young.admin(0, "POST", "/v1/log/restore", bytes.NewReader(backup), "Origin", "https://evil.example", "Sec-Fetch-Site", "cross-site"); status != http.StatusForbidden {
		t.Errorf("a page that restores: %d %s, want 403", status, answer)
	}
	if status, answer := young.admin(0, "POST", "/v1/log/restore", strings.NewReader("rubbish")); status != http.StatusUnprocessableEntity {
		t.Errorf("rubbish restored: %d %s, want 422", status, answer)
	}
	if status, answer := young.admin(0, "POST", "/v1/log/restore", bytes.NewReader(backup)); status != http.StatusNoContent {
		t.Fatalf("restore: %d %s", status, answer)
	}
	verify(young)
	young.eventually("the room is in the directory", func() bool {
		_, answer := young.admin(0, "GET", "/v1/rooms", nil)
		return bytes.Contains(answer, []byte("Kept for good"))
	})
	status, answer := young.admin(0, "GET", "/v1/log/members", nil)
	if status != http.StatusOK || !bytes.Contains(answer, []byte("us-east-1")) {
		t.Errorf("members: %d %s", status, answer)
	}
	if status, _ := young.admin(0, "DELETE", "/v1/log/members/nobody", nil); status != http.StatusNotFound {
		t.Errorf("removing nobody: %d, want 404", status)
	}
}

// An operator finds the host whose rooms fill the log, and erases them.
func TestSpaceAndBulkErase(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 1, noEdit)
	ada, eve := m.guest(0, "Ada"), m.guest(0, "Eve")
	kept, large, ended := ada.createRoom("Kept"), eve.createRoom("Spam"), eve.createRoom("More spam")
	eve.do("PATCH", "/rooms/"+large, map[string]any{"rules": strings.Repeat("x", 4000)}, nil, http.StatusOK)
	eve.do("POST", "/rooms/"+ended+"/end", nil, nil, http.StatusOK)
	ada.do("PATCH", "/profile", map[string]any{"bio": "Walks along shores."}, nil, http.StatusOK)
	call := func(method, path, body string, into any) {
		t.Helper()
		status, answer := m.admin(0, method, path, strings.NewReader(body), "Content-Type", "application/json")
		if status != http.StatusOK {
			t.Fatalf("%s %s: %d %s", method, path, status, answer)
		}
		must(t, json.Unmarshal(answer, into))
	}

	var space logadmin.Space
	call("GET", "/v1/log/space", "", &space)
	hasProfiles := slices.ContainsFunc(space.Kinds, func(s logadmin.Share) bool { return s.Name == "profiles" })
	if space.Quota != 8<<30 || space.Kinds[0].Name != "rooms" || !hasProfiles || len(space.Rooms) != 3 || space.Rooms[0].Name != large || len(space.Hosts) != 2 {
		t.Fatalf("space = %+v", space)
	}
	if status, _ := m.admin(0, "POST", "/v1/log/erase", strings.NewReader(`{"confirm":true}`), "Content-Type", "application/json"); status != http.StatusUnprocessableEntity {
		t.Errorf("erase without criteria: %d, want 422", status)
	}
	byEve := `{"host":"` + space.Hosts[0].Name + `"`
	for _, step := range []struct {
		selection string
		want      logadmin.Erased
	}{
		{byEve + `}`, logadmin.Erased{Rooms: 2, Open: 1}},
		{`{"to":"2020-01-01T00:00:00Z","confirm":true}`, logadmin.Erased{}},
		{`{"from":"2020-01-01T00:00:00Z"}`, logadmin.Erased{Rooms: 3, Open: 2}},
		{byEve + `,"confirm":true}`, logadmin.Erased{Rooms: 2, Open: 1}},
		{byEve + `,"confirm":true}`, logadmin.Erased{}},
	} {
		var done logadmin.Erased
		if call("POST", "/v1/log/erase", step.selection, &done); done != step.want {
			t.Errorf("erase %s = %+v, want %+v", step.selection, done, step.want)
		}
	}
	ada.do("GET", "/rooms/"+kept, nil, nil, http.StatusOK)
	ada.do("GET", "/rooms/"+large, nil, nil, http.StatusNotFound)
	ada.do("GET", "/rooms/"+ended, nil, nil, http.StatusNotFound)
}
