package node

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"rotunda/node/backup"
	"rotunda/node/config"
)

// restartAlone starts the only node of a mesh whose nodes have all stopped.
func (m *testMesh) restartAlone(cfg config.Config) {
	m.nodes, m.urls, m.stops, m.edit = nil, nil, nil, noEdit
	m.start(cfg)
	<-m.nodes[0].Ready()
}

func wantSameReads(t *testing.T, before, after map[string]string) {
	t.Helper()
	for path := range before {
		if after[path] != before[path] {
			t.Errorf("%s returned\n%.600s\nbefore the restore, and now returns\n%.600s", path, before[path], after[path])
		}
	}
}

// A mesh loses its log and its avatars. After a restore, every feature returns what it returned before.
func TestEveryFeatureSurvivesARestore(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 1, allowRecording, Features()...)
	read := useEveryFeature(t, m).awaitEveryFeature()
	before := read()
	status, file := m.admin(0, "GET", "/v1/log/backup", nil)
	if status != http.StatusOK {
		t.Fatalf("backup: %d %s", status, file)
	}
	cfg := m.nodes[0].cfg
	m.stops[0]()
	for _, dir := range []string{"log", "avatars"} {
		must(t, os.RemoveAll(filepath.Join(cfg.Data, dir)))
	}
	m.restartAlone(cfg)
	if status, text := m.admin(0, "POST", "/v1/log/restore", bytes.NewReader(file)); status != http.StatusNoContent {
		t.Fatalf("restore: %d %s", status, text)
	}
	m.eventually("the lobby lists the room", func() bool { return len(m.nodes[0].services.Load().control.Rooms()) == 1 })
	wantSameReads(t, before, read())
}

// Both machines of a mesh are destroyed with their keys. The backup of the first has everything, although only the second had the
// recording and the avatar.
func TestEveryFeatureSurvivesTheLossOfAllMachines(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 2, allowRecording, Features()...)
	r := useEveryFeature(t, m)
	read, cfg := r.awaitEveryFeature(), m.nodes[0].cfg
	before := read()
	m.every(askAgain, "the second node has all audio", func() bool {
		state, _ := os.ReadFile(filepath.Join(m.nodes[1].cfg.Data, "recordings", string(r.id), "state.json"))
		return bytes.Contains(state, []byte(logNode))
	})
	must(t, os.RemoveAll(filepath.Join(cfg.Data, "recordings", string(r.id))))
	status, data := m.admin(0, "POST", "/v1/backup", nil)
	if status != http.StatusOK || bytes.Contains(data, []byte("PRIVATE KEY")) {
		t.Fatalf("the admin port responds with status %d, or with a key", status)
	}
	var file bytes.Buffer
	_, _, err := backup.Complete(&file, bytes.NewReader(data), nil)
	must(t, err)
	m.stops[1]()
	m.stops[0]()
	must(t, os.RemoveAll(filepath.Dir(cfg.Data)))
	report, err := backup.Restore{}.Run(t.Context(), &file)
	if err != nil || len(report.Missing) > 0 {
		t.Fatalf("restore: %v, missing %q", err, report.Missing)
	}
	m.restartAlone(cfg)
	wantSameReads(t, before, read())
}
