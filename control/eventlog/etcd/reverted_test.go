package etcd

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"rotunda/control/eventlog"
)

// A member whose disk is reverted to a snapshot names the step that repairs it, and that step works.
func TestRevertedMemberNamesTheRepair(t *testing.T) {
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	if config := os.Getenv("ROTUNDA_TEST_MEMBER"); config != "" { // a failed etcd ends only with its process
		var cfg Config
		check(json.Unmarshal([]byte(config), &cfg))
		l := open(t, cfg)
		eventually(t, "the member names the repair", func() error {
			if problem := l.StorageProblem(); !strings.Contains(problem, "empty "+cfg.DataDir) {
				return fmt.Errorf("the problem is %q", problem)
			}
			return nil
		})
		os.Exit(0)
	}
	c := newCluster(t, 3)
	logs, cfg, snapshot := c.open(t), c.configs[2], t.TempDir()
	at := appendUntilKept(t, logs[2], "room", eventlog.Position{}, "before")
	check(logs[2].Close(), os.CopyFS(snapshot, os.DirFS(cfg.DataDir)))
	l := open(t, cfg)
	at = appendUntilKept(t, l, "room", at, "after")
	check(l.Close(), os.RemoveAll(cfg.DataDir), os.CopyFS(cfg.DataDir, os.DirFS(snapshot)))

	config, err := json.Marshal(cfg)
	check(err)
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "ROTUNDA_TEST_DIR="+cfg.DataDir, "ROTUNDA_TEST_MEMBER="+string(config))
	if out, err := child.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	check(os.RemoveAll(cfg.DataDir))
	l = open(t, cfg)
	waitForVoters(t, l, 3)
	appendUntilKept(t, l, "room", at, "repaired")
}
