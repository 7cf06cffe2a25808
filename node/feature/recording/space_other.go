//go:build !(linux || darwin || freebsd)

package recording

// diskSpace returns zeros: on this system only recording.space limits recordings.
func diskSpace(string) (free, total int64) { return 0, 0 }
