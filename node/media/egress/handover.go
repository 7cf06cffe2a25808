package egress

import (
	"bytes"
	"slices"
	"time"

	"rotunda"
)

const (
	// handoverWait limits the wait for a pause or for an alignment. Waiting for the slower of
	// two aligned programs ends after handoverMax, which is less than the time for which an old home keeps publishing.
	handoverWait, handoverMax = 400 * time.Millisecond, 900 * time.Millisecond
	handoverFrames            = int(handoverWait / rotunda.FrameDuration)
	// The old home counts as stopped if it has sent nothing for handoverStall, or for missingStall if audio would be lost.
	handoverStall, missingStall = 2 * rotunda.FrameDuration, 5 * rotunda.FrameDuration
	// pauseLevel is the level, in -dBov, from which a frame is a pause between words.
	pauseLevel = 50
	// absorbedMax is the largest increase in delay that is left to the listeners' jitter buffers.
	absorbedMax = 2 * rotunda.FrameDuration
)

// Handover joins the programs of a room's old and new home, so that a speaking voice keeps its timeline. It aligns them
// (align.go), and continues with the new home's frame that follows the last one passed. After a failure, the gap in the
// timestamps is as long as the lost audio.
//
// The switch is immediate if both homes have delivered the same packet. Otherwise Handover stays with the old home until a
// pause, because two mixes may place a second voice differently, and a longer path leaves time to fill. The pause grows by that
// time. If no pause comes and the listeners' buffers would run empty, the difference is played twice.
//
// T identifies a frame's subscription. The zero value is ready for use. Frame allocates only when the epoch changes.
type Handover[T comparable] struct {
	epoch  rotunda.Epoch // this and the next four fields describe the newest frame that was passed
	from   T
	seq    rotunda.Seq
	due    time.Time
	speech time.Time // when it was passed; zero if it had no speaker

	held  []heldFrame[T] // frames of newer epochs; those of one epoch are in order
	since time.Time      // when the wait for the current epoch to end began
	cut   bool           // the current epoch has ended, and the next one has yet to catch up

	count  int                         // of the subscription's frames
	recent [handoverFrames]fingerprint // a ring of the last ones
}

type heldFrame[T any] struct {
	fingerprint
	from  T
	epoch rotunda.Epoch
	frame rotunda.Frame
}

// PassFunc receives the frames of a Handover. due is the time to give to Program.Frame. f is valid during the call.
type PassFunc[T any] func(due time.Time, from T, f *rotunda.Frame)

// Frame takes a frame, and calls pass with each frame that is now ready.
func (h *Handover[T]) Frame(now time.Time, from T, epoch rotunda.Epoch, f *rotunda.Frame, pass PassFunc[T]) {
	switch {
	case epoch > h.epoch:
		h.hold(now, heldFrame[T]{fingerprintOf(now, f), from, epoch, *f})
	case epoch == h.epoch && (!h.cut || f.Seq < h.seq):
		h.record(now, now, from, f)
		pass(now, from, f)
	}
	for len(h.held) > 0 && h.release(now, pass) {
	}
}

// hold keeps a copy of a frame. It discards the silence that a new home sends until the speakers' streams reach it.
func (h *Handover[T]) hold(now time.Time, w heldFrame[T]) {
	if len(h.held) == 0 {
		h.since = now
	}
	w.frame.Payload = bytes.Clone(w.frame.Payload)
	sameEpoch := func(o heldFrame[T]) bool { return o.epoch == w.epoch }
	first := slices.IndexFunc(h.held, sameEpoch)
	at := slices.IndexFunc(h.held, func(o heldFrame[T]) bool { return sameEpoch(o) && o.frame.Seq > w.frame.Seq })
	if at < 0 {
		at = len(h.held)
	}
	h.held = slices.Insert(h.held, at, w)
	if first >= 0 && h.held[first].sources == 0 {
		h.held = slices.Delete(h.held, first, first+1)
	}
}

