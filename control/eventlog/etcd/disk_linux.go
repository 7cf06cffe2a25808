package etcd

import (
	"errors"
	"os"
	"syscall"
)

// freeSpace is how many bytes a process may still write to the disk that a folder is on.
func freeSpace(dir string) (int64, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, err
	}
	return int64(s.Bavail) * s.Bsize, nil
}

// keepSize is FALLOC_FL_KEEP_SIZE: the file does not look longer.
const keepSize = 1

// reserve has the disk keep space for a file up to a size that it does not have yet. File systems that copy what is written anew, such as btrfs,
// promise less.
func reserve(file string, size int64) error {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Fallocate(int(f.Fd()), keepSize, 0, size), f.Close())
}

// hold has a file that takes up space for something else.
func hold(file string, size int64) error {
	if info, err := os.Stat(file); err == nil && info.Size() == size {
		return nil
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Fallocate(int(f.Fd()), 0, 0, size), f.Close())
}
