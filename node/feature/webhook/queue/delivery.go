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

	"rotunda/internal/backoff"
)

// Limits of the retry backoff.
const (
	backoffMin = time.Second
	// endpointBackoffMax is the longest backoff for an endpoint that accepts nothing. roomBackoffMax is the longest
	// backoff for one room whose next message fails while other rooms succeed.
	endpointBackoffMax = 30 * time.Second
	roomBackoffMax     = 5 * time.Minute
	// retryAfterMax caps the Retry-After value of a response.
	retryAfterMax = time.Hour
	// throttleBackoff is the minimum backoff after a 429 or 503 response without Retry-After.
	throttleBackoff = 10 * time.Second
	// downAfter is the number of consecutive failures after which a lane treats the whole endpoint as down.
	downAfter = 3
)

// ParallelMax is the maximum number of rooms delivered to one endpoint concurrently.
const ParallelMax = 8

// retriesMax is the maximum number of concurrent retries. It leaves connections for other rooms while retries time out.
const retriesMax = ParallelMax / 2

// Response is an endpoint's response to one message.
type Response struct {
	Status     int           // HTTP status; 0 if there was no response
	RetryAfter time.Duration // 0 if the header was absent
}

// Verdict classifies a response.
type Verdict string

// Verdict values. They are also the label values of the metric rotunda_webhook_tries_total.
const (
	Accepted  Verdict = "accepted"
	Ended     Verdict = "ended"   // the endpoint has unsubscribed permanently
	Throttled Verdict = "slower"  // the endpoint is throttling deliveries
	Refused   Verdict = "refused" // the endpoint rejected this message
	Failed    Verdict = "failed"  // no response, or a temporary error
)

// Verdict classifies the response. A redirect counts as a failure, because redirects are not followed.
func (a Response) Verdict() Verdict {
	switch a.Status {
	case 410:
		return Ended
	case 429, 503:
		return Throttled
	case 400, 413, 415, 422:
		return Refused
	}
	if a.Status >= 200 && a.Status < 300 {
		return Accepted
	}
	return Failed
}

// retryDelay returns the delay after the given number of consecutive failures. random is uniform in [0, 1).
func retryDelay(failures int, limit time.Duration, random float64) time.Duration {
	return backoff.Policy{Min: backoffMin, Max: limit}.Delay(max(failures, 1), random)
}

// Backoff returns how long to wait before calling an endpoint whose latest of several consecutive failures was a.
func (a Response) Backoff(failures int, random float64) time.Duration {
	return max(a.backoff(failures, endpointBackoffMax, random), min(a.RetryAfter, retryAfterMax))
}

// backoff is like Backoff, but has the given limit and does not include the Retry-After delay.
func (a Response) backoff(failures int, limit time.Duration, random float64) time.Duration {
	wait := retryDelay(failures, limit, random)
	if a.Verdict() == Throttled && a.RetryAfter == 0 {
		return max(wait, throttleBackoff)
	}
	return wait
}
