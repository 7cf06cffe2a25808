package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/config"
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
	a, err := http.DefaultClient.Do(q)
	must(m.t, err)
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	must(m.t, err)
	return a.StatusCode, answer
}

// A backup is as large as the log, so it waits in the data folder: /tmp of a container has 64 MiB.
func TestBackupsWaitInTheDataFolder(t *testing.T) {
	n := &Node{cfg: config.Config{Data: filepath.Join(t.TempDir(), "data")}}
	file, remove, err := n.spool()
	must(t, err)
	if in := filepath.Dir(file.Name()); in != n.cfg.Data {
		t.Errorf("it is in %s, want %s", in, n.cfg.Data)
	}
	remove()
	left, err := os.ReadDir(n.cfg.Data)
	must(t, err)
	if len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

// A backup is whole, however slowly it is read, and although the log drops old decisions meanwhile.
func TestBackupOverASlowLine(t *testing.T) {
	t.Parallel()
	open := func() *etcd.Log {
		log, err := etcd.Open(t.Context(), etcd.Config{Name: "one", DataDir: t.TempDir()})
		must(t, err)
		t.Cleanup(func() { must(t, log.Close()) })
		return log
	}
	log, n, mux := open(), &Node{cfg: config.Config{Data: t.TempDir()}}, http.NewServeMux()
	n.log.Store(log)
	n.adminLog(mux)
	server := httptest.NewServer(mux)
	defer server.Close()
	var end eventlog.Position
	write := func() {
		t.Helper()
		var b eventlog.Batch
		for i := range 10 {
			b.Records = append(b.Records, eventlog.Record{ID: fmt.Sprint(end.Seq, "-", i), Data: make([]byte, eventlog.DataMax)})
		}
		b.After = end
		var err error
		end, err = log.Append(t.Context(), "long", b)
		must(t, err)
	}
	for range 40 { // 25 MiB: more than the connection's buffers take
		write()
	}
	want := end
	answer, err := http.Get(server.URL + "/v1/log/backup")
	must(t, err)
	defer answer.Body.Close()
	write()
	_, _, err = log.Compact(t.Context())
	must(t, err)
	backup, err := io.ReadAll(answer.Body)
	must(t, err)
	back := open()
	must(t, back.Restore(t.Context(), bytes.NewReader(backup)))
	if got, err := back.Head(t.Context(), "long"); err != nil || got != want {
		t.Errorf("the backup ends at %v, %v, want %v", got, err, want)
	}
}

// A backup of one mesh's log, restored into another mesh, has its rooms; both verify.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	old := startNodes(t, 1)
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
				var v Verdict
				must(t, json.Unmarshal(line, &v))
				if v.Error != "" || len(v.Mended) > 0 {
					t.Errorf("%+v", v)
				}
				found = found || v.Room == room && v.Seq >= 2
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
	young := startNodes(t, 1)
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
