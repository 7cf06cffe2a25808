package metrics

import "time"

// Unix returns a time as the value of a timestamp gauge, in seconds.
func Unix(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

// Bool returns the value of a gauge that is 1 while a condition holds.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
