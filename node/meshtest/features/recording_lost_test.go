package features_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/node/config"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
)

// The only node starts without the disk of its recordings. The replay is unavailable instead of silent, and returns with the disk.
func TestUnmountedRecordingsAreReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east")
		n := m.Nth(0)
		ada := n.Guest("ada")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		ada.Speak(id, 440)
		time.Sleep(4 * time.Second)
		ada.EndRoom(id)
		m.Await("the recording is ready", func() bool { return recordingOf(t, ada, id).Ready })
		whole := ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/recording.opus"), "")
		reported := func() bool {
			time.Sleep(5 * time.Second)
			health := n.AdminGet("/healthz").Body
			if strings.Contains(health, string(id)) {
				t.Errorf("the health check names the room: %s", health)
			}
			return strings.Contains(health, `"kind":"recording"`)
		}

		dir, disk := filepath.Join(n.Data, "recordings"), filepath.Join(t.TempDir(), "disk")
		m.Stop(n)
		noError(t, os.Rename(dir, disk))
		n = m.Restart(n)
		if list := meshtest.CallAdmin(n, admin.Recordings, admin.None{}); len(list) != 1 || list[0].State != "unavailable" {
			t.Errorf("the recordings are %+v, want an unavailable one", list)
		}
		if n = m.Restart(n); !reported() { // without any request
			t.Error("the health check does not report the loss")
		}
		for _, path := range []string{"/recording", "/recording.opus", "/recording.m4a", "/recording/tracks/" + string(ada.User)} {
			ada.At(n).Expect(http.StatusServiceUnavailable, "GET", api.RoomPath(id, path), "")
		}

		m.Stop(n)
		noError(t, os.RemoveAll(dir))
		noError(t, os.Rename(disk, dir))
		if n = m.Restart(n); reported() || ada.At(n).Expect(http.StatusOK, "GET", api.RoomPath(id, "/recording.opus"), "") != whole {
			t.Error("the problem remains, or the replay has changed")
		}
	})
}

// The disk is missing before the recording was measured. Its index lists the gap, and no file of silence is served.
func TestRecordingOfOnlyGapsIsNotDownloaded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east")
		n := m.Nth(0)
		ada := n.Guest("ada")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		ada.Speak(id, 440)
		time.Sleep(4 * time.Second)
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/recording"), "")
		time.Sleep(4 * time.Second)
		m.Stop(n)
		noError(t, os.RemoveAll(filepath.Join(n.Data, "recordings")))
		ada = ada.At(m.Restart(n))
		if gaps := endWithGaps(m, ada, id); len(gaps) == 0 {
			t.Error("the index has no gap")
		}
		ada.Expect(http.StatusServiceUnavailable, "GET", api.RoomPath(id, "/recording.opus"), "")
	})
}
