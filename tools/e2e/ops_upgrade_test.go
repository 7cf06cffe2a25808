package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"rotunda"
)

// releases lists the earlier releases, oldest first. It must match RELEASES in tools/test.mk.
var releases = []string{"97ac4c2", "c6622a6", "7d6eae5d"}

// releaseBinary returns the path of the binary of an earlier release.
func releaseBinary(t *testing.T, release string) string {
	t.Helper()
	binary := filepath.Join(root(t), "bin", "rotunda-"+release)
	if _, err := os.Stat(binary); err != nil {
		t.Fatalf("release %s is missing: run `make bin/rotunda-%s` first (%v)", release, release, err)
	}
	return binary
}

// terminate asks the process of the i-th node to end, and waits until it has.
func (m *mesh) terminate(t *testing.T, i int) {
	t.Helper()
	_, pid := m.row(t, i)
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	until(t, "the node has ended", func() bool { return m.ended(t, i) })
}

// TestRollingUpgrade upgrades a mesh from the last release, one node at a time, while a speaker is heard on old and new
// nodes. It drains and restarts upgraded nodes five times, or ten times with ROTUNDA_THOROUGH. Meshes of older releases
// are upgraded through the last one. In all cases, the data that the release wrote must be intact afterwards.
func TestRollingUpgrade(t *testing.T) {
	if os.Getenv("ROTUNDA_URLS") != "" {
		t.Skip("nodes of a mesh that ran already are not stopped")
	}
	last := releases[len(releases)-1]
	t.Run("from "+last, func(t *testing.T) {
		trials(t, func(t *testing.T, r *trial) {
			data := startRelease(t, last)
			rollingUpgrade(t, r, data.mesh)
			data.check()
		})
	})
	for _, release := range releases[:len(releases)-1] {
		t.Run("from "+release+" through "+last, func(t *testing.T) {
			data := startRelease(t, release)
			for _, binary := range []string{releaseBinary(t, last), builtBinary(t)} {
				for i := range regions {
					data.mesh.terminate(t, i)
					data.mesh.restartAs(t, i, binary)
				}
			}
			data.check()
		})
	}
}

func rollingUpgrade(t *testing.T, r *trial, mesh *mesh) {
	ada := newCaller(t, mesh.urls[0], "Ada")
	room := ada.room("Under load")
	terminal(t, "speak", mesh.urls[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "300s")
	listen := func(node int, seconds int) *command {
		t.Helper()
		before := mesh.series(t, node, "rotunda_join_seconds_count")
		c := terminal(t, "listen", mesh.urls[node]+"/r/"+room, "--json", "--duration", fmt.Sprintf("%ds", seconds))
		until(t, "one more hears something", func() bool { return mesh.series(t, node, "rotunda_join_seconds_count") > before })
		return c
	}
	whole := func(what string, c *command) {
		t.Helper()
		r.whole(t, "upgrade: "+what, c.heard(60e9), 100)
	}

	// A bystander is replaced; then a new node serves what an old home mixes.
	bystander := listen(1, 12)
	mesh.terminate(t, 2)
	mesh.restart(t, 2)
	whole("old node listens while a bystander is replaced", bystander)
	whole("new node listens to an old home", listen(2, 4))

	// The second node is replaced.
	bystander = listen(2, 12)
	mesh.terminate(t, 1)
	mesh.restart(t, 1)
	whole("new node listens to an old home while a bystander is replaced", bystander)

	// The other way round: an old node serves what a new home mixes.
	bob := newCaller(t, mesh.urls[1], "Bob")
	other := bob.room("The other way round")
	terminal(t, "speak", mesh.urls[1]+"/r/"+other, "--token", bob.Token, "--tone", "660", "--duration", "8s")
	until(t, "Bob is heard", func() bool { p, _ := bob.member(other, bob.User); return p.Live && !p.Muted })
	whole("old node listens to a new home", terminal(t, "listen", mesh.urls[0]+"/r/"+other, "--json", "--duration", "4s"))

	// A node is drained under its listener and starts again.
	round, withOldHome := 0, 2
	if thorough {
		withOldHome = 7
	}
	drained := func(i, by int) {
		t.Helper()
		c := listen(i, 60)
		seconds := mesh.drainFrom(t, i, by)
		mesh.restart(t, i)
		h := c.stopped()
		round++
		fmt.Printf("upgrade: round %d, %s drained under its listener in %.1f s: missing of %d: %d 0, longest_gap_ms %.0f\n",
			round, regions[i], seconds, h.Expected, h.Missing, h.LongestGapMS)
		r.complete("upgrade: drained", h.Missing, h.Expected, rotunda.FrameDuration)
		if h.Sessions < 2 {
			t.Errorf("drained: %d sessions\n%s", h.Sessions, c.stderr.tail(1500))
		}
	}
	for i := range withOldHome {
		drained(2-i%2, 1+i%2)
	}

	// The old home is stopped without a drain, and the speaker reconnects to another node.
	across := listen(2, 14)
	mesh.terminate(t, 0)
	mesh.restart(t, 0)
	h := across.heard(60e9)
	r.within("upgrade: home of the previous release stopped: longest_gap", h.gap(), 3*time.Second)
	if h.Expected-h.Missing < 400 {
		t.Errorf("after the home's end %d of %d packets came\n%s", h.Expected-h.Missing, h.Expected, across.stderr.tail(1000))
	}

	// All are new now.
	for i := range regions {
		drained(i, (i+1)%3)
	}
}
