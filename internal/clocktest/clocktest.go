// Package clocktest simulates a step of the time of day in tests.
package clocktest

import (
	"time"
	"unsafe"
)

// Stepped returns what time.Now would have returned instead of t if the time of day had been stepped by d. The monotonic reading
// is unchanged. It panics if t has none, as in a testing/synctest bubble.
func Stepped(t time.Time, d time.Duration) time.Time {
	stepped := t.Add(d)
	fields := (*struct { // package time cannot change one reading without the other
		wall      uint64
		monotonic time.Duration
	})(unsafe.Pointer(&stepped))
	fields.monotonic -= d
	if !stepped.Equal(t) || stepped.Round(0).Sub(t) != d {
		panic("clocktest: the time has no monotonic reading, or the layout of time.Time has changed")
	}
	return stepped
}
