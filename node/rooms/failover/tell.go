package failover

import "time"

const (
	// claimFirst and claimMax are the waits between two attempts to tell the log of a takeover.
	claimFirst, claimMax = 100 * time.Millisecond, 2 * time.Second
	// VouchAfter is how long a node waits at least until it tells the log of an epoch that nobody has there (duty.Room.Unknown):
	// whose it is, tells it as a rule.
	VouchAfter = time.Second
	// vouchSpread is how much longer some wait, so that not all who hear it tell it at once.
	vouchSpread = time.Second
	vouchMax    = 8 * time.Second
)

// ClaimWait is how long to wait after try n, from 1, to tell the log that this node has taken over.
func ClaimWait(n int) time.Duration { return min(claimFirst<<min(n-1, 10), claimMax) }

// VouchWait is how long to wait before try n, from 1, to tell the log of somebody else's takeover. random is uniform in [0, 1).
func VouchWait(n int, random float64) time.Duration {
	return min((VouchAfter+time.Duration(random*float64(vouchSpread)))<<min(n-1, 10), vouchMax)
}
