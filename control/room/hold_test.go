package room

import (
	"testing"
	"time"
)

func TestHoldAfterTheClockWasSetBack(t *testing.T) {
	s := newScene(t, Create{})
	s.do("node", Present{User: "ada", Node: "n1"}, "present")
	s.now = s.now.Add(-2 * time.Hour)
	s.do("node", Absent{User: "ada", Node: "n1"}, "absent")
	if got, want := s.Deadline().Sub(s.stage["ada"].Away), s.Details.Policy.HostHold.Duration(); got != want {
		t.Errorf("the hold lasts %v, want %v", got, want)
	}
}

func TestHostReturnsAfterTheClockWasSetForward(t *testing.T) {
	s := castScene(t)
	s.do("node", Present{User: "ada", Node: "n1"}, "present")
	s.do("node", Present{User: "cole", Node: "n1"}, "present")
	s.do("node", Absent{User: "ada", Node: "n1"}, "absent")
	s.now = s.now.Add(2 * time.Hour)
	s.do("node", Tick{}, "succeeded")
	s.do("node", Present{User: "ada", Node: "n1"}, "present", "succeeded")
}
