package etcd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// A member killed before its store lists any members recovers from its write-ahead log and keeps its identity.
func TestKilledRightAfterTheFirstStart(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several members")
	}
	t.Parallel() // the test mostly waits
	c := newCluster(t, 3)
	c.configs[2].batch = time.Hour
	logs := c.open(t)
	at := appendUntilKept(t, logs[0], "r", eventlog.Position{}, "a")
	cfg := c.configs[2]
	store := filepath.Join(cfg.DataDir, "etcd", "member", "snap", "db")
	early, err := os.ReadFile(store)
	if err != nil {
		t.Fatal(err)
	}
	before, err := logs[0].Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := logs[2].Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(store, early, 0o600); err != nil { // undo the commit made by Close, which a kill would skip
		t.Fatal(err)
	}
	if own, err := cfg.ownMembers(filepath.Join(cfg.DataDir, "etcd")); err != nil || len(own) > 0 {
		t.Fatalf("the store already lists %d members (%v), want none", len(own), err)
	}
	again := open(t, cfg)
	at = appendUntilKept(t, again, "r", at, "b")
	eventlogtest.WantRead(t, logs[0], "r", at)
	if after, err := logs[0].Members(t.Context()); err != nil || fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("members %+v, %v, want %+v", after, err, before)
	}
	if again.server() == nil {
		t.Error("the restarted node no longer runs an embedded etcd")
	}
}
