package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// After a disk write fails, no append is acknowledged, Ping reports the failure and the process keeps running.
// Acknowledged entries survive a restart. The test uses a child process, because etcd cannot shut down without its
// disk.
func TestDiskFails(t *testing.T) {
	dir := t.TempDir()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDiskFailsChild$", "-test.v")
	child.Env = append(os.Environ(), "ROTUNDA_TEST_DIR="+dir)
	out, err := child.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS") {
		t.Fatalf("%v\n%s", err, out)
	}
	l := open(t, Config{Name: "one", DataDir: dir})
	entries, _, err := l.Read(t.Context(), "r", eventlog.Position{}, 10)
	if err != nil || len(entries) == 0 || string(entries[0].Data) != "a" {
		t.Errorf("after the restart: %v, %v", entries, err)
	}
}

func TestDiskFailsChild(t *testing.T) {
	dir := os.Getenv("ROTUNDA_TEST_DIR")
	if dir == "" {
		t.Skip("only as a child of TestDiskFails")
	}
	var out said
	l, err := Open(t.Context(), Config{Name: "one", DataDir: dir, Logger: out.logger()})
	if err != nil {
		t.Fatal(err)
	}
	at := eventlogtest.MustAppend(t, l, "r", eventlog.Position{}, "a")
	breakWAL(t, dir)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := l.Append(ctx, "r", eventlog.Batch{After: at, Records: eventlogtest.Records("b")}); !errors.Is(err, eventlog.ErrUnknown) && !errors.Is(err, eventlog.ErrUnavailable) {
		t.Errorf("append without a disk: %v, want ErrUnknown", err)
	}
	ctx, cancel = context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := l.Ping(ctx); !errors.Is(err, eventlog.ErrUnavailable) {
		t.Errorf("ping: %v, want ErrUnavailable", err)
	}
	if s := out.String(); !strings.Contains(s, "level=ERROR") {
		t.Errorf("nothing is said of it:\n%s", s)
	}
	eventually(t, "the disk is named", func() error {
		if s := l.StorageProblem(); !strings.Contains(s, "check its disk") {
			return fmt.Errorf("trouble: %q", s)
		}
		return nil
	})

	// In a three-member cluster, the node becomes a client of the others and its appends continue.
	c := newCluster(t, 3)
	logs := make([]*Log, len(c.configs))
	var starting sync.WaitGroup
	for i, cfg := range c.configs {
		starting.Go(func() {
			var err error
			if logs[i], err = Open(t.Context(), cfg); err != nil {
				t.Error(err)
			}
		})
	}
	starting.Wait()
	at = appendUntilKept(t, logs[2], "r", eventlog.Position{}, "a")
	breakWAL(t, c.configs[2].DataDir)
	at = appendUntilKept(t, logs[0], "r", at, "b")
	at = appendUntilKept(t, logs[2], "r", at, "c")
	if logs[2].server() != nil || !strings.Contains(logs[2].StorageProblem(), "node-2 cannot store the control log") {
		t.Errorf("it still keeps the log, and says %q", logs[2].StorageProblem())
	}
	eventlogtest.WantRead(t, logs[0], "r", at)
}

// breakWAL makes all writes to the write-ahead log fail by replacing its descriptors with a read-only one.
func breakWAL(t *testing.T, dir string) {
	t.Helper()
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	links, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}
	broken := 0
	for _, link := range links {
		to, err := os.Readlink(link)
		if err != nil || !strings.HasPrefix(to, dir) || !strings.HasSuffix(to, ".wal") {
			continue
		}
		var fd int
		if _, err := fmt.Sscan(filepath.Base(link), &fd); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Dup3(int(null.Fd()), fd, syscall.O_CLOEXEC); err != nil {
			t.Fatal(err)
		}
		broken++
	}
	if broken == 0 {
		t.Fatal("no write-ahead log is open")
	}
}
