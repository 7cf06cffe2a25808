package etcd

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

// A data directory can be reopened immediately, even while a child process still holds the parent's descriptors.
func TestUnlockWithInheritedDescriptor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	unlock, err := lock(path)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	inherited := -1
	for _, f := range opened {
		if to, _ := os.Readlink("/proc/self/fd/" + f.Name()); to == path {
			number, _ := strconv.Atoi(f.Name())
			inherited, err = syscall.Dup(number)
		}
	}
	if inherited < 0 || err != nil {
		t.Fatalf("the lock's file is not open: %v", err)
	}
	defer syscall.Close(inherited)
	unlock()
	again, err := lock(path)
	if err != nil {
		t.Fatalf("after unlocking: %v", err)
	}
	again()
}
