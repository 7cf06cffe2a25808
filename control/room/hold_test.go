package room

import (
	"testing"
	"time"
)

func TestHoldAfterTheClockWasSetBack(t *testing.T) {
	s := newScene(t, Create{})
	s.do("node", Present{User: "ada", Node: "n1"}, EventPresent)
	s.now = s.now.Add(-2 * time.Hour)
	s.do("node", Absent{User: "ada", Node: "n1"}, EventAbsent)
	if got, want := s.Deadline().Sub(s.stage["ada"].Away), s.Details.Policy.HostHold.Duration(); got != want {
		t.Errorf("the hold lasts %v, want %v", got, want)
	}
}

func TestHostReturnsAfterTheClockWasSetForward(t *testing.T) {
	s := castScene(t)
	s.do("node", Present{User: "ada", Node: "n1"}, EventPresent)
	s.do("node", Present{User: "cole", Node: "n1"}, EventPresent)
	s.do("node", Absent{User: "ada", Node: "n1"}, EventAbsent)
	s.now = s.now.Add(2 * time.Hour)
	s.do("node", Tick{}, EventSucceeded)
	s.do("node", Present{User: "ada", Node: "n1"}, EventPresent, EventSucceeded)
}
