package media

import (
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// queueMin and queueMax are the initial and maximum capacity of a shard's queue. The maximum holds at least 100 ms of
// audio for a thousand rooms. A shard only ever waits for the kernel, so a full queue means that the machine is
// overloaded, and older audio would arrive too late to be played.
const queueMin, queueMax = 64, 8192

// recipients identifies the sessions to which a packet is sent.
type recipients struct {
	room      *Room // all listeners of the room that receive this rendition
	rendition rendition
	begins    bool // this packet starts a group, so listeners may switch renditions here
	lowBegins bool // it also starts a group of the low-bitrate rendition
	frames    int  // frames per packet from this packet on

	session *Session // if not nil, the only recipient
	track   int
}

// job is a packet to be sent.
type job struct {
	recipients
	queuedAt  time.Time
	sequence  uint16
	timestamp uint32
	marker    bool
	level     uint8
	sources   rotunda.Sources
	origin    int64
	payload   []byte // owned by the job
}

// set fills j from the arguments and copies the payload.
func (j *job) set(to recipients, now time.Time, p *egress.Packet) {
	j.recipients, j.queuedAt = to, now
	j.sequence, j.timestamp, j.marker, j.level = p.Sequence, p.Timestamp, p.Marker, p.Level
	j.sources, j.origin = p.Sources, p.Origin
	j.payload = append(j.payload[:0], p.Payload...)
}

// copyFrom makes j a copy of another job.
func (j *job) copyFrom(o *job) {
	payload := append(j.payload[:0], o.payload...)
	*j = *o
	j.payload = payload
}

// queue is a ring buffer that grows to queueMax and then drops the oldest job when it is full. Slots keep their
// buffers, so it stops allocating once each slot has held the longest packet. The zero value is an empty queue.
type queue struct {
	jobs []job
	head int // index of the oldest job
	n    int
}

// push copies p into the ring and reports whether it dropped an older job.
func (q *queue) push(to recipients, now time.Time, p *egress.Packet) (dropped bool) {
	if q.n == len(q.jobs) && q.n < queueMax {
		q.grow()
	}
	if q.n == len(q.jobs) {
		q.head = (q.head + 1) % len(q.jobs)
		q.n--
		dropped = true
	}
	q.jobs[(q.head+q.n)%len(q.jobs)].set(to, now, p)
	q.n++
	return dropped
}

// grow doubles the capacity.
func (q *queue) grow() {
	jobs := make([]job, max(queueMin, 2*len(q.jobs)))
	n := copy(jobs, q.jobs[q.head:])
	copy(jobs[n:], q.jobs[:q.head])
	q.jobs, q.head = jobs, 0
}

// pop moves the oldest job into j and keeps j's old buffer for reuse. It reports false if the queue is empty.
func (q *queue) pop(j *job) (ok bool) {
	if q.n == 0 {
		return false
	}
	s := &q.jobs[q.head]
	*j, s.payload = *s, j.payload
	s.room, s.session = nil, nil
	q.head = (q.head + 1) % len(q.jobs)
	if q.n--; q.n == 0 { // restart at the first slots, which are probably still in the CPU cache
		q.head = 0
	}
	return true
}

// contains reports whether any job satisfies match.
func (q *queue) contains(match func(*job) bool) bool {
	for i := range q.n {
		if match(&q.jobs[(q.head+i)%len(q.jobs)]) {
			return true
		}
	}
	return false
}
