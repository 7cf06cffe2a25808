package room

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// A manager may give every command that is reserved for hosts, and none that users give for themselves.
func TestManagerHasTheHostsRights(t *testing.T) {
	personal := []string{
		"create", "handoff_request", "report", "request", "withdraw", "accept", "link_take", "unmute", "publish", "unpublish", "claim",
		"record_agree", "record_refuse", "move_to_show", "captioning",
	}
	for _, p := range Permissions() {
		if p.Command == "create" {
			continue
		}
		s := cast(t)
		events, err := s.Decide(time.Unix(1e9, 0), Manager(), commandOn(t, p.Command, "sam"))
		if got, want := !errors.Is(err, ErrForbidden), p.Host != Never && !slices.Contains(personal, p.Command); got != want {
			t.Errorf("%s: allowed = %v (%v), want %v", p.Command, got, err, want)
		}
		fold(s, events)
		if _, onStage := s.Participant(""); onStage || len(s.Consents()) > 0 || s.CheckInvariants() != nil {
			t.Errorf("%s: on stage %v, consents %v, invariants %v", p.Command, onStage, s.Consents(), s.CheckInvariants())
		}
	}
}

func TestAssignedHostMayBeLate(t *testing.T) {
	s := &story{state: New("room"), now: time.Unix(1e9, 0)}
	create := Create{Title: "Lesson", Node: "n1", Host: AssignedHost{"grace", "Grace"}, Record: true}
	if got := s.decide(who("backend"), create); got != "created, recording_started" {
		t.Fatalf("create → %s", got)
	}
	if owner, name := s.state.RecordingOwner(); owner != "grace" || name != "Grace" || len(s.state.Stage()) != 1 {
		t.Errorf("the recording belongs to %s (%s), and the stage is %v", owner, name, s.state.Stage())
	}
	for _, step := range [][2]string{
		{"bob+speaker claim", "claimed bob speaker"}, {"node present bob n1", "present bob"}, {"wait 59m", "nothing"},
		{"wait 1m", "absent grace"}, {"wait 30s", "host bob away"}, {"wait 20m", "nothing"}, {"grace+host claim", "claimed grace host"},
	} {
		if got, err := s.line(strings.Fields(step[0])); got != step[1] || err != nil {
			t.Errorf("%s → %s, %v; want %s", step[0], got, err, step[1])
		}
	}
}

func TestOccurrencesInheritTheSetup(t *testing.T) {
	now := time.Unix(1e9, 0)
	s := &story{state: New("room"), now: now}
	s.decide(who("backend"), Create{
		Title: "Lesson", Node: "n1", StartsAt: new(now.Add(time.Hour)), Repeat: SetRepeat{Rule: Weekly, TimeZone: "UTC", Seed: "seed"},
		Host: AssignedHost{"grace", "Grace"}, Record: true, Attendance: true,
	})
	s.decide(Manager(), End{})
	host, cmd, ok, err := s.state.NextOccurrence(now, nil)
	if !ok || err != nil {
		t.Fatalf("NextOccurrence: %v, %v", ok, err)
	}
	next := &story{state: New("next"), now: now}
	cmd.Node = "n1"
	next.decide(host, cmd)
	got := next.state
	if got.Host != "grace" || got.Setup != s.state.Setup || got.Attendance.Owner != "grace" || !got.Recording.On || got.Recording.Owner != "grace" || got.HasConsented("grace") {
		t.Errorf("host %s, %+v, %+v, %+v, consents %v", got.Host, got.Setup, got.Attendance, got.Recording, got.Consents())
	}
}
