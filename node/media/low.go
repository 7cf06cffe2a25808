package media

import (
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// A Transcoder re-encodes one stream of 20 ms Opus packets at a low bitrate. Results are valid until the next call.
type Transcoder interface {
	// Transcode re-encodes the next packet.
	Transcode(packet []byte) ([]byte, error)
	// Recover returns a replacement for the lost packet that precedes next.
	Recover(next []byte) ([]byte, error)
}

const (
	// lowFrames is the number of frames in a packet of the low-bitrate rendition. With one frame per packet, the headers
	// alone would take 27 kbit/s.
	lowFrames = 3
	// transcodersMax limits the rooms that a node transcodes. Transcoding runs on the goroutine that delivers the
	// program, which other rooms may share, so the limit does not grow with the number of cores.
	transcodersMax = 16
	// lowIdle is how long a room keeps its transcoder after the last frame that needed it.
	lowIdle = 2 * time.Second
	// silenceLevel is the level, in -dBov, from which a frame does not need a transcoder.
	silenceLevel = 70
)

// lowRendition makes a room's low-bitrate rendition, once for all listeners on this node who are congested or save data.
// It re-encodes each frame and merges the results. If the node has no transcoder to spare, it merges the original
// frames, which still saves two thirds of the headers. Room.mu guards it.
type lowRendition struct {
	transcoder Transcoder // nil: frames are not re-encoded
	merger     egress.Merger
	timer      *time.Timer // ends an incomplete group, or stops an idle rendition

	running   bool
	sequence  uint16    // of the newest frame
	timestamp uint32    // of the newest frame
	pushedAt  time.Time // when it arrived
	soundAt   time.Time // when the last frame that was not silent arrived
}

// needsLow reports whether any listener receives the low-bitrate rendition or is waiting for it.
func (r *Room) needsLow() bool {
	for i := range r.seats {
		if st := &r.seats[i]; st.awaitsLow.Load() && st.any() || st.counts[lowBitrate].Load() > 0 {
			return true
		}
	}
	if r.low != nil {
		r.low.running = false
	}
	return false
}

// prepareLow sends the low-bitrate packets that must precede p, and reports whether p starts a group. Listeners can
// join or leave the rendition there without missing or repeating a frame. begins reports whether p starts a group of
// the room's other renditions.
func (r *Room) prepareLow(now time.Time, p *egress.Packet, begins bool) bool {
	if r.low == nil {
		r.low = &lowRendition{timer: time.AfterFunc(lowIdle, r.lowTimeout)}
		r.low.merger.SetFrames(lowFrames)
	}
	l := r.low
	if !l.running {
		l.running, l.sequence = true, p.Sequence-1
		l.merger.Resume(p.Sequence)
	}
	if int16(p.Sequence-l.sequence) <= 0 {
		return false
	}
	// Re-encoding discards the speaker's in-band error correction, so apply it here.
	if l.transcoder != nil && len(p.Payload) > 1 && p.Sequence == l.sequence+2 && p.Timestamp == l.timestamp+2*rotunda.FrameTicks {
		if payload, err := l.transcoder.Recover(p.Payload); err == nil {
			lost := *p
			lost.Sequence, lost.Timestamp, lost.Payload = p.Sequence-1, p.Timestamp-rotunda.FrameTicks, payload
			r.mergeLow(now, func(out *egress.Merged) { l.merger.Push(now, &lost, out) })
		}
	}
	// If both groups have the same length, they would never start together unless they are aligned.
	if !l.merger.Begins(p.Sequence) && !(begins && r.frames == lowFrames) {
		return false
	}
	r.mergeLow(now, l.merger.Flush)
	return true
}

// pushLow adds p to the low-bitrate rendition. It drops a late frame, because the decoder has moved past it.
func (r *Room) pushLow(now time.Time, p *egress.Packet) {
	l := r.low
	if int16(p.Sequence-l.sequence) <= 0 {
		return
	}
	l.sequence, l.timestamp, l.pushedAt = p.Sequence, p.Timestamp, now
	if p.Level < silenceLevel {
		l.soundAt = now
	}
	frame := *p
	if r.server.frames.Load() > 1 || now.Sub(l.soundAt) >= lowIdle { // the node is overloaded, or the room is silent
		r.releaseTranscoder()
	} else if len(p.Payload) > 1 && r.acquireTranscoder() { // an empty frame signals a pause and stays as it is
		if payload, err := l.transcoder.Transcode(p.Payload); err == nil {
			frame.Payload = payload
		}
	}
	r.mergeLow(now, func(out *egress.Merged) { l.merger.Push(now, &frame, out) })
	r.scheduleLow(now)
}

// mergeLow calls a method of the merger and sends the packets that it completes.
func (r *Room) mergeLow(now time.Time, step func(out *egress.Merged)) {
	out := r.server.merged.Get().(*egress.Merged)
	defer r.server.merged.Put(out)
	step(out)
	for i := range out.Packets() {
		r.spread(now, recipients{room: r, rendition: lowBitrate}, &out.Packets()[i])
	}
}

// lowGrace is the extra time that a group waits for its remaining frames. An incomplete group costs an additional
// packet, which matters more on a narrow downlink than the delay.
const lowGrace = rotunda.FrameDuration

func (r *Room) scheduleLow(now time.Time) {
	due := r.low.merger.NextTimeout()
	if due.IsZero() {
		due = r.low.pushedAt.Add(lowIdle)
	}
	r.low.timer.Reset(due.Sub(now) + lowGrace)
}

// lowTimeout ends a group whose next frame does not arrive, and releases the transcoder of an idle rendition.
func (r *Room) lowTimeout() {
	r.mu.Lock()
	defer r.mu.Unlock()
	l, now := r.low, time.Now()
	if l.running {
		r.mergeLow(now, func(out *egress.Merged) { l.merger.Timeout(now, out) })
	} else {
		l.merger.Resume(l.sequence + 1) // discard the open group
	}
	if now.Sub(l.pushedAt) >= lowIdle {
		r.releaseTranscoder()
		return
	}
	r.scheduleLow(now)
}

// acquireTranscoder gives the room a transcoder if it has none and the limit allows it. It reports whether the room has one.
func (r *Room) acquireTranscoder() bool {
	s := r.server
	if r.low.transcoder != nil || s.newTranscoder == nil {
		return r.low.transcoder != nil
	}
	if n := s.transcoders.Load(); n >= transcodersMax || !s.transcoders.CompareAndSwap(n, n+1) {
		return false
	}
	t, err := s.newTranscoder()
	if err != nil {
		s.transcoders.Add(-1)
		return false
	}
	r.low.transcoder = t
	return true
}

func (r *Room) releaseTranscoder() {
	if r.low.transcoder != nil {
		r.low.transcoder = nil
		r.server.transcoders.Add(-1)
	}
}
