package segment

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

const (
	// alignWindow is how far Align looks ahead for the packet with the least network delay.
	alignWindow = 5 * time.Second
	// An estimate moves a track later only if alignPacketsMin packets support it. DTX sends 12 packets in alignWindow.
	// A correction within speech needs splicePacketsMin.
	alignPacketsMin, splicePacketsMin = 10, 50
	// timestampJumpMin is how much more than the clock a timestamp must advance between two packets to count as a jump. A
	// DTX interval, whose packets can arrive together after a stall, is shorter.
	timestampJumpMin = 500 * time.Millisecond

	// A track that deviates from the clock by more than driftMax is corrected in the next pause. Speech is corrected only if
	// the deviation exceeds stepMin, or if it exceeds a frame and the speaker has not paused for pauseWait.
	driftMax, stepMin, pauseWait = 8 * time.Millisecond, 250 * time.Millisecond, 5 * time.Second
)

func ticks(d time.Duration) Ticks { return Ticks(0).Add(d) }

// Placed is a speaker's packet with its position.
type Placed struct {
	At, Until Ticks
	Payload   []byte
}

// Align sends one speaker's packets to out, in order and without duplicates or overlaps. Packets keep the spacing of their
// RTP timestamps, so jitter does not move them. Their arrival times tie each session to the wall clock, and correct the
// drift of the sender's clock. The result depends only on the set of packets.
//
// Align reads each source once, and holds only the segments around the current position. It returns the number of
// unreadable sources and the first error of out.
func Align(sources []Source, out func(Placed) error) (unread int, err error) {
	a := aligner{sources: slices.Clone(sources), sessions: map[sessionID][]*session{}}
	slices.SortStableFunc(a.sources, func(a, b Source) int { return cmp.Compare(a.Begun, b.Begun) })
	var end Ticks // of the last packet that was sent
	for p, ok := a.next(); ok; p, ok = a.next() {
		// Two sessions overlap while a speaker moves to another node. The earlier one continues until it has a gap.
		if p.At >= end {
			if end, err = p.Until, out(p); err != nil {
				break
			}
		}
	}
	return a.unread, err
}

// aligner merges the segments of a speaker's microphone sessions.
type aligner struct {
	sources  []Source // not read yet, the earliest first
	unread   int
	sessions map[sessionID][]*session // see restarts
	active   []*session               // the sessions that have queued packets
}

// next removes and returns the packet with the earliest position. It reports false at the end.
func (a *aligner) next() (Placed, bool) {
	a.active = slices.DeleteFunc(a.active, func(s *session) bool { return len(s.queue) == 0 })
	until := a.readAhead()
	var first *session
	var at Ticks
	for _, s := range a.active {
		if s.queue[0].Origin > until {
			continue
		}
		if position := s.position(); first == nil || position < at || position == at && s.epoch < first.epoch {
			first, at = s, position
		}
	}
	if first == nil {
		return Placed{}, false
	}
	return first.pop(at), true
}

// readAhead returns the latest Origin that the next packet can have, and reads all sources within alignWindow of it.
func (a *aligner) readAhead() (until int64) {
	for ; ; a.sources = a.sources[1:] {
		until = microsMax
		for _, s := range a.active {
			until = min(until, s.queue[0].Origin+reorderMax.Microseconds())
		}
		if len(a.sources) == 0 || a.sources[0].Begun-OriginSkewMax > until+alignWindow.Microseconds() {
			return until
		}
		a.read(a.sources[0])
	}
}

func (a *aligner) read(source Source) {
	packets, err := source.Read()
	if err != nil {
		a.unread++
		return
	}
	var changed []*session
	for _, p := range packets {
		s := a.sessionOf(sessionID{source.Track, p.Seq.Session()}, p)
		if !slices.Contains(changed, s) {
			changed = append(changed, s)
		}
		if q, ok := newQueued(p); ok && (!s.started || p.Seq > s.last.Seq) {
			s.queue = append(s.queue, q)
		}
	}
	for _, s := range changed {
		slices.SortFunc(s.queue, func(a, b queued) int { return cmp.Compare(a.Seq, b.Seq) })
		s.queue = slices.CompactFunc(s.queue, func(a, b queued) bool { return a.Seq == b.Seq })
		if len(s.queue) > 0 && !slices.Contains(a.active, s) {
			a.active = append(a.active, s)
		}
	}
}

// restarts reports whether a packet belongs to a later session than newest, although both have the same epoch. first is an early packet of
// newest's session. It is needed for recordings of release 0.9.0 and earlier, whose sessions have no ID and number their packets from 1.
func restarts(p, first, newest Packet) bool {
	return p.Seq.Session() == 0 && p.Seq <= newest.Seq && p.Origin-newest.Origin > stepMin.Microseconds() && (p.conflicts(first) || !p.precedes(newest))
}

// conflicts reports whether two packets have the same number but different timestamps, or numbers and nearby timestamps in different orders.
func (p Packet) conflicts(other Packet) bool {
	switch {
	case p.Seq < other.Seq:
		return other.precedes(p)
	case p.Seq > other.Seq:
		return p.precedes(other)
	}
	return p.Timestamp != other.Timestamp
}

