package eventlog

import "time"

const (
	// nearRoundTrip is the longest round trip to the log's servers for which the callers' timeouts are chosen.
	nearRoundTrip = 100 * time.Millisecond
	// scaleMax limits the factor by which a timeout grows, so that an outage is still noticed within seconds.
	scaleMax = 3
)

// RoundTrip returns the measured round-trip time to the farthest server of a log, or 0 if it is unknown. It may be nil.
type RoundTrip func() time.Duration

// Timeout scales a timeout that suits nearby servers in proportion to the round-trip time. It never shortens it.
func (r RoundTrip) Timeout(near time.Duration) time.Duration {
	if r == nil {
		return near
	}
	return time.Duration(float64(near) * min(max(1, float64(r())/float64(nearRoundTrip)), scaleMax))
}

// Timeout scales a timeout for a call to log, if log has a method like RoundTrip.Timeout.
func Timeout(log Log, near time.Duration) time.Duration {
	if distant, ok := log.(interface {
		Timeout(time.Duration) time.Duration
	}); ok {
		return distant.Timeout(near)
	}
	return near
}
