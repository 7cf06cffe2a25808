package failover

import "time"

const (
	// claimFirst and claimMax bound the backoff between attempts to record a takeover in the log.
	claimFirst, claimMax = 100 * time.Millisecond, 2 * time.Second
	// ReportAfter is how long a node waits, at least, before it writes another node's takeover to the log. A node
	// detects such a takeover when it receives a program whose epoch the log has not assigned (desired.Room.Unknown).
	// The delay gives the node that took over time to record the takeover itself.
	ReportAfter = time.Second
	// reportJitter is the maximum random addition to ReportAfter, so that nodes do not all report at once.
	reportJitter  = time.Second
	reportWaitMax = 8 * time.Second
)

// ClaimWait returns the delay after attempt n (from 1) to record this node's takeover in the log.
func ClaimWait(n int) time.Duration { return min(claimFirst<<min(n-1, 10), claimMax) }

// ReportWait returns the delay before attempt n (from 1) to report another node's takeover. random is uniform in [0, 1).
func ReportWait(n int, random float64) time.Duration {
	return min((ReportAfter+time.Duration(random*float64(reportJitter)))<<min(n-1, 10), reportWaitMax)
}
