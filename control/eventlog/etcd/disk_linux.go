package etcd

import (
	"errors"
	"os"
	"syscall"
)

// freeSpace returns the number of bytes available on the file system that contains dir.
func freeSpace(dir string) (int64, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, err
	}
	return int64(s.Bavail) * s.Bsize, nil
}

// keepSize is FALLOC_FL_KEEP_SIZE, which allocates space without changing the file's size.
const keepSize = 1

// reserve preallocates disk space so that a file can grow to size. The guarantee is weaker on copy-on-write file
// systems such as btrfs.
func reserve(file string, size int64) error {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Fallocate(int(f.Fd()), keepSize, 0, size), f.Close())
}
