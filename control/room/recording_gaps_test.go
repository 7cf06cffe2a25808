package room

import (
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

func TestRecoveries(t *testing.T) {
	start := []string{"ada create Tides", "ada record", "ada unmute ada", "ada publish n1"}
	got := after(t, append(start, "node restart n1")...).state.Recording.Recoveries
	if len(got) != 1 || !got[0].Dropped || len(got[0].Speakers) != 1 {
		t.Errorf("after a restart: %+v, want one dropped speaker", got)
	}
	got = after(t, "ada create Tides", "ada record", "ada unmute ada", "sue+speaker claim", "sue publish n2", "sue unmute sue", "sue record_agree",
		"node restart n1").state.Recording.Recoveries
	if len(got) != 1 || !got[0].Dropped {
		t.Errorf("after a restart of the home: %+v, want the speaker at another node as dropped", got)
	}
	got = after(t, append(start, "ada publish n2")...).state.Recording.Recoveries
	if len(got) == 0 || !got[0].Dropped {
		t.Errorf("after a reconnection at another node: %+v, want a dropped speaker", got)
	}
	got = after(t, append(start, "node record_suspend", "ada publish n2")...).state.Recording.Recoveries
	if len(got) < 2 || !got[0].Suspending || len(got[0].Speakers) != 1 || !got[1].Dropped {
		t.Errorf("after a reconnection during a suspension: %+v, want its start and a dropped speaker", got)
	}
	suspensions := slices.Repeat([]string{"node record_suspend", "node record_resume"}, recoveriesMax+1)
	first := after(t, slices.Concat(start, suspensions[:2])...).state.Recording.Recoveries[1]
	got = after(t, slices.Concat(start, suspensions, []string{"node record_suspend", "ada end"})...).state.Recording.Recoveries
	if len(got) != recoveriesMax || !got[0].Suspended || !got[0].Since.Equal(first.Since) {
		t.Errorf("%d recoveries from %+v, want %d from %+v", len(got), got[0], recoveriesMax, first)
	}
}

func TestBreaks(t *testing.T) {
	s, now := after(t, "ada create Tides").state, time.Unix(2e9, 0).UTC()
	do := func(a Actor, cmd Command) time.Time {
		now = now.Add(time.Second)
		events, err := s.Decide(now, a, cmd)
		if err != nil {
			t.Fatal(err)
		}
		fold(s, events)
		return now
	}
	ada, node := Actor{User: "ada"}, Actor{System: true}
	want := []Break{{Until: do(ada, Record{})}}
	do(node, SuspendRecording{})
	do(node, ResumeRecording{})
	do(node, SuspendRecording{})
	for range breaksMax + 1 {
		want = append(want, Break{From: do(ada, StopRecording{})})
		if want = want[max(0, len(want)-breaksMax):]; !slices.Equal(s.Recording.Breaks, want) {
			t.Fatalf("after a stop, the breaks are %v, want %v", s.Recording.Breaks, want)
		}
		if want[len(want)-1].Until = do(ada, Record{}); !slices.Equal(s.Recording.Breaks, want) {
			t.Fatalf("after a start, the breaks are %v, want %v", s.Recording.Breaks, want)
		}
	}

	stopped := do(ada, StopRecording{})
	s.Recording.Breaks = nil // as in a snapshot of an earlier release
	if want := []Break{{stopped, do(ada, Record{})}}; !slices.Equal(s.Recording.Breaks, want) {
		t.Errorf("after an upgrade, the breaks are %v, want %v", s.Recording.Breaks, want)
	}
}

func TestReportFromANodeThatMissedAClockStep(t *testing.T) {
	s, until := after(t, "ada create Tides", "ada record").state, time.Unix(2e9, 0).UTC()
	report := ReportUnmixed{User: "ada", Node: "e1", From: until.Add(-time.Second), Until: until, Age: time.Minute}
	for step, want := range map[time.Duration]time.Time{-time.Hour: until, 0: until, reportDelayMax: until, time.Hour: until.Add(time.Hour)} {
		events, err := s.Decide(until.Add(report.Age+step), Actor{System: true}, report)
		if err != nil || len(events) != 1 || !events[0].From.Equal(report.From) || !events[0].Until.Equal(want) {
			t.Errorf("after a step of %v: %+v (%v), want a period that ends at %v", step, events, err, want)
		}
	}
	s.Recording.Breaks = []Break{{Until: until.Add(time.Hour)}}
	events, err := s.Decide(until.Add(report.Age), Actor{System: true}, report)
	if want := until.Add(time.Hour + time.Second); err != nil || len(events) != 1 || !events[0].Until.Equal(want) {
		t.Errorf("after a start with a clock that was ahead: %+v (%v), want a period that ends at %v", events, err, want)
	}
}

func TestFullListMergesTheNearestReports(t *testing.T) {
	var r Recording
	start := time.Unix(2e9, 0).UTC()
	first := Recovery{Since: start, At: start.Add(time.Second), Speakers: []rotunda.SSRC{1}, Unmixed: true}
	r.addRecovery(first)
	for i := range 2 * recoveriesMax {
		since := start.Add(time.Hour + time.Duration(i)*2*time.Second)
		r.addRecovery(Recovery{Since: since, At: since.Add(time.Second), Speakers: []rotunda.SSRC{rotunda.SSRC(1 + i%2)}, Unmixed: true})
	}
	if !r.Recoveries[0].At.Equal(first.At) || slices.ContainsFunc(r.Recoveries, func(r Recovery) bool { return len(r.Speakers) > 1 }) {
		t.Errorf("the recoveries are %+v, want the earlier outage and the speakers kept apart", r.Recoveries)
	}
}

func TestFullListKeepsAllUnmixedSpeech(t *testing.T) {
	s, start := after(t, "ada create Tides", "ada record").state, time.Unix(2e9, 0).UTC()
	var reports []Event
	for i := range 3 * recoveriesMax {
		from := start.Add(time.Duration(i*37%100) * time.Minute) // reports arrive out of order
		e := Event{Type: EventSettled, Reason: SettledUnmixed, SSRC: rotunda.SSRC(1 + i%5), From: from, Until: from.Add(time.Second)}
		e.Seq, e.Language = s.Seq+1, []string{"", "", "fr"}[i%3]
		fold(s, []Event{e})
		if reports = append(reports, e); slices.ContainsFunc(reports, s.lacksUnmixed) || len(s.Recording.Recoveries) > recoveriesMax {
			t.Fatalf("after %d reports, the recoveries are %+v; want at most %d that cover them", i+1, s.Recording.Recoveries, recoveriesMax)
		}
	}
}

// A room without a standby takes refuge at its host's node, even if that is an edge.
func TestTimeAtAnEdgeIsARecovery(t *testing.T) {
	s, now := after(t, "ada create Tides", "ada record", "ada unmute ada", "ada publish n1").state, time.Unix(2e9, 0).UTC()
	do := func(a Actor, cmd Command) {
		events, err := s.Decide(now, a, cmd)
		if err != nil {
			t.Fatal(err)
		}
		fold(s, events)
	}
	do(Actor{User: "ada"}, Publish{Node: "e1", Edge: true})
	do(Actor{System: true}, Lost{Node: "n1"})
	began := now
	now = now.Add(5 * time.Second)
	do(Actor{System: true}, StandBy{Node: "n2", By: "e1"})
	if !slices.ContainsFunc(s.Recording.Recoveries, func(r Recovery) bool { return r.Unmixed && r.Since.Equal(began) && r.At.After(now) }) {
		t.Errorf("home %s, recoveries %+v, want one for the time at the edge", s.Home, s.Recording.Recoveries)
	}
}

// The host's node may have failed or be draining, so only the host's own microphone moves the room back there.
func TestRoomFollowsOnlyItsHost(t *testing.T) {
	s := after(t, "ada create Tides", "sue+speaker claim", "ada publish n1").state
	fold(s, []Event{{Seq: s.Seq + 1, Type: EventHomed, Node: "n2", Epoch: s.Epoch + 1}})
	fold(s, decided(t, s, "sue", Publish{Node: "n3"}))
	if fold(s, decided(t, s, "ada", SetRole{"sue", rotunda.Listener})); s.Home != "n2" {
		t.Errorf("after commands about a guest, the home is %s, want n2", s.Home)
	}
	if fold(s, decided(t, s, "ada", Publish{Node: "n1"})); s.Home != "n1" {
		t.Errorf("after the host has reconnected, the home is %s, want n1", s.Home)
	}
}
