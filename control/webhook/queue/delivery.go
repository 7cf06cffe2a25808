// Package queue decides what an endpoint gets next, and when to try again: the pure half of package webhook.
//
// An endpoint gets what happens in a room in the order of the room's log, and the next only after it has taken the one before.
// Rooms do not wait for each other. Nothing is given up: what an endpoint does not take is tried until it does, or until the log
// has folded it; then it gets the room's whole state.
//
// Time and randomness are arguments. Nothing here may be used concurrently.
package queue

import (
	"time"
)

// Bounds of the pauses between tries.
const (
	pauseMin = time.Second
	// endpointPauseMax is how long an endpoint rests that takes nothing, roomPauseMax how long one room does whose next message it does not
	// take, while it takes others.
	endpointPauseMax = 30 * time.Second
	roomPauseMax     = 5 * time.Minute
	// askedPauseMax bounds what an endpoint may ask for by Retry-After.
	askedPauseMax = time.Hour
	// slowPause is for an endpoint that asks for less and does not say how long.
	slowPause = 10 * time.Second
	// awayAfter failures in a row mean that the endpoint is away, and not that it stumbles over one message.
	awayAfter = 3
)

// ParallelMax is how many rooms an endpoint is told of at the same time.
const ParallelMax = 8

// Answer is what an endpoint said to one message.
type Answer struct {
	Status     int           // of HTTP; 0: it did not answer
	RetryAfter time.Duration // 0: it did not say
}

// Verdict is what an answer means.
type Verdict string

// The verdicts. They are the labels of rotunda_webhook_tries_total.
const (
	Accepted Verdict = "accepted"
	Ended    Verdict = "ended"   // it wants no more, for good
	Slower   Verdict = "slower"  // it asks for a pause
	Refused  Verdict = "refused" // it does not take this message
	Failed   Verdict = "failed"  // it did not answer, or cannot now
)

// Verdicts lists all of them.
func Verdicts() []string {
	return []string{string(Accepted), string(Ended), string(Slower), string(Refused), string(Failed)}
}

// Verdict judges an answer. A redirect is a failure: who is at the other address was not asked.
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

// pause is how long to wait after so many failures in a row: twice as long each time up to limit, less a part of the half that random
// (0 to 1) chooses, so that not all come back at once.
func pause(failures int, limit time.Duration, random float64) time.Duration {
	d := limit
	if n := failures - 1; n < 20 {
		d = min(limit, pauseMin<<max(n, 0))
	}
	return d - time.Duration(random*float64(d)/2)
}