// precedes reports whether p has the timestamp of a packet that the other one has overtaken.
func (p Packet) precedes(other Packet) bool {
	return Ticks(other.Timestamp-p.Timestamp) < ticks(time.Minute)
}

// numbers returns p without its payload, so that the result does not retain a segment.
func (p Packet) numbers() Packet { return Packet{Seq: p.Seq, Timestamp: p.Timestamp, Origin: p.Origin} }

// sessionOf returns the session to which a packet belongs.
func (a *aligner) sessionOf(id sessionID, p Packet) *session {
	all := a.sessions[id]
	i := len(all) - 1
	for i > 0 && p.Origin < all[i].begun {
		i--
	}
	if i < 0 || i == len(all)-1 && restarts(p, all[i].first, all[i].newest) {
		s := &session{epoch: id.Epoch, begun: p.Origin, first: p.numbers(), newest: p.numbers()}
		if i >= 0 {
			s.begun = (p.Origin + all[i].newest.Origin) / 2
		}
		a.sessions[id] = append(all, s)
		return s
	}
	if p.Seq > all[i].newest.Seq {
		all[i].newest = p.numbers()
	} else if p.Seq < all[i].first.Seq {
		all[i].first = p.numbers()
	}
	return all[i]
}

// queued is a packet that waits for its position.
type queued struct {
	Packet
	length  Ticks
	arrival Ticks // the position that Origin implies; a longer packet was captured earlier
	quiet   bool
}

// newQueued reports false if the packet is not Opus.
func newQueued(p Packet) (queued, bool) {
	info, err := packet.Parse(p.Payload)
	length := Ticks(info.Ticks())
	return queued{p, length, TicksOf(p.Origin) + frameTicks - length, info.Empty || p.Level >= quietLevel}, err == nil
}

// jumps reports whether the timestamps have jumped ahead since an earlier packet.
func (q *queued) jumps(before *queued) bool {
	missing := Ticks(q.Seq-before.Seq-1) * before.length
	return q.after(before)-missing-(q.arrival-before.arrival) > ticks(timestampJumpMin)
}

// after returns by how much the packet's timestamp follows that of another.
func (q *queued) after(other *queued) Ticks { return Ticks(int32(q.Timestamp - other.Timestamp)) }

// session is a microphone session, which has its own sequence numbers and timestamps.
type session struct {
	epoch   rotunda.Epoch
	begun   int64    // the Origin that separates it from an earlier session with the same epoch
	first   Packet   // the one with the lowest number that was read
	newest  Packet   // the one with the highest number that was read
	queue   []queued // in sequence order
	started bool
	last    queued // the previous packet
	at      Ticks  // its position
	paused  Ticks  // position of the latest pause
}

// pauses reports whether the next packet is quiet, or the first after a period in which the sender sent nothing.
func (s *session) pauses() bool {
	p := &s.queue[0]
	return !s.started || p.quiet || p.Seq == s.last.Seq+1 && p.after(&s.last) > s.last.length
}

// pop removes the next packet, which has the given position.
func (s *session) pop(at Ticks) Placed {
	p := s.queue[0]
	if s.pauses() {
		s.paused = at
	}
	s.started, s.last, s.at = true, p, at
	if s.queue = s.queue[1:]; len(s.queue) == 0 {
		s.queue, s.last.Payload = nil, nil // release the segment
	}
	return Placed{At: at, Until: at + p.length, Payload: p.Payload}
}

// estimate returns the position that the next packet would have with the least delay in the window, and the number of
// packets that support it.
func (s *session) estimate() (at Ticks, samples int) {
	first := &s.queue[0]
	at, until := first.arrival, first.Origin+alignWindow.Microseconds()
	for i := 1; i < len(s.queue) && s.queue[i].Origin <= until; i++ {
		p := &s.queue[i]
		if p.jumps(&s.queue[i-1]) {
			break
		}
		implied := p.arrival - p.after(first)
		if at = min(at, implied); implied-at < ticks(stepMin) {
			samples++
		}
	}
	return at, samples
}

// position returns the position of the next packet: the one that its timestamp implies, moved towards the estimate where that
// is inaudible or cannot wait. Align drops a packet whose position overlaps the previous one.
func (s *session) position() Ticks {
	p := &s.queue[0]
	estimate, samples := s.estimate()
	if !s.started {
		return estimate
	}
	at, end := s.at+p.after(&s.last), s.at+s.last.length
	if max(at-end, end-at) < frameTicks/2 { // earlier releases stored the sender's uneven timestamps
		at = end
	}
	deviation := estimate - at
	switch size := max(deviation, -deviation); {
	case size > ticks(stepMin):
		return estimate
	case size <= ticks(driftMax) || deviation > 0 && samples < alignPacketsMin:
		return at
	case p.quiet:
		return max(estimate, end-p.length) // drop at most this packet, because speech may follow
	case s.pauses():
		return max(estimate, end)
	case size > frameTicks && samples >= splicePacketsMin && at-s.paused > ticks(pauseWait):
		return at + deviation/frameTicks*frameTicks
	}
	return at
}
