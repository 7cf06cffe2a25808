package meshtest

import "time"

// listenersMax is the size of the recorded room's audience. Each node has one listener, and the banned user listens on one of them.
func (s *story) listenersMax() int { return len(s.servers) + 1 }

// checkCounts checks that every node counts exactly the current listeners, and has never seen more than the room can have.
func (s *story) checkCounts(listeners int) {
	for _, at := range s.members() {
		rooms := at.Node().Parts().Rooms
		if n, known := rooms.Listeners(s.room); !known || n != listeners {
			s.t.Errorf("%s: %s counts %d listeners, want %d", clock(time.Now()), at.ID, n, listeners)
		}
		if peak := rooms.Peak(s.room); peak > s.listenersMax() {
			s.t.Errorf("%s: %s has seen a peak of %d listeners in an audience of %d", clock(time.Now()), at.ID, peak, s.listenersMax())
		}
	}
}

// checkSummary checks the peak and the attendance in the summary of the ended room.
func (s *story) checkSummary() {
	v := s.host.At(s.members()[0].Node()).View(s.room)
	for _, sample := range v.Audience {
		if sample.Listeners > s.listenersMax() {
			s.t.Errorf("the summary has %d listeners at %s, in an audience of %d", sample.Listeners, clock(sample.At), s.listenersMax())
		}
	}
	if users := s.listenersMax() + len(s.speakers); v.Totals == nil || v.Totals.Attended > users || v.Totals.Attended < len(s.members()) {
		s.t.Errorf("the summary has the totals %+v, want %d to %d attendees", v.Totals, len(s.members()), users)
	}
}
