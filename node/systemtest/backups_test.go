package systemtest_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/control/auth/token"
	"rotunda/node"
	"rotunda/node/meshtest"
	"rotunda/node/ops/backup"
)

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
	m := startRealNodes(t, 1, meshtest.AllowRecording, node.Features()...)
	read := awaitEveryFeature(meshtest.UseEveryFeature(t, m))
	before := read()
	guest, key := m.Nth(0).GuestWithRecoveryKey("Gil")
	status, file := m.Nth(0).AdminRequest("GET", "/v1/log/backup", nil)
	if status != http.StatusOK {
		t.Fatalf("backup: %d %s", status, file)
	}
	cfg := m.Nth(0).Config()
	m.Stop(m.Nth(0))
	for _, dir := range []string{"log", "avatars", "local-backups"} {
		noError(t, os.RemoveAll(filepath.Join(cfg.Data, dir)))
	}
	m.Restart(m.Nth(0))
	if status, text := m.Nth(0).AdminRequest("POST", "/v1/log/restore", bytes.NewReader(file)); status != http.StatusNoContent {
		t.Fatalf("restore: %d %s", status, text)
	}
	m.Await("the lobby lists the room", func() bool { return len(m.Nth(0).Parts().Control.Directory.Rooms()) == 1 })
	wantSameReads(t, before, read())
	m.Nth(0).WantRecovery(guest, key)
}

// A single node without any backup setting loses its log, and recovers by itself.
func TestEveryFeatureSurvivesByLocalBackups(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 1, meshtest.AllowRecording, node.Features()...)
	read, cfg := awaitEveryFeature(meshtest.UseEveryFeature(t, m)), m.Nth(0).Config()
	before := read()
	awaitHealth := func(text string) {
		m.Await("the health check says: "+text, func() bool { return strings.Contains(m.Nth(0).AdminGet("/healthz").Body, text) })
	}
	awaitHealth("all copies")
	m.Stop(m.Nth(0))
	m.Restart(m.Nth(0)) // it writes a backup at once, which saves the test a pause
	awaitHealth("all copies")
	m.Stop(m.Nth(0))
	noError(t, os.RemoveAll(filepath.Join(cfg.Data, "log")))
	m.Restart(m.Nth(0))
	wantSameReads(t, before, read())
	awaitHealth("has recovered its control log")
}

// Both machines of a mesh are destroyed with their keys. The backup of the first has everything, although only the second had the
// recording and the avatar.
func TestEveryFeatureSurvivesTheLossOfAllMachines(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 2, meshtest.AllowRecording, node.Features()...)
	r := meshtest.UseEveryFeature(t, m)
	read, cfg := awaitEveryFeature(r), m.Nth(0).Config()
	before := read()
	guest, key := m.Nth(0).GuestWithRecoveryKey("Gil")
	m.Await("the second node has all audio", func() bool {
		state, _ := os.ReadFile(filepath.Join(m.Nth(1).Data, "recordings", string(r.ID), "state.json"))
		return bytes.Contains(state, []byte(meshtest.FirstNode))
	})
	noError(t, os.RemoveAll(filepath.Join(cfg.Data, "recordings", string(r.ID))))
	status, data := m.Nth(0).AdminRequest("POST", "/v1/backup", nil)
	if status != http.StatusOK || bytes.Contains(data, []byte("PRIVATE KEY")) {
		t.Fatalf("the admin port responds with status %d, or with a key", status)
	}
	var file bytes.Buffer
	_, _, err := backup.Complete(&file, bytes.NewReader(data), nil)
	noError(t, err)
	awaitUnique := func() error { return nil }
	spare, origin := t.TempDir(), fmt.Appendf(nil, `{"node": %q, "url": %q}`, cfg.ID, cfg.HTTP.URL)
	noError(t, os.WriteFile(filepath.Join(spare, "restored-from.json"), origin, 0o600))
	if backup.CheckFirstStart(t.Context(), nil, spare, awaitUnique) == nil {
		t.Error("a copy may start while the original is running")
	}
	m.Stop(m.Nth(1))
	m.Stop(m.Nth(0))
	noError(t, os.RemoveAll(filepath.Dir(cfg.Data)))
	staged, err := backup.Restore{Confirmed: true}.Stage(t.Context(), &file)
	noError(t, err)
	if err := staged.Install(t.Context()); err != nil || len(staged.Missing) > 0 || staged.Recordings != 1 {
		t.Fatalf("restore: %v, missing %v, %d recordings", err, staged.Missing, staged.Recordings)
	}
	staged.Discard()
	m.Restart(m.Nth(0))
	wantSameReads(t, before, read())
	m.Nth(0).WantRecovery(guest, key)
}

// awaitEveryFeature returns a function that reads, at the first node, what each feature has stored about the room.
func awaitEveryFeature(r meshtest.UsedRoom) (read func() map[string]string) {
	m, t := r.Mesh, r.Mesh.T()
	r.Bob = r.Bob.AtNth(0)
	m.Await("the room is complete", func() bool {
		s, _ := m.Nth(0).Parts().Control.Directory.Room(r.ID)
		head, err := m.Nth(0).Parts().Log.Table(r.ID).Get(t.Context(), "transcript/head")
		return s.RecordingReady && !s.AttendancePending && err == nil && bytes.Contains(head[0].Value, []byte(`"clean":true`))
	})
	reads := map[string]*meshtest.User{
		"/rooms": r.Ada, r.Path: r.Ada, r.Path + "/recording": r.Ada, r.Path + "/recording.opus": r.Ada, r.Path + "/recording/transcript": r.Ada,
		r.Path + "/attendance": r.Ada, "/hosts/ada": r.Ada, "/profile": r.Bob, r.Avatar: r.Bob, "/following": r.Bob, "/push/key": r.Bob,
		r.Path + "/questions.csv": r.Ada, r.Path + "/polls": r.Ada,
		"/operator/reports?state=answered": r.Olga, "/operator/bans": r.Olga, "/reports": m.Nth(0).SignIn(token.Claims{User: "cyd"}),
	}
	var open struct{ Reports []struct{ ID string } }
	r.Olga.Do("GET", "/operator/reports", nil, &open, http.StatusOK)
	r.Olga.Do("POST", "/operator/reports/"+open.Reports[0].ID+"/ack", map[string]any{"answer": "Seen."}, nil, http.StatusOK)
	return func() map[string]string {
		all := map[string]string{}
		for path, p := range reads {
			m.Await(path+" is served", func() bool {
				status, body := p.Try("GET", path, nil, "")
				all[path] = strings.Replace(string(body), `"mp3Ready":true,`, "", 1) // it describes the node's cache, which is not backed up
				return status == http.StatusOK
			})
		}
		var hooks struct{ Webhooks []struct{ ID, URL string } }
		var audit struct {
			Entries []struct{ Action, User string }
		}
		m.Await("the webhook is listed", func() bool {
			r.Olga.Do("GET", "/operator/webhooks", nil, &hooks, http.StatusOK)
			return len(hooks.Webhooks) > 0
		})
		m.Await("the room has statistics", func() bool {
			_, body := r.Ada.Try("GET", "/hosts/ada/statistics", nil, "")
			return strings.Contains(string(body), string(r.ID))
		})
		r.Olga.Do("GET", "/operator/audit?user=eve", nil, &audit, http.StatusOK)
		all["webhooks and audit"] = fmt.Sprint(hooks, audit)
		return all
	}
}
