package ingest

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// holesMax is the number of holes that fit in the reordering window.
const holesMax = misorderMax / 2

// A hole is the place of consecutive missing packets, which may still arrive.
type hole struct {
	packets int // how many are missing
	frames  int // in each packet
	room    int // frames that fit in the gap, which may include a pause

	// These fields describe the packet after the hole and its first frame.
	sequence        uint16
	sent, timestamp uint32 // the sender's timestamp, and that of the frame
	seq             rotunda.Seq
	spoken          time.Duration
}

// addHole reserves the place of the lost packets before p, assuming that they are as long as p.
func (g *Gate) addHole(p *Packet, info packet.Info, position int64, lost int) {
	frames, room := info.Ticks()/frame, int((position-g.end)/frame)
	if info.FrameTicks != frame || position%frame != 0 || lost*frames > room || g.lost != int64(lost*info.Ticks()) {
		return
	}
	g.holes = slices.Delete(g.holes, 0, max(0, len(g.holes)+1-holesMax))
	g.holes = append(g.holes, hole{
		packets: lost, frames: frames, room: room, sequence: p.Sequence, sent: p.Timestamp, timestamp: g.base + uint32(position+g.timeline.shift),
		seq: g.seq + 1 + rotunda.Seq(lost*frames), spoken: g.timeline.spoken(position),
	})
}

// fillHole emits the frames of a reordered packet that is back positions behind the newest one.
func (g *Gate) fillHole(p *Packet, info packet.Info, back int) {
	i := slices.IndexFunc(g.holes, func(h hole) bool {
		return int(h.sequence-p.Sequence-1) < h.packets && h.seq+misorderMax*packet.TicksMax/frame > g.seq
	})
	switch {
	case g.shut != None:
		g.out.Dropped(g.shut)
		return
	case g.seen>>back&1 != 0:
		g.out.Dropped(Duplicate)
		return
	case i < 0 || g.encodes || info.FrameTicks != frame || info.Frames != g.holes[i].frames: // an original packet does not fit between re-encoded ones
		g.out.Dropped(Late)
		return
	}
	g.seen |= 1 << back
	h, level := g.holes[i], g.frame.Level
	if p.HasLevel {
		level = p.Level & 0x7f
	}
	numbers := int(h.sequence-p.Sequence) * h.frames
	before := max(numbers, min((int(int32(h.sent-p.Timestamp))+frame/2)/frame, numbers+h.room-h.packets*h.frames))
	g.splitHole(i, p, before)
	for n, payload := range packet.Split(p.Payload) {
		if len(payload) > rotunda.PayloadMax {
			g.out.Dropped(Late)
			return
		}
		g.frame = rotunda.Frame{Seq: h.seq - rotunda.Seq(numbers-n), Timestamp: h.timestamp - uint32((before-n)*frame), Level: level, Payload: payload}
		g.out.Frame(&g.frame, g.zero.Add(h.spoken-time.Duration(before-n)*rotunda.FrameDuration))
	}
}

// splitHole replaces a hole with those on each side of p, so that its other packets cannot overlap p. p begins before frames from the hole's end.
func (g *Gate) splitHole(i int, p *Packet, before int) {
	h := g.holes[i]
	later, packets := h, int(h.sequence-p.Sequence)
	later.packets, later.room = packets-1, before-h.frames
	earlier := hole{
		packets: h.packets - packets, frames: h.frames, room: h.room - before, sequence: p.Sequence, sent: p.Timestamp,
		timestamp: h.timestamp - uint32(before*frame), seq: h.seq - rotunda.Seq(packets*h.frames), spoken: h.spoken - time.Duration(before)*rotunda.FrameDuration,
	}
	g.holes = slices.DeleteFunc(slices.Replace(g.holes, i, i+1, earlier, later), func(h hole) bool { return h.packets == 0 })
}
