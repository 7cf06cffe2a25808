// Package queue schedules webhook deliveries and retries. It is the pure core of package webhook.
//
// An endpoint receives each room's events in log order, and each one only after it has accepted the previous one.
// Rooms do not block each other. A message is retried until the endpoint accepts it or the log is compacted; after
// compaction the endpoint receives a snapshot of the room instead.
//
// Callers pass in time and randomness. Nothing in this package is safe for concurrent use.
package queue

import (
	"time"
)

// Limits of the retry backoff.
const (
	pauseMin = time.Second
	// endpointPauseMax is the longest backoff for an endpoint that accepts nothing. roomPauseMax is the longest backoff
	// for one room whose next message fails while other rooms succeed.
	endpointPauseMax = 30 * time.Second
	roomPauseMax     = 5 * time.Minute
	// askedPauseMax caps the Retry-After value of a response.
	askedPauseMax = time.Hour
	// slowPause is the backoff for an endpoint that throttles us without Retry-After.
	slowPause = 10 * time.Second
	// awayAfter is the number of consecutive failures after which the endpoint, not one message, is considered at fault.
	awayAfter = 3
)

// ParallelMax is the maximum number of rooms delivered to one endpoint concurrently.
const ParallelMax = 8

// Answer is an endpoint's response to one message.
type Answer struct {
	Status     int           // HTTP status; 0 if there was no response
	RetryAfter time.Duration // 0 if the header was absent
}

// Verdict classifies a response.
type Verdict string

// The verdicts. They are the labels of rotunda_webhook_tries_total.
const (
	Accepted Verdict = "accepted"
	Ended    Verdict = "ended"   // the endpoint has unsubscribed permanently
	Slower   Verdict = "slower"  // the endpoint is throttling deliveries
	Refused  Verdict = "refused" // the endpoint rejected this message
	Failed   Verdict = "failed"  // no response, or a temporary error
)

// Verdicts returns all verdicts.
func Verdicts() []string {
	return []string{string(Accepted), string(Ended), string(Slower), string(Refused), string(Failed)}
}

// Verdict classifies the response. Redirects are failures, because the target has not subscribed.
func (a Answer) Verdict() Verdict {
	switch a.Status {
	case 410:
		return Ended
	case 429, 503:
		return Slower
	case 400, 413, 415, 422:
		return Refused
	}
	if a.Status >= 200 && a.Status < 300 {
		return Accepted
	}
	return Failed
}

// pause returns the backoff after the given number of consecutive failures. It doubles up to limit. random (0 to 1)
// subtracts up to half as jitter, so that retries do not coincide.
func pause(failures int, limit time.Duration, random float64) time.Duration {
	d := limit
	if n := failures - 1; n < 20 {
		d = min(limit, pauseMin<<max(n, 0))
	}
	return d - time.Duration(random*float64(d)/2)
}
