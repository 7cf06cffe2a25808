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
	var e EventRecordReady
	if c.Seq >= d.Recording.Changed {
		e.Duration = max(0, c.Duration)
	}
	if c.Incomplete {
		e.Reason = ReadyIncomplete
	}
	switch {
	case !d.Recording.Ready:
		d.emit(e)
	case d.Recording.Changed != 0 && e.Duration > 0:
		d.emit(EventRecordMeasured{e.Duration})
	}
	return nil
}

func init() {
	declare[EventRecordReady]("recording_ready", public)
	declare[EventRecordMeasured]("recording_measured", public)
}

// EventRecordReady announces that the recording can be downloaded. Its reason is ReadyIncomplete or empty.
type EventRecordReady struct {
	cause
	Duration Seconds `json:"duration,omitempty"` // 0 if it is unknown
}

func (e EventRecordReady) apply(s *State, h Header) {
	s.Recording.Ready = true
	EventRecordMeasured{e.Duration}.apply(s, h)
}

// EventRecordMeasured sets the recording's length.
type EventRecordMeasured struct {
	Duration Seconds `json:"duration,omitempty"`
}

func (e EventRecordMeasured) apply(s *State, _ Header) {
	if e.Duration > 0 {
		s.Recording.Duration, s.Recording.Changed = e.Duration, 0
	}
}

// invalidateDuration forgets the recording's length, because the event with the given sequence number changes it.
func (s *State) invalidateDuration(seq uint64) {
	if s.Phase == Ended && !s.Recording.Since.IsZero() {
		s.Recording.Duration, s.Recording.Changed = 0, seq
	}
}
