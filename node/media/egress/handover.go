package egress

import (
	"bytes"
	"hash/crc32"
	"slices"
	"time"

	"rotunda"
)

const (
	// handoverWait is the longest time that a new home's frames are held.
	handoverWait   = 400 * time.Millisecond
	handoverFrames = int(handoverWait / rotunda.FrameDuration)
	// handoverStall is how long the old home must have sent nothing to count as stopped.
	handoverStall = 2 * rotunda.FrameDuration
)

// Handover orders the frames of a program while its room moves between two live homes. If the path through the new home
// is shorter, its first frames overtake the old home's last ones, which a Program would then drop. Handover holds the
// new frames until the old home has delivered the same audio or has stopped. It does not delay them after a failure or
// during silence. If the new path is longer, the difference is played twice.
//
// T identifies a frame's subscription. The zero value is ready for use. Frame allocates only during a handover.
type Handover[T any] struct {
	epoch  rotunda.Epoch          // of the last frame that was passed
	speech time.Time              // when that frame was passed; zero if it had no speaker
	recent [handoverFrames]uint32 // checksums of the last payloads
	next   int                    // index in recent
	held   []heldFrame[T]         // frames of newer epochs; those of one epoch are in order
	resume rotunda.Seq            // the current epoch's frames before this one were skipped, because the old home has played them
	since  time.Time              // when the wait for the current epoch to end began
}

type heldFrame[T any] struct {
	from  T
	epoch rotunda.Epoch
	frame rotunda.Frame
}

// PassFunc receives the frames of a Handover. due is the time to give to Program.Frame. f is valid during the call.
type PassFunc[T any] func(due time.Time, from T, f *rotunda.Frame)

// Frame takes a frame, and calls pass with each frame that is now ready.
func (h *Handover[T]) Frame(now time.Time, from T, epoch rotunda.Epoch, f *rotunda.Frame, pass PassFunc[T]) {
	switch {
	case epoch < h.epoch:
		return
	case epoch == h.epoch && f.Seq < h.resume && now.Sub(h.since) < handoverWait:
		// If this late frame began the epoch, the skipped frames would be a hole. The time limit protects other tracks,
		// which have their own sequence numbers.
		return
	case epoch == h.epoch, len(h.held) == 0 && (h.stopped(now) || h.played(f)):
		h.record(now, epoch, f)
		pass(now, from, f)
	default:
		h.hold(now, heldFrame[T]{from, epoch, *f})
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
	if first >= 0 && h.held[first].frame.Sources.Len() == 0 {
		h.held = slices.Delete(h.held, first, first+1)
	}
}

// release switches to the epoch of the first held frame if that is due, and reports whether it did.
func (h *Handover[T]) release(now time.Time, pass PassFunc[T]) bool {
	switch {
	case h.played(&h.held[0].frame), h.stopped(now):
	case now.Sub(h.since) >= handoverWait, len(h.held) > 2*handoverFrames:
		// Both homes continue with different audio, as after a partition.
		h.held = h.held[len(h.held)-1:]
	default:
		return false
	}
	held, due, overlap := h.held, now, true
	if now.Sub(h.speech) <= 2*handoverStall { // the wait must not leave a hole in the timestamps
		due = h.speech
	}
	h.epoch, h.held, h.since, h.resume = held[0].epoch, nil, now, 0
	for i := range held {
		switch w := &held[i]; {
		case w.epoch > h.epoch:
			h.held = append(h.held, *w)
		case w.epoch < h.epoch:
		case overlap && h.played(&w.frame):
			h.resume = w.frame.Seq + 1
		default:
			h.record(now, w.epoch, &w.frame)
			pass(due, w.from, &w.frame)
			due, overlap = now, false
		}
	}
	return true
}

func (h *Handover[T]) stopped(now time.Time) bool { return now.Sub(h.speech) >= handoverStall }

// played reports whether the same packet was passed recently. Both homes forward a single speaker's packets unchanged.
func (h *Handover[T]) played(f *rotunda.Frame) bool {
	return len(f.Payload) >= speakingMin && slices.Contains(h.recent[:], checksum(f.Payload))
}

func (h *Handover[T]) record(now time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
	if h.epoch, h.speech, h.resume = epoch, (time.Time{}), 0; f.Sources.Len() > 0 {
		h.speech = now
	}
	h.recent[h.next], h.next = checksum(f.Payload), (h.next+1)%handoverFrames
}

// castagnoli selects the polynomial that processors compute in hardware, without lookup tables.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(payload []byte) uint32 { return crc32.Checksum(payload, castagnoli) }
