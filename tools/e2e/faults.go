package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Pause stops the ith node's process until resume is called.
func (m *Mesh) Pause(t *testing.T, i int) (resume func()) {
	t.Helper()
	_, pid := m.Row(t, i)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resume = sync.OnceFunc(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	t.Cleanup(resume)
	return resume
}

// Restart runs the i-th node again, which has stopped, with the binary under test. It is stopped when the test ends.
func (m *Mesh) Restart(t *testing.T, i int) {
	t.Helper()
	m.RestartAs(t, i, BuiltBinary(t))
}

// RestartAs is restart with another binary.
func (m *Mesh) RestartAs(t *testing.T, i int, binary string) {
	t.Helper()
	m.Launch(t, i, binary)
	m.AwaitServing(t, i)
}

// Launch starts a new process for the i-th node, and does not wait until it serves.
func (m *Mesh) Launch(t *testing.T, i int, binary string) {
	t.Helper()
	Until(t, "the old process has ended", func() bool { return m.Ended(t, i) }) // until then it holds its ports and its data
	config := filepath.Join(m.Data, m.IDs[i], "node.yaml")
	node := exec.Command(binary, "node", "--config", config)
	ownShare(node)
	node.Stdout, node.Stderr = m.Output, m.Output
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

func (m *Mesh) AwaitServing(t *testing.T, i int) {
	t.Helper()
	admin, _ := m.Row(t, i)
	Until(t, "the node serves again", func() bool { return Answers(t.Context(), "http://"+admin+"/readyz") })
}

// Drain empties the i-th node and waits until it has stopped.
func (m *Mesh) Drain(t *testing.T, i int) (seconds float64) {
	t.Helper()
	return m.DrainFrom(t, i, (i+1)%len(m.IDs))
}

// DrainFrom is drain at the admin address of another node.
func (m *Mesh) DrainFrom(t *testing.T, i, by int) (seconds float64) {
	t.Helper()
	admin, _ := m.Row(t, by)
	out, err := exec.CommandContext(t.Context(), BuiltBinary(t), "drain", m.IDs[i], "--admin", admin, "--json").Output()
	if err != nil {
		t.Fatalf("rotunda drain %s: %v\n%s\n%s", m.IDs[i], err, out, m.Output.Tail(3000))
	}
	var outcome struct {
		Empty   bool
		Seconds float64
	}
	if err := json.Unmarshal(out, &outcome); err != nil || !outcome.Empty {
		t.Fatalf("rotunda drain %s says %s (%v)", m.IDs[i], out, err)
	}
	Until(t, "its process has ended", func() bool { return m.Ended(t, i) })
	return outcome.Seconds
}

// ComesBack waits until a speaker has left the ith node for another, and checks their role and mute state.
func (m *Mesh) ComesBack(t *testing.T, ada *Caller, room, user string, i int, muted bool, what string) {
	t.Helper()
	since := time.Now()
	Until(t, "the speaker is at another node", func() bool {
		p, _ := ada.Member(room, user)
		return p.Live && p.Node != m.IDs[i] && m.Series(t, At(p.Node), "rotunda_speakers") >= 1
	})
	fmt.Printf("%s_back_ms %d 3000\n", what, time.Since(since).Milliseconds())
	p, _ := ada.Member(room, user)
	if p.Muted != muted || p.Role != "speaker" {
		t.Errorf("the speaker is a %s, muted: %v; want a speaker, muted: %v", p.Role, p.Muted, muted)
	}
	passed := func() float64 { return m.Series(t, At(p.Node), "rotunda_ingest_packets_total") }
	if muted {
		return
	}
	began := passed()
	Until(t, "a second of the speaker passes", func() bool { return passed() > began+50 })
	Until(t, "the speaker's packets are forwarded", func() bool { return passed()-m.shut(t, p.Node) > 25 })
	if shut := m.shut(t, p.Node); shut > 10 {
		t.Errorf("%v packets were dropped as muted after the speaker reconnected, want at most 10", shut)
	}
}

// shut returns how many packets a node has dropped because their speaker was muted.
func (m *Mesh) shut(t *testing.T, node string) float64 {
	t.Helper()
	return m.Series(t, At(node), `rotunda_ingest_dropped_total{reason="muted"}`)
}

// At returns the index of a node.
func At(node string) int {
	for i, region := range Regions {
		if strings.HasPrefix(node, region) {
			return i
		}
	}
	return 0
}

// Terminate stops the i-th node without a drain, and waits until its process has ended.
func (m *Mesh) Terminate(t *testing.T, i int) {
	t.Helper()
	m.StopWith(t, i, syscall.SIGINT)
}

func (m *Mesh) StopWith(t *testing.T, i int, signal syscall.Signal) {
	t.Helper()
	_, pid := m.Row(t, i)
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}
	Until(t, "the node has ended", func() bool { return m.Ended(t, i) })
}
