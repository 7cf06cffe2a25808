//go:build !unix

package fdlimit

// Limit returns 0: this system has no limit of open files for a process.
func Limit() int { return 0 }
