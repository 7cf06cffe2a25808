//go:build !linux

package outbox

import "os"

// allocate makes f occupy size bytes on the disk, unless the file system compresses it.
func allocate(f *os.File, size int64) error {
	_, err := f.WriteAt(make([]byte, size), 0)
	return err
}
