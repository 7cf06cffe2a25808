//go:build linux || darwin || freebsd

package config

import "syscall"

// onReadOnlyMount reports whether the named file is on a file system that is mounted read-only.
func onReadOnlyMount(name string) bool {
	const readOnly = 1 // ST_RDONLY on Linux, MNT_RDONLY on the BSDs
	var fs syscall.Statfs_t
	return syscall.Statfs(name, &fs) == nil && fs.Flags&readOnly != 0
}
