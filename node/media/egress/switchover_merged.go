package egress

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// Two nodes group the same frames into different merged packets. A Switchover therefore compares such packets frame by frame,
// and cuts the frames that were already passed from the new session's first packet.

// resumption is the state of a Switchover between a change of session and the first frame that it passes afterwards.
type resumption struct {
	pending    bool
	at         uint32 // the timestamp at which the old session's audio ends
	unnumbered bool   // the offset for the new session's sequence numbers is not known yet
	byTime     bool   // the sessions have no audio in common
}

// splitFrames returns a packet for each of the 20 ms frames in a merged payload, and nil for any other payload.
func splitFrames(payload []byte) [][]byte {
	if in, err := packet.Parse(payload); err != nil || in.Frames == 1 || in.Frames > MergeMax || in.FrameTicks != rotunda.FrameTicks {
		return nil
	}
	return packet.Split(payload)
}

func isMerged(h sample) bool { return splitFrames(h.payload) != nil }

// perFrame returns a sample for each frame. Their sequence numbers are consecutive where those of the packets are.
func perFrame(packets []sample) (frames []sample) {
	var added rotunda.Seq
	for _, p := range packets {
		parts := splitFrames(p.payload)
		if p.seq += added; parts == nil {
			frames = append(frames, p)
			continue
		}
		for _, p.payload = range parts {
			frames = append(frames, p)
			p.seq, p.ts = p.seq+1, p.ts+rotunda.FrameTicks
		}
		added += rotunda.Seq(len(parts) - 1)
	}
	return frames
}

// hasMerged reports whether either session has sent a merged packet.
func (s *Switchover) hasMerged() bool {
	return slices.ContainsFunc(s.wait, isMerged) || slices.ContainsFunc(s.past, isMerged)
}

// end returns the timestamp at which the newest packet's audio ends.
func (s *Switchover) end() uint32 {
	if len(s.past) > 0 && s.hasMerged() {
		return s.newest.ts + uint32(max(1, len(splitFrames(s.past[len(s.past)-1].payload))))*rotunda.FrameTicks
	}
	return s.newest.ts + max(s.step, rotunda.FrameTicks)
}

// cutOver changes to the next session, whose timestamps become the stream's by adding shift. The stream continues with that
// session's first audio that the old one did not have, even if it has not arrived yet.
func (s *Switchover) cutOver(now time.Time, shift uint32, byTime bool) {
	s.turn(now, source{s.next, s.newest.seq + 1 - s.wait[0].seq, shift}, 0, resumption{unnumbered: true, byTime: byTime})
}

// unplayed returns the part of the current session's frame that the old session did not have, or nil.
func (s *Switchover) unplayed(f *rotunda.Frame) *rotunda.Frame {
	r := &s.resume
	var parts [][]byte
	if r.pending {
		parts = splitFrames(f.Payload)
	}
	if parts == nil && !r.unnumbered {
		if s.before(f, s.cur) {
			return nil
		}
		r.pending = false
		return f
	}
	const half = rotunda.FrameTicks / 2
	overlap := int32(r.at - f.Timestamp - s.cur.ts)
	played := int(max(0, overlap+half) / rotunda.FrameTicks)
	if played >= max(1, len(parts)) {
		return nil
	}
	if overlap >= -half {
		s.cur.ts += uint32(overlap) - uint32(played)*rotunda.FrameTicks // continue exactly where the old session ends
	}
	if r.unnumbered || s.before(f, s.cur) {
		s.cur.seq = s.from - f.Seq
		r.byTime = r.byTime || overlap < -half // only the timestamp shows that a packet was lost
	}
	if r.byTime && s.ByTime != nil {
		s.ByTime()
	}
	if *r = (resumption{}); played == 0 {
		return f
	}
	rest := *f
	rest.Timestamp += uint32(played) * rotunda.FrameTicks
	rest.Payload, _ = packet.Merge(nil, parts[played:]) // they were merged before
	return &rest
}
