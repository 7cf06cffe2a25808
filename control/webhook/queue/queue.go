package queue

import (
	"maps"
	"time"

	"rotunda"
)

// Size limits of a Mark.
const (
	wholeMax = 200 // rooms in a full Mark
	deltaMax = 500 // rooms in an incremental Mark
)

// Queue holds the pending deliveries of one endpoint. Create it with NewQueue.
type Queue struct {
	upTo  uint64 // log revision up to which all rooms have been added
	rooms map[rotunda.RoomID]*line
	came  uint64 // arrival counter; the oldest room goes first

	moved    map[rotunda.RoomID]uint64 // progress since the last Mark
	busy     int
	failures int // consecutive, across all rooms
	next     time.Time
	ended    bool
}

// line is the delivery state of one room.
type line struct {
	told, want uint64
	came       uint64
	busy       bool
	failures   int
	next       time.Time
}

// NewQueue returns an empty queue for an endpoint that has received everything up to the log revision upTo.
func NewQueue(upTo uint64) *Queue {
	return &Queue{upTo: upTo, rooms: map[rotunda.RoomID]*line{}, moved: map[rotunda.RoomID]uint64{}}
}

// Job is the delivery of one room's events after After, up to Want.
type Job struct {
	Room        rotunda.RoomID
	After, Want uint64 // if After has been compacted, a snapshot is sent

	came uint64 // arrival number of the job's line
}

// Knows reports whether the room has pending deliveries, in which case the queue tracks its progress.
func (q *Queue) Knows(room rotunda.RoomID) bool { return q.rooms[room] != nil }

// Add records that a room's log has reached j.Want. j.After is the endpoint's progress; it is used only if Knows is
// false.
func (q *Queue) Add(j Job) {
	l := q.rooms[j.Room]
	if l == nil {
		if j.After >= j.Want {
			return
		}
		q.came++
		l = &line{told: j.After, came: q.came}
		q.rooms[j.Room] = l
	}
	l.want = max(l.want, j.Want)
}

// Again resends a room's events after the sequence number after, up to want.
func (q *Queue) Again(room rotunda.RoomID, after, want uint64) {
	delete(q.rooms, room)
	q.Add(Job{Room: room, After: after, Want: want})
	q.Hurry()
}

// Hurry cancels all backoffs.
func (q *Queue) Hurry() {
	q.failures, q.next, q.ended = 0, time.Time{}, false
	for _, l := range q.rooms {
		l.failures, l.next = 0, time.Time{}
	}
}

// End marks an endpoint that unsubscribed earlier.
func (q *Queue) End() { q.ended = true }

// Reached records that all rooms up to the given log revision have been added.
func (q *Queue) Reached(revision uint64) { q.upTo = max(q.upTo, revision) }

// Take returns the next room to deliver. The caller sends its events and calls Told and Answered. ok is false if no
// room is ready.
func (q *Queue) Take(now time.Time) (j Job, ok bool) {
	if q.ended || now.Before(q.next) || q.busy >= q.parallel() {
		return j, false
	}
	var best *line
	for room, l := range q.rooms {
		if l.busy || now.Before(q.ready(l)) || best != nil && best.before(l) {
			continue
		}
		best, j = l, Job{Room: room, After: l.told, Want: l.want, came: l.came}
	}
	if best == nil {
		return j, false
	}
	best.busy = true
	q.busy++
	return j, true
}

// ready returns when a room's own backoff ends. That backoff is ignored while the whole endpoint is failing.
func (q *Queue) ready(l *line) time.Time {
	if q.failures >= awayAfter {
		return time.Time{}
	}
	return l.next
}

// before orders rooms by failure count, then by arrival.
func (l *line) before(o *line) bool {
	if l.failures != o.failures {
		return l.failures < o.failures
	}
	return l.came < o.came
}

