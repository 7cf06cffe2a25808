package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda/internal/timing"
)

// drain empties the i-th node and waits until it has stopped.
func (m *mesh) drain(t *testing.T, i int) (seconds float64) {
	t.Helper()
	return m.drainFrom(t, i, (i+1)%len(m.ids))
}

// drainFrom is drain at the admin address of another node.
func (m *mesh) drainFrom(t *testing.T, i, by int) (seconds float64) {
	t.Helper()
	admin, _ := m.row(t, by)
	out, err := exec.CommandContext(t.Context(), filepath.Join(root(t), "bin", "rotunda"), "drain", m.ids[i], "--admin", admin, "--json").Output()
	if err != nil {
		t.Fatalf("rotunda drain %s: %v\n%s\n%s", m.ids[i], err, out, m.output.tail(3000))
	}
	var outcome struct {
		Empty   bool
		Seconds float64
	}
	if err := json.Unmarshal(out, &outcome); err != nil || !outcome.Empty {
		t.Fatalf("rotunda drain %s says %s (%v)", m.ids[i], out, err)
	}
	until(t, "its process has ended", func() bool { return m.ended(t, i) })
	return outcome.Seconds
}

// stopped is heard, of a listener that is asked to stop now.
func (c *command) stopped() listened {
	c.t.Helper()
	_ = c.cmd.Process.Signal(syscall.SIGINT)
	return c.heard(patience)
}

// heard is what a listener says at its end.
func (c *command) heard(timeout time.Duration) (h listened) {
	c.t.Helper()
	summary := c.wait(timeout)
	if err := json.Unmarshal([]byte(summary), &h); err != nil {
		c.t.Fatalf("summary %q: %v", summary, err)
	}
	return h
}

// TestASpeakersNodeDies: `rotunda speak` comes back at another node when its own is killed or stands still, in the same role. Who was open
// is heard there, and who was muted is muted.
func TestASpeakersNodeDies(t *testing.T) {
	for _, c := range []struct {
		fault int
		muted bool
	}{{0, false}, {1, false}, {1, true}} {
		name := faults[c.fault].name
		if c.muted {
			name += "-muted"
		}
		t.Run(name, func(t *testing.T) {
			mesh := startMesh(t)
			if mesh.output == nil {
				t.Skip("nodes of a mesh that ran already are not stopped")
			}
			ada, bob := newCaller(t, mesh.urls[0], "Ada"), newCaller(t, mesh.urls[1], "Bob")
			room := ada.room("Still speaking")
			bob.stage(ada, room)
			speak := terminal(t, "speak", mesh.urls[1]+"/r/"+room, "--token", bob.Token, "--tone", "440", "--duration", "60s")
			until(t, "Bob is heard", func() bool { p, _ := ada.member(room, bob.User); return p.Live && !p.Muted && speak.said("speaking") })
			if c.muted {
				ada.call("POST", "/v1/rooms/"+room+"/participants/"+bob.User+"/mute", "", http.StatusOK, nil)
			}
			faults[c.fault].do(t, mesh, 1)
			mesh.comesBack(t, ada, room, bob.User, 1, c.muted, "speaker_"+name)
			if p, _ := ada.member(room, bob.User); c.muted {
				began := mesh.shut(t, p.Node)
				until(t, "a second of Bob is kept back", func() bool { return mesh.shut(t, p.Node) > began+50 })
			}
			_ = speak.cmd.Process.Signal(syscall.SIGINT) // how it ends is other tests' concern
		})
	}
}

// comesBack waits until somebody on stage speaks at another node than the i-th, muted as they were; who was not is heard.
func (m *mesh) comesBack(t *testing.T, ada *caller, room, user string, i int, muted bool, what string) {
	t.Helper()
	since := time.Now()
	until(t, "the speaker is at another node", func() bool {
		p, _ := ada.member(room, user)
		return p.Live && p.Node != m.ids[i] && m.series(t, at(p.Node), "rotunda_speakers") >= 1
	})
	fmt.Printf("%s_back_ms %d 3000\n", what, time.Since(since).Milliseconds())
	p, _ := ada.member(room, user)
	if p.Muted != muted || p.Role != "speaker" {
		t.Errorf("the speaker is a %s, muted: %v; want a speaker, muted: %v", p.Role, p.Muted, muted)
	}
	passed := func() float64 { return m.series(t, at(p.Node), "rotunda_ingest_packets_total") }
	if muted {
		return
	}
	began := passed()
	until(t, "a second of the speaker passes", func() bool { return passed() > began+50 })
	until(t, "the speaker's packets are forwarded", func() bool { return passed()-m.shut(t, p.Node) > 25 })
	if shut := m.shut(t, p.Node); shut > 10 {
		timing.Errorf(t, "%v packets were dropped as muted after the speaker reconnected, want at most 10", shut)
	}
}

// shut is how many packets a node has dropped as those of somebody muted.
func (m *mesh) shut(t *testing.T, node string) float64 {
	t.Helper()
	return m.series(t, at(node), `rotunda_ingest_dropped_total{reason="muted"}`)
}

type member struct {
	Muted, Live bool
	Node, Role  string
	Away        *time.Time // null: is there
}

// member is somebody on the room's stage.
func (c *caller) member(room, user string) (m member, onStage bool) {
	c.t.Helper()
	var v struct{ Participants map[string]member }
	c.call("GET", "/v1/rooms/"+room, "", 200, &v)
	m, onStage = v.Participants[user]
	return m, onStage
}

// at is the number of a node.
func at(node string) int {
	for i, region := range regions {
		if strings.HasPrefix(node, region) {
			return i
		}
	}
	return 0
}
