package queue

import (
	"maps"
	"time"

	"rotunda"
)

// Bounds of a Mark.
const (
	wholeMax = 200 // rooms of which a Mark says how far each is, all at once
	deltaMax = 500 // rooms of a Mark that only adds
)

// Queue is what one endpoint still has to get. The zero Queue is not ready: use NewQueue.
type Queue struct {
	upTo  uint64 // revision of the log up to which it knows all rooms
	rooms map[rotunda.RoomID]*line
	came  uint64 // counts lines, the oldest goes first

	moved    map[rotunda.RoomID]uint64 // told since the last Mark
	busy     int
	failures int // in a row, of any room
	next     time.Time
	ended    bool
}

// line is what is to be told of one room.
type line struct {
	told, want uint64
	came       uint64
	busy       bool
	failures   int
	next       time.Time
}

// NewQueue returns an empty one, of an endpoint that knows all up to a revision of the log.
func NewQueue(upTo uint64) *Queue {
	return &Queue{upTo: upTo, rooms: map[rotunda.RoomID]*line{}, moved: map[rotunda.RoomID]uint64{}}
}

// Job is one room to tell of: what came after the event After, up to Want.
type Job struct {
	Room        rotunda.RoomID
	After, Want uint64 // an After that the log has folded stands for the room's whole state

	came uint64 // of its line
}

// Knows reports whether something of a room is waiting, and so how far it was told.
func (q *Queue) Knows(room rotunda.RoomID) bool { return q.rooms[room] != nil }

// Add says that a room's log has reached want. told is how far the endpoint knows it; it counts only where Knows is false.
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

// Again has a room told once more from after the event after on.
func (q *Queue) Again(room rotunda.RoomID, after, want uint64) {
	delete(q.rooms, room)
	q.Add(Job{Room: room, After: after, Want: want})
	q.Hurry()
}

// Hurry ends all pauses.
func (q *Queue) Hurry() {
	q.failures, q.next, q.ended = 0, time.Time{}, false
	for _, l := range q.rooms {
		l.failures, l.next = 0, time.Time{}
	}
}

// End is for an endpoint that wanted no more before.
func (q *Queue) End() { q.ended = true }

// Reached says that all rooms up to a revision of the log have been added.
func (q *Queue) Reached(revision uint64) { q.upTo = max(q.upTo, revision) }

// Take returns the room whose turn it is; the caller tells of it and says Told and Answered. ok is false where none is, now.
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

// ready is when a room's own pause ends. While the endpoint is away that is not the room's fault.
func (q *Queue) ready(l *line) time.Time {
	if q.failures >= awayAfter {
		return time.Time{}
	}
	return l.next
}

// before says whose turn comes first: who has failed less, then who came first.
func (l *line) before(o *line) bool {
	if l.failures != o.failures {
		return l.failures < o.failures
	}
	return l.came < o.came
}

// parallel is one while the endpoint takes nothing: it is only looked whether it does again.
func (q *Queue) parallel() int {
	if q.failures > 0 {
		return 1
	}
	return ParallelMax
}

// line is that of a job, nil where Again has put another in its place.
func (q *Queue) line(j Job) *line {
	if l := q.rooms[j.Room]; l != nil && l.came == j.came {
		return l
	}
	return nil
}

// Told says that the endpoint knows the job's room up to seq.
func (q *Queue) Told(j Job, seq uint64) {
	if l := q.line(j); l != nil {
		l.told = max(l.told, seq)
		q.moved[j.Room] = l.told
	}
}

// Put gives a job back that has ended. failed: the log did not say what there is to tell.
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

// Answered takes in what the endpoint said to a message of a job. random is 0 to 1.
func (q *Queue) Answered(now time.Time, random float64, j Job, a Answer) Verdict {
	v := a.Verdict()
	l := q.line(j)
	if l == nil {
		l = &line{}
	}
	switch v {
	case Accepted:
		if q.failures >= awayAfter {
			q.Hurry() // it was away for all rooms, and is back for all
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

// Timeout is when Take may return a job that it does not return now; zero: nothing waits for time to pass.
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

// Waiting is how many rooms have something to tell.
func (q *Queue) Waiting() int { return len(q.rooms) }

// Failing is how many tries in a row have failed.
func (q *Queue) Failing() int { return q.failures }

// Ended reports whether the endpoint wants no more.
func (q *Queue) Ended() bool { return q.ended }

// Mark is how far an endpoint is, as the log keeps it.
type Mark struct {
	UpTo  uint64                    // 0: as before, and Rooms adds to what is known
	Rooms map[rotunda.RoomID]uint64 // how far those are that are not as far as UpTo says, or further
}

// Mark returns what is new since the last one. A crash costs what was told since: it is told again, with the same ids.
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
