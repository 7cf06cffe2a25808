package queue

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// A failure delays only its own room. To protect an endpoint that is down, two lanes also limit the request rate: one
// for first attempts and one for retries. The lanes are separate so that rooms which keep failing cannot delay the first
// attempts of other rooms.

// lane paces one kind of attempt.
type lane struct {
	failures int       // failures since the endpoint last accepted a message
	next     time.Time // no attempt starts before this time
}

// down reports whether the lane allows only one request at a time, with a backoff after each.
func (l *lane) down() bool { return l.failures >= downAfter }

func (l *lane) fail(now time.Time, random float64) {
	if l.failures++; l.down() {
		l.next = instant.Later(l.next, now.Add(retryDelay(l.failures, endpointBackoffMax, random)))
	}
}

// inFlight counts the running jobs of each lane.
type inFlight struct{ first, retries int }

func (q *Queue) inFlight() (n inFlight) {
	for _, l := range q.rooms {
		switch {
		case l.busy && l.failures > 0:
			n.retries++
		case l.busy:
			n.first++
		}
	}
	return n
}

// due returns the earliest time at which a room's next job may start. ok is false if a running job must finish first.
func (q *Queue) due(room rotunda.RoomID, l *roomQueue, n inFlight) (at time.Time, ok bool) {
	lane, running, limit := &q.first, n.first, ParallelMax
	if l.failures > 0 {
		lane, running, limit = &q.retries, n.retries, retriesMax
	}
	if lane.down() {
		limit = 1
	}
	return instant.Later(instant.Later(l.next, lane.next), instant.Later(q.holds[room], q.holds[allRooms])), !l.busy && running < limit
}

// RecordResponse records the endpoint's response to one of the job's messages. random is between 0 and 1.
func (q *Queue) RecordResponse(now time.Time, random float64, j Job, a Response) Verdict {
	v, l := a.Verdict(), cmp.Or(q.roomOf(j), &roomQueue{})
	switch v {
	case Accepted:
		q.first, q.retries = lane{}, lane{}
		l.failures, l.next = 0, time.Time{}
		return v
	case Ended:
		q.ended = true
		return v
	case Throttled, Failed:
		if l.failures == 0 {
			q.first.fail(now, random)
		}
		q.retries.fail(now, random)
	case Refused: // the endpoint works, so the lanes are not affected
	}
	l.failures++
	limit := roomBackoffMax
	if v == Throttled || v == Failed && q.retries.down() { // the room must be due soon after the endpoint recovers
		limit = endpointBackoffMax
	}
	l.next = now.Add(a.backoff(l.failures, limit, random))
	if a.RetryAfter > 0 {
		until := now.Add(min(a.RetryAfter, retryAfterMax))
		q.holds[j.Room] = until
		if q.first.down() { // several rooms in a row have failed, so the delay applies to the whole endpoint
			q.holds[allRooms] = instant.Later(q.holds[allRooms], until)
		}
	}
	return v
}

// ResetBackoff cancels all backoffs, including the delays requested with Retry-After.
func (q *Queue) ResetBackoff() {
	q.first, q.retries, q.ended = lane{}, lane{}, false
	clear(q.holds)
	for _, l := range q.rooms {
		l.failures, l.next = 0, time.Time{}
	}
}

// RestoreHolds restores the Retry-After delays of a checkpoint.
func (q *Queue) RestoreHolds(holds map[rotunda.RoomID]time.Time) { maps.Copy(q.holds, holds) }

// longestHolds returns the endpoint's hold and the rooms' holds that end last, at most holdsMax in all.
func (q *Queue) longestHolds() map[rotunda.RoomID]time.Time {
	rooms := slices.SortedFunc(maps.Keys(q.holds), func(a, b rotunda.RoomID) int {
		if a == allRooms || b == allRooms {
			return cmp.Compare(a, b)
		}
		return cmp.Or(q.holds[b].Compare(q.holds[a]), cmp.Compare(a, b))
	})
	holds := map[rotunda.RoomID]time.Time{}
	for _, room := range rooms[:min(len(rooms), holdsMax)] {
		holds[room] = q.holds[room].UTC()
	}
	return holds
}
