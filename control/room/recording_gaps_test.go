package room

import (
	"slices"
	"testing"
	"time"
)

func TestSuspensionNeedsNoLog(t *testing.T) {
	s := after(t, "ada create Tides", "ada record").state
	facts, err := s.Restrict(time.Unix(2e9, 0), Actor{System: true}, SuspendRecording{})
	if err != nil || len(facts) != 1 {
		t.Fatalf("got %v (%v), want one offline decision", facts, err)
	}
	facts[0].ID = "a"
	if v := s.Overlay(facts).View().Recording; v.On || !v.Suspended {
		t.Errorf("the room shows %+v, want a suspended recording", v)
	}
}

func TestRecoveries(t *testing.T) {
	start := []string{"ada create Tides", "ada record", "ada unmute ada", "ada publish n1"}
	got := after(t, append(start, "node restart n1")...).state.Recording.Recoveries
	if len(got) != 1 || !got[0].Dropped || len(got[0].Speakers) != 1 {
		t.Errorf("after a restart: %+v, want one dropped speaker", got)
	}
	suspensions := slices.Repeat([]string{"node record_suspend", "node record_resume"}, recoveriesMax+1)
	first := after(t, slices.Concat(start, suspensions[:2])...).state.Recording.Recoveries[0]
	got = after(t, slices.Concat(start, suspensions, []string{"node record_suspend", "ada end"})...).state.Recording.Recoveries
	if len(got) != recoveriesMax || !got[0].Suspended || !got[0].Since.Equal(first.Since) {
		t.Errorf("%d recoveries from %+v, want %d from %+v", len(got), got[0], recoveriesMax, first)
	}
}
