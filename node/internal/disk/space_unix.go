//go:build linux || darwin || freebsd

package disk

import (
	"path/filepath"
	"syscall"
)

// Space implements Disks.
func (System) Space(dir string) (free, total int64) {
	var fs syscall.Statfs_t
	if syscall.Statfs(existing(dir), &fs) != nil {
		return 0, 0
	}
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize)
}

// mountPoint reports whether dir is on another device than its parent.
func mountPoint(dir string) bool {
	var own, parent syscall.Stat_t
	return syscall.Stat(dir, &own) == nil && syscall.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev
}
