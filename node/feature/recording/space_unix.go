//go:build linux || darwin || freebsd

package recording

import "syscall"

// diskSpace returns the available and the total bytes of the file system that holds dir, or zeros if they are unknown.
func diskSpace(dir string) (free, total int64) {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil {
		return 0, 0
	}
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize)
}