// parallel returns the concurrency limit. It is 1 while the endpoint is failing, so that it is only probed.
func (q *Queue) parallel() int {
	if q.failures > 0 {
		return 1
	}
	return ParallelMax
}

// line returns the job's line, or nil if Again has replaced it.
func (q *Queue) line(j Job) *line {
	if l := q.rooms[j.Room]; l != nil && l.came == j.came {
		return l
	}
	return nil
}

// Told records that the job's room has been delivered up to seq.
func (q *Queue) Told(j Job, seq uint64) {
	if l := q.line(j); l != nil {
		l.told = max(l.told, seq)
		q.moved[j.Room] = l.told
	}
}

// Put returns a finished job to the queue. failed means that its events could not be read from the log.
func (q *Queue) Put(now time.Time, j Job, failed bool) {
	q.busy--
	l := q.line(j)
	if l == nil {
		return
	}
	l.busy = false
	if failed {
		l.failures++
		l.next = latest(l.next, now.Add(pause(l.failures, endpointPauseMax, 0)))
	}
	if l.told >= l.want {
		delete(q.rooms, j.Room)
	}
}

// Answered records the endpoint's response to one of the job's messages. random is between 0 and 1.
func (q *Queue) Answered(now time.Time, random float64, j Job, a Answer) Verdict {
	v := a.Verdict()
	l := q.line(j)
	if l == nil {
		l = &line{}
	}
	switch v {
	case Accepted:
		if q.failures >= awayAfter {
			q.Hurry() // the endpoint has recovered, so retry all rooms
		}
		q.failures, q.next = 0, time.Time{}
		l.failures, l.next = 0, time.Time{}
		return v
	case Ended:
		q.ended = true
		return v
	case Refused:
	case Slower:
		q.failures++
		wait := max(slowPause, pause(q.failures, endpointPauseMax, random))
		if a.RetryAfter > 0 {
			wait = min(a.RetryAfter, askedPauseMax)
		}
		q.next = latest(q.next, now.Add(wait))
		return v
	case Failed:
		q.failures++
		q.next = latest(q.next, now.Add(pause(q.failures, endpointPauseMax, random)))
	}
	l.failures++
	l.next = now.Add(pause(l.failures, roomPauseMax, random))
	return v
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Timeout returns when a backoff ends and Take may return another job, or the zero time if no backoff is pending.
func (q *Queue) Timeout() time.Time {
	if q.ended || q.busy >= q.parallel() {
		return time.Time{}
	}
	var first time.Time
	for _, l := range q.rooms {
		if at := latest(q.ready(l), q.next); !l.busy && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

// Waiting returns the number of rooms with pending deliveries.
func (q *Queue) Waiting() int { return len(q.rooms) }

// Failing returns the number of consecutive failed attempts.
func (q *Queue) Failing() int { return q.failures }

// Ended reports whether the endpoint has unsubscribed.
func (q *Queue) Ended() bool { return q.ended }

// Mark is a checkpoint of an endpoint's progress, as stored in the log.
type Mark struct {
	UpTo  uint64                    // 0 means unchanged; Rooms is then incremental
	Rooms map[rotunda.RoomID]uint64 // progress of the rooms that are behind or ahead of UpTo
}

// Mark returns the progress since the previous Mark. After a crash, later messages are resent with the same IDs.
func (q *Queue) Mark() Mark {
	if len(q.rooms) <= wholeMax {
		m := Mark{UpTo: q.upTo, Rooms: map[rotunda.RoomID]uint64{}}
		for room, l := range q.rooms {
			m.Rooms[room] = l.told
		}
		clear(q.moved)
		return m
	}
	m := Mark{Rooms: map[rotunda.RoomID]uint64{}}
	for room, seq := range q.moved {
		if len(m.Rooms) == deltaMax {
			break
		}
		m.Rooms[room] = seq
	}
	maps.DeleteFunc(q.moved, func(room rotunda.RoomID, _ uint64) bool { _, said := m.Rooms[room]; return said })
	return m
}
