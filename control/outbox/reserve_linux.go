package outbox

import (
	"os"
	"syscall"
)

// allocate makes f occupy size bytes on the disk.
func allocate(f *os.File, size int64) error { return syscall.Fallocate(int(f.Fd()), 0, 0, size) }
