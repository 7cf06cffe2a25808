//go:build !unix

package fdlimit

// Limit returns 0, because this platform has no per-process open file limit.
func Limit() int { return 0 }
