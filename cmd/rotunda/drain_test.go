package main

import (
	"strings"
	"testing"

	"rotunda"
	"rotunda/cmd/rotunda/internal/up"
)

// When a node is drained through its own admin address, the command succeeds once that address stops responding.
// Draining an unknown node fails.
func TestDrainAtItsOwnAddress(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir := t.TempDir()
	m, err := up.NewLocalMesh(dir, "127.0.0.1:0", []rotunda.Region{"us-east"}, 0, false, false)
	if err != nil {
		t.Fatal(err)
	}
	node, _, log := process(t, dir, "node", "--config", m.ConfigFile(0))
	log.waitFor(t, `"msg":"ready"`)
	admin := strings.TrimPrefix(m.Admin(0), "http://")
	if status, _, stderr := call(t, "drain", "eu-west-1", "--admin", admin); status != exitFailed || !strings.Contains(stderr, "no node") {
		t.Errorf("drain of an unknown node: %d %s", status, stderr)
	}
	if status, stdout, stderr := call(t, "drain", "us-east-1", "--admin", admin); status != exitDone || !strings.Contains(stdout, "has stopped") {
		t.Errorf("drain: status %d, %s%s", status, stdout, stderr)
	}
	if err := node.Wait(); err != nil {
		t.Errorf("node exited with %v", err)
	}
}
