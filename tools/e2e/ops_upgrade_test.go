package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"rotunda/internal/timing"
)

// releases lists the earlier releases, oldest first. It must match RELEASES in tools/test.mk.
var releases = []string{"97ac4c2", "c6622a6", "7d6eae5d", "67318824"}

// releaseBinary returns the path of the binary of an earlier release.
func releaseBinary(t *testing.T, release string) string {
	t.Helper()
	binary := filepath.Join(root(t), "bin", "rotunda-"+release)
	if _, err := os.Stat(binary); err != nil {
		t.Fatalf("release %s is missing: run `make bin/rotunda-%s` first (%v)", release, release, err)
	}
	return binary
}

// terminate stops the i-th node without a drain, and waits until its process has ended.
func (m *mesh) terminate(t *testing.T, i int) {
	t.Helper()
	m.stopWith(t, i, syscall.SIGINT)
}

func (m *mesh) stopWith(t *testing.T, i int, signal syscall.Signal) {
	t.Helper()
	_, pid := m.row(t, i)
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}
	until(t, "the node has ended", func() bool { return m.ended(t, i) })
}

// TestRollingUpgrade upgrades a mesh from the last release, one node at a time, while a speaker is heard on old and new
// nodes. It drains and restarts upgraded nodes five times, or ten times with ROTUNDA_THOROUGH. Meshes of older releases
// are rolled through the last one, or stopped and started with this version. The data that the release wrote must stay intact.
func TestRollingUpgrade(t *testing.T) {
	last := releases[len(releases)-1]
	t.Run("from "+last, func(t *testing.T) {
		data := startRelease(t, last)
		rollingUpgrade(t, data.mesh)
		data.check()
	})
	for n, release := range releases[:len(releases)-1] {
		t.Run("from "+release+" through "+last, func(t *testing.T) {
			data := startRelease(t, release)
			roll := func(binary string) {
				for i := range regions {
					data.mesh.terminate(t, i)
					data.mesh.restartAs(t, i, binary)
				}
			}
			for _, step := range releases[max(n+1, len(releases)-2):] { // 0.3.0 accepts all earlier releases
				roll(releaseBinary(t, step))
			}
			roll(builtBinary(t))
			data.check()
		})
		t.Run("from "+release+" with a restart", func(t *testing.T) {
			data := startRelease(t, release)
			for i := range regions {
				data.mesh.terminate(t, i)
			}
			for i := range regions {
				data.mesh.launch(t, i, builtBinary(t))
			}
			for i := range regions {
				data.mesh.awaitServing(t, i)
				awaitLog(t, data.mesh.urls[i])
			}
			data.check()
		})
	}
}

// TestRestoreOfEarlierReleases backs up the log with each release, loses it on all nodes, and restores it with this version.
func TestRestoreOfEarlierReleases(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			data := startRelease(t, release)
			m, file := data.mesh, filepath.Join(t.TempDir(), "rooms.backup")
			admin, _ := m.row(t, 0)
			if said, err := exec.Command(releaseBinary(t, release), "log", "backup", "--out", file, "--admin", admin).CombinedOutput(); err != nil {
				t.Fatalf("backup: %v\n%s", err, said)
			}
			for i := range regions {
				m.terminate(t, i)
				if err := os.RemoveAll(filepath.Join(m.data, m.ids[i], "data", "log")); err != nil {
					t.Fatal(err)
				}
			}
			restore := exec.Command(builtBinary(t), "restore", file, "--new-log", "--config", filepath.Join(m.data, m.ids[0], "node.yaml"))
			restore.Env = slices.DeleteFunc(os.Environ(), isSuiteVariable)
			if said, err := restore.CombinedOutput(); err != nil {
				t.Fatalf("restore: %v\n%s", err, said)
			}
			for i := range regions {
				m.launch(t, i, builtBinary(t))
			}
			for i := range regions {
				m.awaitServing(t, i)
				awaitLog(t, m.urls[i])
			}
			data.check()
		})
	}
}

func rollingUpgrade(t *testing.T, mesh *mesh) {
	ada := newCaller(t, mesh.urls[0], "Ada")
	room := ada.room("Under load")
	terminal(t, "speak", mesh.urls[0]+"/r/"+room, "--token", ada.Token, "--tone", "440")
	// listen receives a second of audio at a node, calls action, and receives another second.
	listen := func(node int, room string, action func()) listened {
		t.Helper()
		l := startListener(t, mesh.urls[node]+"/r/"+room)
		l.awaitPackets(50)
		action()
		l.awaitPackets(50)
		return l.stopped()
	}
	upgrade := func(node int) func() {
		return func() { mesh.terminate(t, node); mesh.restart(t, node) }
	}

	listen(1, room, upgrade(2)).wantComplete(t, "at an old node, while another is upgraded", 100)
	listen(2, room, upgrade(1)).wantComplete(t, "at a new node with an old home, while another is upgraded", 100)

	// The old node offers its newest features beside new nodes.
	poll := `{"text":"Which?","options":["a","b"]}`
	ada.call("POST", "/v1/rooms/"+room+"/polls", poll, http.StatusOK, nil)

	bob := newCaller(t, mesh.urls[1], "Bob")
	other := bob.room("The other way round")
	speak := terminal(t, "speak", mesh.urls[1]+"/r/"+other, "--token", bob.Token, "--tone", "660")
	until(t, "Bob speaks", func() bool { return speak.said(`"speaking"`) })
	listen(0, other, func() {}).wantComplete(t, "at an old node with a new home", 100)
	_ = speak.cmd.Process.Signal(syscall.SIGINT)
	speak.wait(patience)

	// drain drains and restarts the listener's node.
	drain := func(node int, stop func()) {
		t.Helper()
		h := listen(node, room, func() { stop(); mesh.restart(t, node) })
		h.wantComplete(t, "across the drain of "+mesh.ids[node], 100)
		if h.Sessions < 2 {
			t.Errorf("the listener did not leave %s: %+v", mesh.ids[node], h)
		}
	}
	withOldHome := 2
	if thorough {
		withOldHome = 7
	}
	for i := range withOldHome {
		drain(2-i%2, func() { mesh.drainFrom(t, 2-i%2, 1+i%2) })
	}

	// The old home is stopped without a drain, and the speaker reconnects to another node.
	if h := listen(2, room, upgrade(0)); h.LongestGapMS > 3000 {
		timing.Errorf(t, "the audio paused for %.0f ms when the old home stopped, want at most 3 s", h.LongestGapMS)
	}

	// All nodes are new now, so SIGTERM drains them.
	for i := range regions {
		drain(i, func() { mesh.stopWith(t, i, syscall.SIGTERM) })
	}
}
