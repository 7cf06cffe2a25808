package media

import (
	"rotunda"
	"rotunda/node/internal/prefetch"
)

// recentLen is how many packets of one sequence number space are kept for retransmission: 640 ms of single frames.
const recentLen = 32

// recent keeps the newest packets of one sequence number space for retransmission. It holds no per-packet pointers, so
// the garbage collector does not have to scan it. The zero value is empty.
type recent struct {
	heads    *[recentLen]recentHead
	payloads []byte // one slot per head, all of the same size
}

// recentHead holds the fields of a packet other than its payload.
type recentHead struct {
	sequence  uint16
	length    uint16 // payload length; 0 if the slot is empty
	timestamp uint32
	marker    bool
	level     uint8
	sources   rotunda.Sources
}

// slotStep is the granularity of the slot size, in bytes.
const slotStep = 64

func (r *recent) slot(i int) []byte {
	each := len(r.payloads) / recentLen
	return r.payloads[i*each : (i+1)*each]
}

// fetch prefetches the memory that put will fill.
func (r *recent) fetch(j *job) {
	if r.heads != nil {
		i := int(j.sequence % recentLen)
		prefetch.Fetch(&r.heads[i])
		prefetch.Slice(r.slot(i)[:min(len(j.payload), len(r.slot(i)))]).Fetch()
	}
}

func (r *recent) put(j *job) {
	if r.heads == nil {
		r.heads = new([recentLen]recentHead)
	}
	i := int(j.sequence % recentLen)
	if len(j.payload) > len(r.slot(i)) {
		r.widen(len(j.payload))
	}
	r.heads[i] = recentHead{j.sequence, uint16(copy(r.slot(i), j.payload)), j.timestamp, j.marker, j.level, j.sources}
}

// widen grows all slots to hold a payload of the given length.
func (r *recent) widen(length int) {
	old := *r
	r.payloads = make([]byte, recentLen*((length+slotStep-1)/slotStep*slotStep))
	for i := range recentLen {
		copy(r.slot(i), old.slot(i))
	}
}

// find returns the packet with the given sequence number, if it is still stored. The payload is valid until the next
// put.
func (r *recent) find(sequence uint16) (j job, ok bool) {
	i := int(sequence % recentLen)
	if r.heads == nil || r.heads[i].sequence != sequence || r.heads[i].length == 0 {
		return job{}, false
	}
	h := &r.heads[i]
	return job{sequence: sequence, timestamp: h.timestamp, marker: h.marker, level: h.level, sources: h.sources, payload: r.slot(i)[:h.length]}, true
}
