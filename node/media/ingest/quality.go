package ingest

import "time"

const (
	// Quality is evaluated over intervals of at least this duration and this number of packets. A silent speaker sends
	// few packets, so their intervals are longer.
	qualityInterval   = 2 * time.Second
	qualityPacketsMin = 20
	// An interval is bad from poorLoss or poorJitter, and good below half of both.
	poorLoss   = 0.06
	poorJitter = 60 * time.Millisecond
	// A connection becomes poor after poorAfter bad intervals without a good one between them.
	poorAfter = 2
	// It recovers after a good interval, if no interval has been bad for recoverAfter.
	recoverAfter = 10 * time.Second
)

// Quality decides, with hysteresis, whether a speaker's connection is poor. It uses the loss before repair, because
// repair adds delay and fails more often as the loss grows. The zero value is a good connection.
type Quality struct {
	poor    bool
	bad     int // bad intervals since the last good one
	lastBad time.Time

	// The start of the current interval, and the totals at that time.
	since            time.Time
	expected, missed uint64
}

// Update takes the total numbers of expected and missed packets and the current interarrival jitter. It reports whether
// the connection is poor.
func (q *Quality) Update(now time.Time, expected, missed uint64, jitter time.Duration) bool {
	if q.since.IsZero() {
		q.since = now
	}
	if expected-q.expected < qualityPacketsMin || now.Sub(q.since) < qualityInterval {
		return q.poor
	}
	loss := float64(missed-q.missed) / float64(expected-q.expected)
	q.since, q.expected, q.missed = now, expected, missed
	switch {
	case loss >= poorLoss || jitter >= poorJitter:
		q.bad, q.lastBad = q.bad+1, now
		q.poor = q.poor || q.bad >= poorAfter
	case loss < poorLoss/2 && jitter < poorJitter/2:
		q.bad = 0
		q.poor = q.poor && now.Sub(q.lastBad) < recoverAfter
	}
	return q.poor
}
