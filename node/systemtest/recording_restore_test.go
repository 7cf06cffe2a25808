package systemtest_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rotunda/node"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
)

// testdata/c6622a6 holds a log backup and the recordings directory written by that version: one room with a two-second
// tone. The node starts with the recordings and an empty log, as it would during a restore.
func TestRecordingOfAnEarlierVersionSurvivesARestore(t *testing.T) {
	t.Parallel()
	const fixture, id = "testdata/c6622a6", "8ey4s1a2h9pf"
	m := startRealNodes(t, 1, func(c *config.Config, _ *node.Options) {
		c.Recording.Allowed, c.Recording.Keep = true, "50y"
		noError(t, os.CopyFS(filepath.Join(c.Data, "recordings"), os.DirFS(fixture+"/recordings")))
	}, recording.Feature())
	n := m.Nth(0)
	admin := func(path string, body []byte) (int, string) {
		status, text := n.AdminRequest("POST", path, bytes.NewReader(body), "Content-Type", "application/json")
		return status, string(text)
	}
	m.Await("the recording is reported as unknown", func() bool { return m.Nth(0).Metric("rotunda_recordings_unknown") == 1 })
	backup, err := os.ReadFile(fixture + "/log.backup")
	noError(t, err)
	if status, text := admin("/v1/log/restore", backup); status != http.StatusNoContent {
		t.Fatalf("restore: %d %s", status, text)
	}
	var file []byte
	m.Await("the recording is served", func() bool {
		var status int
		status, file = m.Nth(0).Bearer("").Try("GET", "/rooms/"+id+"/recording.opus", nil, "")
		return status == http.StatusOK
	})
	tenths := func(file []byte) (n int) {
		audio, err := opus.DecodeFile(bytes.NewReader(file), 10*pcm.Rate)
		noError(t, err)
		for chunk := range slices.Chunk(audio, pcm.Rate/10) {
			if pcm.ToneAmplitude(chunk, 440) > .05 {
				n++
			}
		}
		return n
	}
	old, err := os.ReadFile(fixture + "/recordings/" + id + "/recording-5f7160afe6ab550f.opus")
	noError(t, err)
	if got, want := tenths(file), tenths(old); want < 19 || got < want-1 { // the 100 ms chunks may be aligned differently
		t.Errorf("the tone lasts %d tenths of a second, and %d in the earlier version's file", got, want)
	}

	// This node has the only copy, so it refuses a drain unless that is forced.
	if status, text := admin("/v1/drain", []byte(`{"node": "us-east-1"}`)); status != http.StatusConflict || !strings.Contains(text, "--force") {
		t.Errorf("drain: %d %s, want a refusal", status, text)
	}
}
