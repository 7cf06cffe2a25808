package room

import (
	"fmt"

	"rotunda"
)

// ReadyIncomplete is the Reason of an EventRecordReady if some audio may be missing because a node that stores it was
// unreachable.
const ReadyIncomplete = "incomplete"

// MarkRecordingReady records that the recording of an ended room can be downloaded, and how long it is. Later commands
// only replace a length that a trim or a withdrawal has invalidated, so several nodes may send it.
type MarkRecordingReady struct {
	Incomplete bool
	Duration   Seconds // 0 if unknown
	Seq        uint64  // the room's sequence number before the file was built
}

// Name returns the command name of [AddRecordingCopy], because both are reports from the recording store and need the
// same permissions.
func (MarkRecordingReady) Name() string                         { return AddRecordingCopy{}.Name() }
func (MarkRecordingReady) subject(*State, Actor) rotunda.UserID { return "" }

func (c MarkRecordingReady) decide(d *draft) error {
	switch {
	case d.Phase != Ended:
		return fmt.Errorf("the room has not ended: %w", ErrConflict)
	case d.Recording.Since.IsZero() || len(d.agreed) == 0:
		return fmt.Errorf("the room has no recording: %w", ErrConflict)
	}
	e := Event{Type: EventRecordReady}
	if c.Seq >= d.Recording.Changed {
		e.Duration = max(0, c.Duration)
	}
	switch {
	case !d.Recording.Ready:
		if c.Incomplete {
			e.Reason = ReadyIncomplete
		}
		d.emit(e)
	case d.Recording.Changed != 0 && e.Duration > 0:
		e.Type = EventRecordMeasured
		d.emit(e)
	}
	return nil
}

func (s *State) applyDuration(e Event) {
	if e.Duration > 0 {
		s.Recording.Duration, s.Recording.Changed = e.Duration, 0
	}
}

// invalidateDuration forgets the recording's length, because e changes it.
func (s *State) invalidateDuration(e Event) {
	if s.Phase == Ended && !s.Recording.Since.IsZero() {
		s.Recording.Duration, s.Recording.Changed = 0, e.Seq
	}
}
