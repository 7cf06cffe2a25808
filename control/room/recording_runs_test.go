package room

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"rotunda"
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

// countedRoom is a recorded room in which the host ada speaks at the node n1. Each command takes ten seconds.
type countedRoom struct {
	*testing.T
	*State
	now time.Time
}

var host, system = Actor{User: "ada"}, Actor{System: true}

func newCountedRoom(t *testing.T) *countedRoom {
	r := &countedRoom{t, after(t, "ada create Tides", "ada unmute ada").state, time.Unix(2e9, 0).UTC()}
	r.do(host, Publish{Node: "n1", Counted: true})
	r.do(host, Record{})
	return r
}

// do applies a command, and returns the number of its events.
func (r *countedRoom) do(a Actor, cmd Command) int {
	r.Helper()
	r.now = r.now.Add(10 * time.Second)
	events, err := r.Decide(r.now, a, cmd)
	if err != nil {
		r.Fatal(err)
	}
	fold(r.State, events)
	return len(events)
}

// report returns the report of the frames from first up to end.
func (r *countedRoom) report(first, end rotunda.Seq) ReportRun {
	return ReportRun{User: "ada", Position: r.Seq, Run: Run{Epoch: 1, Node: "n1", From: 1, Until: 2, First: first, End: end}}
}

func (r *countedRoom) want(reported, pending int) {
	r.Helper()
	n := len(slices.DeleteFunc(slices.Clone(r.Recording.Runs), func(run Run) bool { return run.Pending == 0 }))
	if checkSnapshot(r.T, r.State); n != pending || len(r.Recording.Runs) != reported+pending {
		r.Fatalf("the runs are %+v, want %d reported and %d pending ones", r.Recording.Runs, reported, pending)
	}
}

func TestRunEnds(t *testing.T) {
	for _, cmd := range []Command{Mute{User: "ada"}, StopRecording{}, End{}, Unpublish{User: "ada", Epoch: 1}, Restart{Node: "n1"}} {
		r := newCountedRoom(t)
		want := Run{SSRC: r.SSRC("ada"), Epoch: 1, Node: "n1", From: r.now.Add(RecordAfter).UnixMicro(), Pending: r.Seq}
		r.do(system, SuspendRecording{})
		r.do(system, ResumeRecording{})
		r.do(system, cmd)
		if want.Until = r.now.UnixMicro(); !slices.Equal(r.Recording.Runs, []Run{want}) || len(r.Recording.Outages) > 0 {
			t.Errorf("after %T: got %+v, want only the run %+v", cmd, r.Recording, want)
		}
	}
}

func TestReportReplacesOnlyTheRunsThatItsNodeKnew(t *testing.T) {
	r := newCountedRoom(t)
	r.do(host, Mute{User: "ada"})
	first := r.report(1, 100)
	r.do(host, Unmute{User: "ada"})
	other := ReportRun{User: "ada", Position: math.MaxUint64, Run: Run{Epoch: 1, Node: "n2"}}
	if r.do(system, other) != 0 || r.do(system, first) != 1 || r.do(system, first) != 0 {
		t.Error("want one event for a repeated report, and none for another node's session")
	}
	r.want(1, 1)
	r.do(host, End{})
	r.do(system, r.report(0, 0))
	r.want(1, 0)
}

func TestRunWithoutADateIsRefused(t *testing.T) {
	r := newCountedRoom(t)
	for _, until := range []int64{-1, math.MaxInt64} {
		report := r.report(1, 100)
		report.Run.Until = until
		if _, err := r.Decide(r.now, system, report); !errors.Is(err, ErrInvalid) {
			t.Errorf("until %d: got %v, want %v", until, err, ErrInvalid)
		}
	}
}

func TestWithdrawalVoidsRuns(t *testing.T) {
	r := newCountedRoom(t)
	r.do(system, r.report(1, 100))
	late := r.report(100, 200)
	r.do(host, WithdrawConsent{})
	r.do(system, late)
	r.want(0, 0)
	r.do(host, GiveConsent{})
	r.do(system, late)
	r.want(0, 1)
	late.Unsure = true // the node has missed both, so the run may continue after the consent
	r.do(system, late)
	r.want(1, 1)
}

func TestRunWithoutTheLogCountsOnlyIfRecordingHasStarted(t *testing.T) {
	r := newCountedRoom(t)
	r.do(host, StopRecording{})
	r.do(system, r.report(0, 0))
	unsure := r.report(1, 100)
	unsure.Unsure, unsure.Stopped = true, r.Recording.Since
	r.do(system, unsure)
	r.want(0, 0)
	r.do(host, Record{})
	r.do(host, StopRecording{})
	r.do(system, unsure)
	r.want(1, 1)
}

func TestFullListLosesItsShortestRun(t *testing.T) {
	r := newCountedRoom(t)
	for i := range rotunda.Seq(runsMax) {
		report := r.report(i, 2*i+1)
		report.Position = 0
		r.do(system, report)
	}
	if r.want(runsMax-1, 1); r.Recording.Runs[1].First != 1 {
		t.Errorf("the first reported run is %+v, want the second shortest", r.Recording.Runs[1])
	}
}

// The events of release 0.8.0 have no runs.
func TestOutagesOfUncountedSessions(t *testing.T) {
	start := []string{"ada create Tides", "ada record", "ada unmute ada", "ada publish n1"}
	for story, want := range map[string]bool{"node restart n1": true, "ada publish n2": true, "node record_suspend": true, "ada mute ada": false} {
		if got := after(t, append(start, story)...).state.Recording; len(got.Runs) > 0 || (len(got.Outages) > 0) != want {
			t.Errorf("%s: got %+v, want outages: %t", story, got, want)
		}
	}
	s, now := after(t, append(start, "node record_suspend", "ada end")...).state, time.Unix(2e9, 0).UTC()
	s.Apply(Event{Seq: s.Seq + 1, Body: EventSettled{Reason: "unmixed", SSRC: 7, From: now, Until: now.Add(time.Minute)}})
	if got := s.Recording.Outages; len(got) != 3 || !got[1].Suspended || !got[2].Unmixed || !got[2].Since.Equal(now) {
		t.Errorf("got %+v, want the start of a suspension, its period, and the reported speech", got)
	}
}
