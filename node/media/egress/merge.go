package egress

import (
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// MergeMax is the maximum number of frames in one packet.
const MergeMax = packet.MergeMax

const (
	// mergeSlack is how long a group waits for its last frame after that frame was due.
	mergeSlack = 10 * time.Millisecond
	// mergedMax is the longest merged payload, in bytes. It fits into a datagram on any path.
	mergedMax = 1150
)

// Merger combines up to MergeMax consecutive frames of a program into one packet without re-encoding them. Merged packets
// have their own sequence numbers (Maker.Series), which have a gap only where frames were lost. They keep the program's
// timestamps.
//
// Frames are grouped by sequence number and may arrive in any order within a group. A group ends when it is complete,
// when a frame of a later group arrives, or when it times out. The zero value emits one frame per packet.
type Merger struct {
	frames     int // size of the current group: 1 to MergeMax
	nextFrames int // size of later groups; 0 means 1

	open  bool
	begun bool   // at least one packet has been emitted
	base  uint16 // sequence number of the group's first frame
	seq   uint16 // sequence number of the newest emitted packet
	last  uint16 // sequence number of the last frame in that packet
	has   [MergeMax]bool
	due   time.Time
	bytes []byte // the group's payloads, in order of arrival
	group [MergeMax]Packet
}

// Merged holds the output of one call to a Merger: the packets of one group and at most one following frame. Several
// Mergers can use the same Merged in turn, which keeps it in the CPU cache. The zero value is ready to use.
type Merged struct {
	n       int
	packets [MergeMax + 1]Packet
	used    int
	bytes   [(MergeMax + 1) * rotunda.PayloadMax]byte
}

// Packets returns the packets in order. They are valid until o is used again.
func (o *Merged) Packets() []Packet { return o.packets[:o.n] }

// SetFrames sets how many frames share a packet from the next group on.
func (m *Merger) SetFrames(n int) { m.nextFrames = max(1, min(n, MergeMax)) }

// Resume makes the Merger continue at the given sequence number. The frames that were skipped since the last Push do
// not count as lost.
func (m *Merger) Resume(sequence uint16) {
	m.open, m.last = false, sequence-1
	m.clearGroup()
}

func (m *Merger) clearGroup() { m.has, m.bytes = [MergeMax]bool{}, m.bytes[:0] }

// Begins reports whether the frame with the given sequence number starts a group. A listener can switch between single
// and merged frames at that point without missing or repeating a frame.
func (m *Merger) Begins(sequence uint16) bool {
	return !m.open || int16(sequence-m.base) >= int16(m.frames)
}

// Push adds a single-frame packet and sets out to the packets that are now complete. If the frame's group has already
// ended, Push drops the frame and reports that it was late.
func (m *Merger) Push(now time.Time, p *Packet, out *Merged) (late bool) {
	out.n, out.used = 0, 0
	if m.open && m.Begins(p.Sequence) {
		m.finish(out)
		m.base += uint16(m.frames)
		if ahead := p.Sequence - m.base; m.nextFrames != m.frames || ahead >= uint16(m.frames) {
			m.base = p.Sequence
		}
		m.begin(now)
	}
	if !m.open {
		if m.begun && int16(p.Sequence-m.last) <= 0 {
			return true
		}
		m.base = p.Sequence
		if next := m.last + 1; m.begun && p.Sequence-next < uint16(max(1, m.nextFrames)) {
			m.base = next // keep slots for the skipped frames, which may still arrive out of order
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
	m.frames = max(1, m.nextFrames)
	m.open, m.due = true, now.Add(time.Duration(m.frames-1)*rotunda.FrameDuration+mergeSlack)
}

// NextTimeout returns when Timeout must be called, or the zero time if no group is open.
func (m *Merger) NextTimeout() time.Time {
	if !m.open {
		return time.Time{}
	}
	return m.due
}

// Timeout ends the open group if it has timed out, and sets out to its packets.
func (m *Merger) Timeout(now time.Time, out *Merged) {
	out.n, out.used = 0, 0
	if m.open && !now.Before(m.due) {
		m.finish(out)
	}
}

// Flush ends the open group, if there is one, and sets out to its packets.
func (m *Merger) Flush(out *Merged) {
	out.n, out.used = 0, 0
	if m.open {
		m.finish(out)
	}
}

// finish ends the group. It emits one packet for each run of consecutive frames that can be merged.
func (m *Merger) finish(out *Merged) {
	for i := 0; i < m.frames; {
		if !m.has[i] {
			i++
			continue
		}
		end := i + 1
		size := len(m.group[i].Payload)
		for end < m.frames && m.canJoin(i, end, size) {
			size += len(m.group[end].Payload)
			end++
		}
		m.emit(i, end, out)
		i = end
	}
	m.open = false
	m.clearGroup()
}

// canJoin reports whether frame i can be added to the run that starts at first and has size bytes. An empty frame is
// always sent alone, because it signals the start of a pause to players.
func (m *Merger) canJoin(first, i, size int) bool {
	a, b := &m.group[first], &m.group[i]
	return m.has[i] && !b.Marker && len(a.Payload) > 1 && len(b.Payload) > 1 && b.Timestamp == a.Timestamp+uint32(i-first)*rotunda.FrameTicks &&
		size+len(b.Payload)+2*MergeMax <= mergedMax &&
		packet.Mergeable(a.Payload, rotunda.FrameTicks) && packet.Mergeable(b.Payload, rotunda.FrameTicks) && a.Payload[0] == b.Payload[0]
}

// emit adds a packet with the group's frames in the range [first, end) to out.
func (m *Merger) emit(first, end int, out *Merged) {
	p := &out.packets[out.n]
	*p = m.group[first]
	parts := [MergeMax][]byte{p.Payload}
	for i := first + 1; i < end; i++ {
		frame := &m.group[i]
		parts[i-first] = frame.Payload
		p.Level = min(p.Level, frame.Level) // the lowest -dBov value is the loudest
		for k := range frame.Sources.Len() {
			addSource(&p.Sources, frame.Sources.At(k))
		}
	}
	if free := out.bytes[out.used:out.used]; end-first == 1 {
		p.Payload = append(free, p.Payload...)
	} else {
		p.Payload, _ = packet.Merge(free, parts[:end-first]) // canJoin has checked the parts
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

// addSource adds id to s unless s already contains it.
func addSource(s *rotunda.Sources, id rotunda.SSRC) {
	for i := range s.Len() {
		if s.At(i) == id {
			return
		}
	}
	s.Add(id)
}
