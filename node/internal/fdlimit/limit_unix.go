//go:build unix

package fdlimit

import (
	"math"
	"syscall"
)

// Limit returns the process's limit of open files, or 0 if it is unknown. The Go runtime has raised it to the hard limit.
func Limit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int(min(limit.Cur, math.MaxInt32))
}
