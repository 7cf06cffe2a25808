package media

import (
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// queueMin is how many jobs may wait for a shard at first, and queueMax at most: a tenth of a second of a thousand rooms. A shard waits for the
// kernel only, so a full queue means that the machine does not keep up. Old audio would help nobody.
const queueMin, queueMax = 64, 8192

// jobFor says who receives a packet.
type jobFor struct {
	room      *Room // all listeners of the room who take this rendition
	rendition rendition
	begins    bool // listeners may change their renditions before this packet
	frames    int  // frames that share a packet from here on

	session *Session // or one session
	track   int
}

// job is a packet to be sent.
type job struct {
	jobFor
	made      time.Time
	sequence  uint16
	timestamp uint32
	marker    bool
	level     uint8
	sources   rotunda.Sources
	origin    int64
	payload   []byte // owned by the job
}

// set makes j a copy of the arguments.
func (j *job) set(for_ jobFor, now time.Time, p *egress.Packet) {
	j.jobFor, j.made = for_, now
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

// queue is a ring that grows to queueMax and then drops the oldest job when it is full. Its slots keep their buffers, so it stops allocating when
// each has held the longest packet. The zero value is empty.
type queue struct {
	jobs []job
	head int // the oldest
	n    int
}

// push copies p into the ring and reports whether it dropped an older job.
func (q *queue) push(for_ jobFor, now time.Time, p *egress.Packet) (dropped bool) {
	if q.n == len(q.jobs) && q.n < queueMax {
		q.grow()
	}
	if q.n == len(q.jobs) {
		q.head = (q.head + 1) % len(q.jobs)
		q.n--
		dropped = true
	}
	q.jobs[(q.head+q.n)%len(q.jobs)].set(for_, now, p)
	q.n++
	return dropped
}

// grow makes room for twice as many.
func (q *queue) grow() {
	jobs := make([]job, max(queueMin, 2*len(q.jobs)))
	n := copy(jobs, q.jobs[q.head:])
	copy(jobs[n:], q.jobs[:q.head])
	q.jobs, q.head = jobs, 0
}

// pop takes the oldest job, and gives j's old buffer to the ring. ok is false if the ring is empty.
func (q *queue) pop(j *job) (ok bool) {
	if q.n == 0 {
		return false
	}
	s := &q.jobs[q.head]
	*j, s.payload = *s, j.payload
	s.room, s.session = nil, nil
	q.head = (q.head + 1) % len(q.jobs)
	if q.n--; q.n == 0 { // the first slots are still in the cache
		q.head = 0
	}
	return true
}
