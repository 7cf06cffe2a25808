package compat

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"rotunda/internal/timing"
	"rotunda/node/rooms"
	"rotunda/tools/e2e"
)

// releases lists the earlier releases, oldest first. It must match RELEASES in tools/test.mk.
var releases = []string{"97ac4c2", "c6622a6", "7d6eae5d", "67318824", "e121b5f5", "ebadb863", "fc44fb05", "e9ec8027", "07888e06"}

// testedReleases returns the last release, or all releases with ROTUNDA_THOROUGH.
func testedReleases() []string {
	if e2e.Thorough {
		return releases
	}
	return releases[len(releases)-1:]
}

// releaseBinary returns the path of the binary of an earlier release.
func releaseBinary(t *testing.T, release string) string {
	t.Helper()
	t.Setenv("ROTUNDA_TOKENS_CREATE_ROOMS", "everyone") // the tests host as guests, and an earlier release's `up` relies on its default for that
	binary := filepath.Join(e2e.Root(t), "bin", "rotunda-"+release)
	if _, err := os.Stat(binary); err != nil {
		t.Fatalf("release %s is missing: run `make bin/rotunda-%s` first (%v)", release, release, err)
	}
	return binary
}

// TestRollingUpgrade upgrades a mesh from the last release, one node at a time, while a speaker is heard on old and new
// nodes. It drains and restarts upgraded nodes five times, or ten times with ROTUNDA_THOROUGH. Presence and captions must
// pass between old and new nodes, and the data that the release wrote must stay intact.
func TestRollingUpgrade(t *testing.T) {
	data := startRelease(t, releases[len(releases)-1])
	rollingUpgrade(t, data)
	data.check()
}

// TestUpgradeOfOlderReleases stops meshes of older releases, and starts them with this version.
func TestUpgradeOfOlderReleases(t *testing.T) {
	for _, release := range releases[:len(releases)-1] {
		t.Run(release, func(t *testing.T) {
			data := startRelease(t, release)
			for i := range e2e.Regions {
				data.mesh.Terminate(t, i)
			}
			for i := range e2e.Regions {
				data.mesh.Launch(t, i, e2e.BuiltBinary(t))
			}
			for i := range e2e.Regions {
				data.mesh.AwaitServing(t, i)
				e2e.AwaitLog(t, data.mesh.URLs[i])
			}
			data.check()
		})
	}
}

// TestRestoreOfEarlierReleases backs up the log with each release, loses it on all nodes, and restores it with this version.
func TestRestoreOfEarlierReleases(t *testing.T) {
	for _, release := range testedReleases() {
		t.Run(release, func(t *testing.T) {
			data := startRelease(t, release)
			m, file := data.mesh, filepath.Join(t.TempDir(), "rooms.backup")
			admin, _ := m.Row(t, 0)
			if said, err := exec.Command(releaseBinary(t, release), "log", "backup", "--out", file, "--admin", admin).CombinedOutput(); err != nil {
				t.Fatalf("backup: %v\n%s", err, said)
			}
			for i := range e2e.Regions {
				m.Terminate(t, i)
				if err := os.RemoveAll(filepath.Join(m.Data, m.IDs[i], "data", "log")); err != nil {
					t.Fatal(err)
				}
			}
			restore := exec.Command(e2e.BuiltBinary(t), "restore", file, "--new-log", "--config", filepath.Join(m.Data, m.IDs[0], "node.yaml"))
			if said, err := restore.CombinedOutput(); err != nil {
				t.Fatalf("restore: %v\n%s", err, said)
			}
			for i := range e2e.Regions {
				m.Launch(t, i, e2e.BuiltBinary(t))
			}
			for i := range e2e.Regions {
				m.AwaitServing(t, i)
				e2e.AwaitLog(t, m.URLs[i])
			}
			data.check()
		})
	}
}

