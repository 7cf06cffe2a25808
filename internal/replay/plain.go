//go:build !replay

package replay

// Enabled reports whether tools/replay has built this test.
const Enabled = false

// Machine is the hardware of a group of goroutines. Its times are in nanoseconds.
type Machine struct {
	// Clock is the error of the time of day that time.Now returns. It does not affect the monotonic clock.
	Clock int64
	// Cost is the processor time that a goroutine needs whenever it wakes up. The machine serves one goroutine at a time.
	Cost int64
	// PausedUntil is the Unix time before which no goroutine wakes up.
	PausedUntil int64
	// File is called before package os changes or syncs a file, and may block or fail the call. op is "open", "mkdir", "rename"
	// or "remove" with a name, or "write" or "sync" with an *os.File.
	File func(op, name string, file any) error
}

func enter(*Machine) *Machine { return nil }
