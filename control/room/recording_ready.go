package room

import (
	"fmt"

	"rotunda"
)

// ReadyIncomplete is the Reason of an EventRecordReady if some audio may be missing because a node that stores it was
// unreachable.
const ReadyIncomplete = "incomplete"

// MarkRecordingReady records that the recording of an ended room can be downloaded. Only the first such command in a
// room has an effect, so several nodes may send it.
type MarkRecordingReady struct{ Incomplete bool }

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
	case d.Recording.Ready:
	case c.Incomplete:
		d.emit(Event{Type: EventRecordReady, Reason: ReadyIncomplete})
	default:
		d.emit(Event{Type: EventRecordReady})
	}
	return nil
}
