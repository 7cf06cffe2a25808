package atomicfile

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// Like some network shares, /proc cannot sync a directory.
func TestDirectoryThatCannotBeSynced(t *testing.T) {
	dir, err := os.Open("/proc")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if direct, err := dir.Sync(), new(Disk).SyncDir("/proc"); !errors.Is(direct, syscall.EINVAL) || err != nil {
		t.Errorf("got %v and %v, want EINVAL and no error", direct, err)
	}
}