// release switches to the epoch of the first held frame if that is due, and reports whether it did.
func (h *Handover[T]) release(now time.Time, pass PassFunc[T]) bool {
	held, epoch := h.held, h.held[0].epoch
	next := make([]fingerprint, 0, len(held))
	for i := range held {
		if held[i].epoch == epoch {
			next = append(next, held[i].fingerprint)
		}
	}
	skip, due, ready := h.joint(now, next)
	if !ready {
		return false
	}
	h.epoch, h.held, h.since, h.cut, h.count = epoch, nil, now, false, 0
	for i := range held {
		switch w := &held[i]; {
		case w.epoch > epoch:
			h.held = append(h.held, *w)
		case w.epoch < epoch:
		case skip > 0:
			h.record(now, due, w.from, &w.frame) // a third home may have to be aligned with it
			skip--
		default:
			h.record(now, due, w.from, &w.frame)
			pass(due, w.from, &w.frame)
			due = now
		}
	}
	return true
}

// joint reports whether to switch to the next epoch now, how many of its frames to skip, and when the one after those is due.
func (h *Handover[T]) joint(now time.Time, next []fingerprint) (skip int, due time.Time, ready bool) {
	old := make([]fingerprint, 0, handoverFrames)
	for i := max(0, h.count-handoverFrames); i < h.count; i++ {
		old = append(old, h.recent[i%handoverFrames])
	}
	waited, stalled := now.Sub(h.since), now.Sub(h.speech)
	if due = now; stalled <= 2*handoverStall { // the wait must not leave a hole in the timestamps
		due = h.due
	}
	if len(h.held) > 8*handoverFrames {
		return len(next) - 1, due, true
	}
	switch end, aligned := align(old, next); {
	case aligned:
		if skip, ready = h.alignedJoint(now, next, end); ready {
			due = h.due.Add(max(0, next[skip].after(end)))
			if h.last().level >= pauseLevel && now.Sub(due) > absorbedMax {
				due = now
			}
			return skip, due, true
		}
		return len(next) - 1, due, waited >= handoverMax
	case stalled >= handoverStall:
		return 0, due, true
	}
	return len(next) - 1, due, waited >= handoverWait // both homes continue with different audio, as after a partition
}

// alignedJoint is like joint. end is the timestamp that the last frame passed has in the next epoch.
func (h *Handover[T]) alignedJoint(now time.Time, next []fingerprint, end uint32) (skip int, ready bool) {
	for skip < len(next) && next[skip].after(end) <= 0 {
		skip++
	}
	last, stalled := h.last(), now.Sub(h.speech)
	if skip < len(next) && next[skip].after(end) > rotunda.FrameDuration { // either home may still deliver the frames between
		return skip, stalled >= missingStall && (skip == 0 || now.Sub(next[skip].arrived) >= handoverStall)
	}
	same := skip > 0 && next[skip-1].samePacket(last)
	pause := last.level >= pauseLevel && next[min(skip, len(next)-1)].sources >= last.sources // the new home has all voices
	h.cut = h.cut || same || pause || stalled >= handoverStall || now.Sub(h.since) >= handoverWait
	if n := &next[len(next)-1]; h.cut && skip == len(next) && last.level < pauseLevel && n.arrivedAfter(last)-n.after(end) > absorbedMax {
		return skip - 1, true
	}
	return skip, h.cut && skip < len(next)
}

func (h *Handover[T]) last() *fingerprint { return &h.recent[(h.count-1)%handoverFrames] }

// record remembers a frame of the current epoch, unless it is late or takes no time.
func (h *Handover[T]) record(now, due time.Time, from T, f *rotunda.Frame) {
	if from != h.from { // each track has its own sequence numbers and timestamps
		h.from, h.count = from, 0
	}
	if h.count > 0 && (f.Seq <= h.seq || f.IsKeepalive(h.last().timestamp)) {
		return
	}
	if h.seq, h.due, h.speech = f.Seq, due, (time.Time{}); f.Sources.Len() > 0 {
		h.speech = now
	}
	h.count++
	*h.last() = fingerprintOf(now, f)
}
