//go:build linux || darwin || freebsd

package disk

import "syscall"

// Space implements Disks.
func (System) Space(dir string) (free, total int64) {
	var fs syscall.Statfs_t
	if syscall.Statfs(existing(dir), &fs) != nil {
		return 0, 0
	}
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize)
}

// otherDevice reports whether two directories are known to be on different devices.
func otherDevice(a, b string) bool {
	var x, y syscall.Stat_t
	return syscall.Stat(a, &x) == nil && syscall.Stat(b, &y) == nil && x.Dev != y.Dev
}
