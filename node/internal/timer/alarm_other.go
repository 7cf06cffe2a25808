//go:build !linux

package timer

func newClock(ring func()) clock { return newRuntimeClock(ring) }
