package bench

import "time"

// fanout measures how much later a packet reaches each listener than it reaches the first listener. This is the time
// that a server needs to iterate over its listeners. Each session has its own RTP timestamps, so fanout first has to
// align them. One listener, the pilot, serves as the reference, and all of its packets are decrypted. When another
// listener's payload equals one of the pilot's, the difference of their timestamps is the offset for the rest of that
// session. The zero value is ready to use.
type fanout struct {
	frames       [frameSlots]frame
	fingerprints [fingerprintSlots]fingerprint
	next         int // index of the next slot to fill in fingerprints
	spread       histogram
}

const (
	frameSlots       = 512 // ten seconds of 20 ms packets
	fingerprintSlots = 128
	frameTicks       = 960 // 20 ms at 48 kHz: the shortest packet that has a slot of its own
)

// frame is a packet, identified by the pilot's timestamp, and its earliest arrival time.
type frame struct {
	timestamp uint32
	first     time.Duration
	used      bool
}

// fingerprint identifies the payload that the pilot received at a timestamp.
type fingerprint struct {
	hash      uint64 // 0: empty
	timestamp uint32
	repeated  bool // received more than once, like silence or a steady tone, so it is ambiguous
}

// addPilot records a payload that the pilot (the reference listener) received. A repeated payload becomes the newest
// entry again, because its next occurrence would look unique if the entry were evicted.
func (f *fanout) addPilot(hash uint64, timestamp uint32) {
	repeated := false
	for i := range f.fingerprints {
		if s := &f.fingerprints[i]; s.hash == hash {
			*s, repeated = fingerprint{}, true
		}
	}
	f.fingerprints[f.next] = fingerprint{hash, timestamp, repeated}
	f.next = (f.next + 1) % fingerprintSlots
}

// lookup returns the pilot's timestamp for a payload. ok is false if the payload is unknown or ambiguous.
func (f *fanout) lookup(hash uint64) (timestamp uint32, ok bool) {
	if hash == 0 {
		return 0, false
	}
	for i := range f.fingerprints {
		if s := &f.fingerprints[i]; s.hash == hash {
			return s.timestamp, !s.repeated
		}
	}
	return 0, false
}

// arrived records that a packet reached one of the listeners at the time now. The packet is identified by its timestamp
// in the pilot's session.
func (f *fanout) arrived(now time.Duration, timestamp uint32) {
	s := &f.frames[timestamp/frameTicks%frameSlots]
	switch {
	case s.used && s.timestamp == timestamp:
		s.first = min(s.first, now) // a reader that is behind may process the earliest arrival later than others
		f.spread.add(now - s.first)
	case s.used && int32(timestamp-s.timestamp) < 0: // ignore a packet whose slot holds a newer one: it is ten seconds old or shorter than a slot
	default:
		*s = frame{timestamp, now, true}
		f.spread.add(0)
	}
}
