package failover

import (
	"time"

	"rotunda/internal/backoff"
)

// ReportAfter is how long a node waits, at least, before it writes another node's takeover to the log. A node
// detects such a takeover when it receives a program whose epoch the log has not assigned (desired.Room.Unknown).
// The delay gives the node that took over time to record the takeover itself.
const ReportAfter = time.Second

// ClaimWait returns the delay after attempt n (from 1) to record this node's takeover in the log. random is uniform in [0, 1).
func ClaimWait(n int, random float64) time.Duration {
	return backoff.Policy{Min: 100 * time.Millisecond, Max: 2 * time.Second}.Delay(n, random)
}

// ReportWait returns the delay before attempt n (from 1) to report another node's takeover. random is uniform in [0, 1).
func ReportWait(n int, random float64) time.Duration {
	return backoff.Policy{Min: ReportAfter * 3 / 2, Max: 8 * time.Second}.Delay(n, random) // jitter subtracts up to a third
}