// rollingUpgrade upgrades the first three nodes of a mesh. Node 0 is the last.
func rollingUpgrade(t *testing.T, data *releaseData) {
	mesh := data.mesh
	urls := mesh.URLs[:len(e2e.Regions)]
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	watched := newWatchedRoom(ada, "Under load")
	room := watched.id
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", "440")
	// listen receives a second of audio at a node, calls action, and receives another second.
	listen := func(node int, room string, action func()) e2e.Listened {
		t.Helper()
		l := e2e.StartListener(t, mesh.URLs[node]+"/r/"+room)
		l.AwaitPackets(50)
		action()
		l.AwaitPackets(50)
		return l.Stopped()
	}
	upgrade := func(node int) func() {
		return func() { mesh.Terminate(t, node); mesh.Restart(t, node) }
	}
	upgradeAndCheck := func(node int) func() {
		return func() { upgrade(node)(); watched.check(t, urls) }
	}

	var recorded time.Time
	listen(1, room, func() {
		ada.Call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
		recorded = time.Now().Add(rooms.RecordAfter)
	})
	listen(1, room, upgradeAndCheck(2)).WantComplete(t, "at an old node, while another is upgraded", 100)
	listen(2, room, upgradeAndCheck(1)).WantComplete(t, "at a new node with an old home, while another is upgraded", 100)

	// The old node offers its newest features beside new nodes.
	poll := `{"text":"Which?","options":["a","b"]}`
	ada.Call("POST", "/v1/rooms/"+room+"/polls", poll, http.StatusOK, nil)

	bob := e2e.NewCaller(t, mesh.URLs[1], "Bob")
	other := newWatchedRoom(bob, "The other way round")
	speak := e2e.Terminal(t, "speak", mesh.URLs[1]+"/r/"+other.id, "--token", bob.Token, "--tone", "660")
	e2e.Until(t, "Bob speaks", func() bool { return speak.Said(`"speaking"`) })
	listen(0, other.id, func() { other.check(t, urls) }).WantComplete(t, "at an old node with a new home", 100)
	_ = speak.Cmd.Process.Signal(syscall.SIGINT)
	speak.Wait(e2e.Patience)

	// drain drains and restarts the listener's node.
	drain := func(node int, stop func()) {
		t.Helper()
		h := listen(node, room, func() { stop(); mesh.Restart(t, node) })
		h.WantComplete(t, "across the drain of "+mesh.IDs[node], 100)
		if h.Sessions < 2 {
			t.Errorf("the listener did not leave %s: %+v", mesh.IDs[node], h)
		}
	}
	withOldHome := 2
	if e2e.Thorough {
		withOldHome = 7
	}
	for i := range withOldHome {
		drain(2-i%2, func() { mesh.DrainFrom(t, 2-i%2, 1+i%2) })
	}

	// The old home is stopped without a drain, and the speaker reconnects to another node.
	if h := listen(2, room, upgrade(0)); h.LongestGapMS > 3000 {
		timing.Errorf(t, "the audio paused for %.0f ms when the old home stopped, want at most 3 s", h.LongestGapMS)
	}

	listen(1, room, func() { watched.check(t, urls) }).WantComplete(t, "after the upgrade", 100)

	// All nodes are new now, so SIGTERM drains them.
	for i := range e2e.Regions {
		drain(i, func() { mesh.StopWith(t, i, syscall.SIGTERM) })
	}

	// Only the stop without a drain may have cost the recording some audio, while the speaker reconnected.
	spoken := time.Since(recorded)
	ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	var index struct {
		Gaps []struct{ From, Until time.Time }
	}
	tone := data.toneLength(ada, "/v1/rooms/"+room)
	ada.Call("GET", "/v1/rooms/"+room+"/recording", "", http.StatusOK, &index)
	t.Logf("the recording has %v of %v, and the gaps %v", tone, spoken, index.Gaps)
	if tone < spoken-3*time.Second || len(index.Gaps) > 1 {
		t.Errorf("the recording has %v of %v, and the gaps %v", tone, spoken, index.Gaps)
	}
}
