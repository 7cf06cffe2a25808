package systemtest_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rotunda/node/meshtest"
	"rotunda/node/ops/logadmin"
)

// A backup of one mesh's log, restored into another mesh, has its rooms; both verify.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	old := startRealNodes(t, 1, nil)
	ada := old.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("Kept")
	ada.Do("PATCH", "/rooms/"+room, map[string]any{"title": "Kept for good"}, nil, http.StatusOK)
	status, backup := old.Nth(0).AdminRequest("GET", "/v1/log/backup", nil)
	if status != http.StatusOK || len(backup) == 0 {
		t.Fatalf("backup: %d, %d bytes", status, len(backup))
	}
	verify := func(m *meshtest.Mesh) {
		t.Helper()
		for _, method := range []string{"GET", "POST"} { // the second one mends, too
			status, answer := m.Nth(0).AdminRequest(method, "/v1/log/verify", nil)
			var found bool
			for line := range bytes.Lines(answer) {
				var v logadmin.Verdict
				noError(t, json.Unmarshal(line, &v))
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
	if status, answer := old.Nth(0).AdminRequest("POST", "/v1/log/restore", bytes.NewReader(backup)); status != http.StatusOK ||
		!strings.Contains(string(answer), "already contains everything in the backup") {
		t.Errorf("restoring over the same rooms: %d %s, want 200 and the reason", status, answer)
	}

	if status, answer := old.Nth(0).AdminRequest("POST", "/v1/log/restore", nil); status != http.StatusOK || !bytes.Contains(answer, []byte("nothing was restored")) {
		t.Errorf("restoring local backups that add nothing: %d %s, want 200 and the reason", status, answer)
	}

	// An empty log is one that no room was ever created in.
	young := startRealNodes(t, 1, nil)
	if status, answer := young.Nth(0).AdminRequest("POST", "/v1/log/restore", strings.NewReader("rubbish")); status != http.StatusUnprocessableEntity {
		t.Errorf("rubbish restored: %d %s, want 422", status, answer)
	}
	if status, answer := young.Nth(0).AdminRequest("POST", "/v1/log/restore", bytes.NewReader(backup)); status != http.StatusNoContent {
		t.Fatalf("restore: %d %s", status, answer)
	}
	verify(young)
	young.Await("the room is in the directory", func() bool {
		_, answer := young.Nth(0).AdminRequest("GET", "/v1/rooms", nil)
		return bytes.Contains(answer, []byte("Kept for good"))
	})
	status, answer := young.Nth(0).AdminRequest("GET", "/v1/log/members", nil)
	if status != http.StatusOK || !bytes.Contains(answer, []byte("us-east-1")) {
		t.Errorf("members: %d %s", status, answer)
	}
	if status, _ := young.Nth(0).AdminRequest("DELETE", "/v1/log/members/nobody", nil); status != http.StatusNotFound {
		t.Errorf("removing nobody: %d, want 404", status)
	}
}

// An operator finds the host whose rooms fill the log, and erases them.
func TestSpaceAndBulkErase(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 1, nil)
	ada, eve := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Eve")
	kept, large, ended := ada.CreateTitledRoom("Kept"), eve.CreateTitledRoom("Spam"), eve.CreateTitledRoom("More spam")
	eve.Do("PATCH", "/rooms/"+large, map[string]any{"rules": strings.Repeat("x", 4000)}, nil, http.StatusOK)
	eve.Do("POST", "/rooms/"+ended+"/end", nil, nil, http.StatusOK)
	ada.Do("PATCH", "/profile", map[string]any{"bio": "Walks along shores."}, nil, http.StatusOK)
	call := func(method, path, body string, into any) {
		t.Helper()
		status, answer := m.Nth(0).AdminRequest(method, path, strings.NewReader(body), "Content-Type", "application/json")
		if status != http.StatusOK {
			t.Fatalf("%s %s: %d %s", method, path, status, answer)
		}
		noError(t, json.Unmarshal(answer, into))
	}

	var space logadmin.Space
	call("GET", "/v1/log/space", "", &space)
	hasProfiles := slices.ContainsFunc(space.Kinds, func(s logadmin.Share) bool { return s.Name == "profiles" })
	if space.Quota != 8<<30 || space.Kinds[0].Name != "rooms" || !hasProfiles || len(space.Rooms) != 3 || space.Rooms[0].Name != large || len(space.Hosts) != 2 {
		t.Fatalf("space = %+v", space)
	}
	if status, _ := m.Nth(0).AdminRequest("POST", "/v1/log/erase", strings.NewReader(`{"confirm":true}`), "Content-Type",
		"application/json"); status != http.StatusUnprocessableEntity {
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
	ada.Do("GET", "/rooms/"+kept, nil, nil, http.StatusOK)
	ada.Do("GET", "/rooms/"+large, nil, nil, http.StatusNotFound)
	ada.Do("GET", "/rooms/"+ended, nil, nil, http.StatusNotFound)
}
