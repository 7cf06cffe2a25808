package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// pause stops the ith node's process until resume is called.
func (m *mesh) pause(t *testing.T, i int) (resume func()) {
	t.Helper()
	_, pid := m.row(t, i)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resume = sync.OnceFunc(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	t.Cleanup(resume)
	return resume
}

// restart runs the i-th node again, which has stopped, with the binary under test. It is stopped when the test ends.
func (m *mesh) restart(t *testing.T, i int) {
	t.Helper()
	m.restartAs(t, i, filepath.Join(root(t), "bin", "rotunda"))
}

// inherited is the environment before any test has changed it.
var inherited = os.Environ()

// isSuiteVariable reports whether an entry of the environment configures the test suite. A node would refuse it as an
// unknown key. Variables that a test sets for its nodes are not among these.
func isSuiteVariable(entry string) bool {
	return strings.HasPrefix(entry, "ROTUNDA_") && slices.Contains(inherited, entry)
}

// restartAs is restart with another binary.
func (m *mesh) restartAs(t *testing.T, i int, binary string) {
	t.Helper()
	m.launch(t, i, binary)
	m.awaitServing(t, i)
}

// launch starts a new process for the i-th node, and does not wait until it serves.
func (m *mesh) launch(t *testing.T, i int, binary string) {
	t.Helper()
	until(t, "the old process has ended", func() bool { return m.ended(t, i) }) // until then it holds its ports and its data
	config := filepath.Join(m.data, m.ids[i], "node.yaml")
	node := exec.Command(binary, "node", "--config", config)
	ownShare(node)
	node.Env = slices.DeleteFunc(os.Environ(), isSuiteVariable)
	node.Stdout, node.Stderr = m.output, m.output
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	m.again[i], m.pids[i] = ended, node.Process.Pid
	go func() { _ = node.Wait(); close(ended) }() // how it ends is other tests' concern
	t.Cleanup(func() {
		_ = node.Process.Signal(syscall.SIGINT)
		<-ended
	})
}

func (m *mesh) awaitServing(t *testing.T, i int) {
	t.Helper()
	admin, _ := m.row(t, i)
	until(t, "the node serves again", func() bool { return answers(t.Context(), "http://"+admin+"/readyz") })
}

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

// comesBack waits until a speaker has left the ith node for another, and checks their role and mute state.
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
		t.Errorf("%v packets were dropped as muted after the speaker reconnected, want at most 10", shut)
	}
}

// shut returns how many packets a node has dropped because their speaker was muted.
func (m *mesh) shut(t *testing.T, node string) float64 {
	t.Helper()
	return m.series(t, at(node), `rotunda_ingest_dropped_total{reason="muted"}`)
}

// at returns the index of a node.
func at(node string) int {
	for i, region := range regions {
		if strings.HasPrefix(node, region) {
			return i
		}
	}
	return 0
}
