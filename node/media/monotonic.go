package media

import "time"

// monotonic converts readings of time.Now to integers that fit an atomic variable. Unlike Unix times, they do not jump when the
// time of day is stepped. The value 0 lies far in the past, so it can mean "never".
type monotonic struct{ origin time.Time }

func newMonotonic() monotonic { return monotonic{time.Now().Add(-24 * time.Hour)} }

// nanos returns the nanoseconds from the origin to t.
func (m *monotonic) nanos(t time.Time) int64 { return int64(t.Sub(m.origin)) }
