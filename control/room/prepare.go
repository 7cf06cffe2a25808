package room

import "time"

// applyPreparedRecording adjusts a recording that was turned on while the room was scheduled. It runs before the
// event itself is applied.
//
// Nothing is recorded until the room is live. If recording is turned off again or the room is cancelled, the room
// therefore counts as never recorded, and offers no replay. It reports whether it has handled the event completely.
func (s *State) applyPreparedRecording(e Event) (handled bool) {
	r := &s.Recording
	if s.Phase != Scheduled || !r.On {
		return false
	}
	switch e.Type {
	case EventStarted:
		r.Title = s.Details.Title
	case EventRecordingStopped, EventEnded:
		r.On, r.Since, r.Title, r.Nodes, r.Owner, r.OwnerName = false, time.Time{}, "", nil, "", ""
	}
	return e.Type == EventRecordingStopped
}
