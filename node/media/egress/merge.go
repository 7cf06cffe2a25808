package egress

import (
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// MergeMax is the most frames that share a packet.
const MergeMax = packet.MergeMax

const (
	// mergeSlack is how long a group waits for its last frame after that frame's time.
	mergeSlack = 10 * time.Millisecond
	// mergedMax is the longest merged payload, in bytes. It fits into a datagram on any path.
	mergedMax = 1150
)

// Merger puts two or three consecutive frames of a program into one packet, unchanged. Its packets have their own sequence numbers
// (Maker.Series), in which a hole is also a real loss. Timestamps are the program's.
//
// Frames form groups by their numbers, and may arrive in any order within a group. A group ends when it is complete, when a frame of a later
// group arrives, or when its time is over. The zero value makes packets of one frame.
type Merger struct {
	frames int // of a group: 1 to MergeMax; 0 is 1
	next   int // of the groups to come

	open  bool
	begun bool   // it has made a packet
	base  uint16 // sequence number of the group's first frame
	seq   uint16 // number of the newest packet made
	last  uint16 // sequence number of the newest frame in it
	has   [MergeMax]bool
	due   time.Time
	bytes []byte // the group's payloads, in order of arrival
	group [MergeMax]Packet
}

// Merged holds the packets that one call of a Merger makes: those of one group, and one frame right behind it. Any number of mergers can use
// it in turn, so it stays in the processor's cache. The zero value is ready.
type Merged struct {
	n       int
	packets [MergeMax + 1]Packet
	used    int
	bytes   [(MergeMax + 1) * rotunda.PayloadMax]byte
}

// Packets returns the packets in order. They are valid until o is used again.
func (o *Merged) Packets() []Packet { return o.packets[:o.n] }

// SetFrames sets how many frames share a packet from the next group on.
func (m *Merger) SetFrames(n int) { m.next = max(1, min(n, MergeMax)) }

// Resume continues with the packet of that number, after packets that were not pushed and that nobody missed.
func (m *Merger) Resume(sequence uint16) {
	m.open, m.last = false, sequence-1
	m.empty()
}

func (m *Merger) empty() { m.has, m.bytes = [MergeMax]bool{}, m.bytes[:0] }

// Begins reports whether the packet of that number begins a group. A listener can change between single and merged frames there, and neither
// misses nor repeats one.
func (m *Merger) Begins(sequence uint16) bool {
	return !m.open || int16(sequence-m.base) >= int16(m.frames)
}

// Push takes a packet of one frame, and sets out to the packets that are complete now. It drops a packet whose group is over: late is true.
func (m *Merger) Push(now time.Time, p *Packet, out *Merged) (late bool) {
	out.n, out.used = 0, 0
	if m.open && m.Begins(p.Sequence) {
		m.finish(out)
		m.base += uint16(m.frames)
		if ahead := p.Sequence - m.base; m.next != m.frames || ahead >= uint16(m.frames) {
			m.base = p.Sequence
		}
		m.begin(now)
	}
	if !m.open {
		if m.begun && int16(p.Sequence-m.last) <= 0 {
			return true
		}
		m.base = p.Sequence
		if next := m.last + 1; m.begun && p.Sequence-next < uint16(max(1, m.next)) {
			m.base = next // the missing frames may have been overtaken
		}
		m.begin(now)
	}
	i := int16(p.Sequence - m.base)
	if i < 0 {
		return true
	}
	if m.has[i] {
		return false
	}
	from := len(m.bytes)
	m.bytes = append(m.bytes, p.Payload...)
	m.has[i], m.group[i] = true, *p
	m.group[i].Payload = m.bytes[from:]
	for _, has := range m.has[:m.frames] {
		if !has {
			return false
		}
	}
	m.finish(out)
	return false
}

func (m *Merger) begin(now time.Time) {
	m.frames = max(1, m.next)
	m.open, m.due = true, now.Add(time.Duration(m.frames-1)*rotunda.FrameDuration+mergeSlack)
}

// NextTimeout returns when to call Timeout; zero: never.
func (m *Merger) NextTimeout() time.Time {
	if !m.open {
		return time.Time{}
	}
	return m.due
}

// Timeout ends a group whose time is over, and sets out to its packets.
func (m *Merger) Timeout(now time.Time, out *Merged) {
	out.n, out.used = 0, 0
	if m.open && !now.Before(m.due) {
		m.finish(out)
	}
}

// finish ends the group. It makes a packet of each run of frames without a hole or a silence.
func (m *Merger) finish(out *Merged) {
	for i := 0; i < m.frames; {
		if !m.has[i] {
			i++
			continue
		}
		end := i + 1
		size := len(m.group[i].Payload)
		for end < m.frames && m.follows(i, end, size) {
			size += len(m.group[end].Payload)
			end++
		}
		m.make(i, end, out)
		i = end
	}
	m.open = false
	m.empty()
}

// follows reports whether frame i can join the run that begins at first and has size bytes. A frame without sound travels alone: it tells
// players that a pause begins.
func (m *Merger) follows(first, i, size int) bool {
	a, b := &m.group[first], &m.group[i]
	return m.has[i] && !b.Marker && len(a.Payload) > 1 && len(b.Payload) > 1 && b.Timestamp == a.Timestamp+uint32(i-first)*rotunda.FrameTicks &&
		size+len(b.Payload)+2*MergeMax <= mergedMax &&
		packet.Mergeable(a.Payload, rotunda.FrameTicks) && packet.Mergeable(b.Payload, rotunda.FrameTicks) && a.Payload[0] == b.Payload[0]
}

// make adds the packet of the frames from first to before end.
func (m *Merger) make(first, end int, out *Merged) {
	p := &out.packets[out.n]
	*p = m.group[first]
	parts := [MergeMax][]byte{p.Payload}
	for i := first + 1; i < end; i++ {
		frame := &m.group[i]
		parts[i-first] = frame.Payload
		p.Level = min(p.Level, frame.Level) // the loudest
		for k := range frame.Sources.Len() {
			addSource(&p.Sources, frame.Sources.At(k))
		}
	}
	if free := out.bytes[out.used:out.used]; end-first == 1 {
		p.Payload = append(free, p.Payload...)
	} else {
		p.Payload, _ = packet.Merge(free, parts[:end-first]) // follows has checked them
	}
	out.n, out.used = out.n+1, out.used+len(p.Payload)

	sequence := m.base + uint16(first)
	if m.begun {
		missing := sequence - m.last - 1
		m.seq += 1 + (missing+uint16(m.frames)-1)/uint16(m.frames)
	} else {
		m.seq = sequence
	}
	m.begun, m.last = true, m.base+uint16(end-1)
	p.Sequence = m.seq
}

// addSource adds a speaker who is not in the list yet.
func addSource(s *rotunda.Sources, id rotunda.SSRC) {
	for i := range s.Len() {
		if s.At(i) == id {
			return
		}
	}
	s.Add(id)
}
