package announce

import (
	"maps"
	"time"

	"rotunda"
	"rotunda/control/lease"
	"rotunda/node/feature/webhook/queue"
)

const (
	// spacing is the shortest time between two messages to an endpoint. Slack allows one a second.
	spacing = time.Second
	// claimTimeout is longer than a request and the write of its result.
	claimTimeout = time.Minute
	// rememberFor is how long a finished announcement is remembered. It exceeds Window by a margin for the nodes' clocks.
	rememberFor = 3 * Window
)

// Failure is the cause of a failed request, in terms that reveal nothing about the endpoint's network.
type Failure string

// The failures. Only Unreachable and Busy are retried.
const (
	Unreachable  Failure = "unreachable"
	Busy         Failure = "busy"
	Unauthorized Failure = "unauthorized"
	Gone         Failure = "gone"
	Rejected     Failure = "rejected"
)

// FailureOf classifies an HTTP status, which is 0 if there was no response. It returns "" for a success.
func FailureOf(status int) Failure {
	switch {
	case status == 0:
		return Unreachable
	case status/100 == 2:
		return ""
	case status == 408 || status == 429 || status >= 500:
		return Busy
	case status == 401:
		return Unauthorized
	case status == 404 || status == 410:
		return Gone
	}
	return Rejected
}

// Delivery is the state of an endpoint's deliveries. The mesh sends one message at a time to an endpoint.
type Delivery struct {
	Sender   rotunda.NodeID       `json:"sender,omitempty"` // the node whose request is in progress
	At       time.Time            `json:"at,omitzero"`      // of the last claim or response
	Next     time.Time            `json:"next,omitzero"`    // no request starts before this time
	Finished map[string]time.Time `json:"finished,omitempty"`

	Failure  Failure   `json:"failure,omitempty"` // of the last request
	Failures int       `json:"failures,omitempty"`
	Failing  time.Time `json:"failing,omitzero"` // when the failures began
}

// Stopped reports whether the service has revoked the endpoint. Discord restricts an address that keeps calling such an endpoint.
func (d *Delivery) Stopped() bool { return d.Failure == Unauthorized || d.Failure == Gone }

// Claim makes self the sender of the next message, unless the endpoint must not be called yet or a live node is calling it.
func (d *Delivery) Claim(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	gone := func(holder rotunda.NodeID) bool { return holder == self || !up(holder) }
	if now.Before(d.Next) || !(lease.Lease{Holder: d.Sender, Renewed: d.At}).Free(now, claimTimeout, gone) {
		return false
	}
	d.Sender, d.At = self, now
	return true
}

// Record records the response to self's request for a. random is between 0 and 1.
func (d *Delivery) Record(now time.Time, random float64, self rotunda.NodeID, a Announcement, r queue.Response) {
	d.At, d.Failure = now, FailureOf(r.Status)
	if d.Failures++; d.Failure == "" {
		d.Failures, d.Failing = 0, time.Time{}
	} else if d.Failing.IsZero() {
		d.Failing = now
	}
	retry := d.Failure == Unreachable || d.Failure == Busy
	if d.Next = now.Add(max(spacing, min(r.RetryAfter, time.Hour))); retry {
		d.Next = now.Add(r.Backoff(d.Failures, random))
	}
	if a.Kind == Test { // a test makes no claim
		return
	}
	if d.Sender == self {
		d.Sender = ""
	}
	finished := map[string]time.Time{}
	maps.Copy(finished, d.Finished)
	maps.DeleteFunc(finished, func(_ string, at time.Time) bool { return now.Sub(at) > rememberFor })
	if d.Finished = finished; !retry {
		finished[a.ID()] = now.Truncate(time.Second)
	}
}
