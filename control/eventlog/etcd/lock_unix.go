//go:build unix && !solaris && !illumos && !aix

package etcd

import (
	"os"
	"syscall"
)

// lock fails if another process is using the data directory. etcd itself would block indefinitely.
func lock(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, err
	}
	return func() {
		// A child forked at this moment shares the descriptor until it execs, so closing the file may not release the lock.
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
		f.Close()
	}, nil
}
