package room

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rotunda"
)

func castScene(t *testing.T) *scene {
	s := newScene(t, Create{Title: "Tides", Node: "n1"})
	s.State = cast(t)
	s.now = s.State.CreatedAt.Add(time.Minute)
	return s
}

func TestSilenceHolds(t *testing.T) {
	s := castScene(t)
	s.do("cole", Mute{User: "sue"}, "muted")
	s.do("sue", Unmute{User: "sue"}, "unmuted")
	s.do("sue", SetRole{"sue", rotunda.Listener}, "role")
	s.do("cole", Mute{User: "sue", Hold: true}, "muted")
	s.do("sue", Request{}, "requested")
	s.do("ada", Approve{"sue"}, "approved")
	s.refuses("sue", Unmute{User: "sue"}, ErrSilenced)
	checkSnapshot(t, s.State)
	s.do("cole", Unsilence{"sue"}, "unsilenced")
	s.do("sue", Unmute{User: "sue"}, "unmuted")

	s.do("ada", Mute{User: "cole", Hold: true}, "muted")
	s.refuses("cole", Unsilence{"cole"}, ErrSilenced)
	s.refuses("carl", Unsilence{"cole"}, ErrForbidden)
	s.refuses("node", Mute{User: "ada", Hold: true}, ErrConflict)
	s.refuses("ada", Mute{User: "lou", Hold: true}, ErrConflict)

	s.State.Apply(Event{Seq: s.State.Seq + 1, Body: EventUnmuted{User: "cole"}}) // as a node of 0.6.0 would write
	s.do("node", Tick{}, "muted_all")
	s.do("ada", SetRole{"cole", rotunda.Host}, "role")
	s.do("cole", Unmute{User: "cole"}, "unmuted")
}

func TestSilencedSpeakerDoesNotBecomeHost(t *testing.T) {
	s := castScene(t)
	s.do("ada", Mute{User: "sue", Hold: true}, "muted")
	for _, p := range s.State.successors() {
		if p.User == "sue" {
			t.Error("a silenced speaker may succeed the host")
		}
	}
	st := withStandIn(t, rotunda.Speaker)
	if _, err := st.s.Decide(st.now, Actor{User: st.s.Host}, Mute{User: st.s.Owner(), Hold: true}); !errors.Is(err, ErrForbidden) {
		t.Errorf("a stand-in silences the owner: %v", err)
	}
}

func TestRaid(t *testing.T) {
	s := castScene(t)
	s.do("ada", Mute{User: "sam", Hold: true}, "muted")
	policy := s.State.Details.Policy
	s.do("cole", StartRaid{}, "muted_all", "raid_started")
	s.refuses("sue", Unmute{User: "sue"}, ErrSilenced)
	s.refuses("lou", Request{}, ErrForbidden)
	s.refuses("lou", TakeLink{linkKey}, ErrForbidden)
	s.do("ada", Rotate{}, "rotation_started")
	s.do("ada", SetRole{"carl", rotunda.Speaker}, "role", "muted_all")
	s.do("ada", Unsilence{"carl"}, "unsilenced")
	s.do("carl", Unmute{User: "carl"}, "unmuted")
	checkSnapshot(t, s.State)

	began := s.State.RaidSince
	recent, old := began.Add(-time.Minute), began.Add(-time.Hour)
	for name, c := range map[string]struct {
		user              rotunda.UserID
		guestSince, since time.Time
		want              error
	}{
		"new guest":               {"lou", recent, time.Time{}, ErrLocked},
		"new guest who came late": {"lou", recent, began.Add(time.Second), ErrLocked},
		"new guest in the room":   {"lou", recent, recent, nil},
		"new guest in the queue":  {"lee", recent, time.Time{}, nil},
		"established guest":       {"lou", old, time.Time{}, nil},
		"account":                 {"lou", time.Time{}, time.Time{}, nil},
	} {
		if err := s.State.CheckRaid(c.user, c.guestSince, c.since); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if err := s.State.CheckParticipation(began.Add(time.Hour), Actor{User: "lou", GuestSince: recent}); !errors.Is(err, ErrNewGuest) {
		t.Errorf("a new guest takes part after waiting: %v", err)
	}

	s.do("ada", EndRaid{}, "raid_ended", "turn")
	s.do("sue", Unmute{User: "sue"}, "unmuted")
	s.refuses("sam", Unmute{User: "sam"}, ErrSilenced)
	if diff := cmp.Diff(policy, s.State.Details.Policy); diff != "" {
		t.Errorf("the raid changed the policy:\n%s", diff)
	}
}

// The log may accept an unmute while another node decides offline.
func TestSilenceAndRaidOffline(t *testing.T) {
	for _, cmd := range []Command{Mute{User: "sue", Hold: true}, StartRaid{}} {
		s := castScene(t)
		s.do("ada", MuteAll{}, "muted_all")
		offline, err := s.Restrict(s.now, who("cole"), cmd)
		if err != nil || len(offline) != 1 {
			t.Fatalf("%T: %v, %v", cmd, offline, err)
		}
		offline[0].ID = "decision-0"
		s.do("sue", Unmute{User: "sue"}, "unmuted")
		adopted := s.State.Adopt(offline)
		if fold(s.State, adopted); !s.State.Muted("sue") || !s.State.Silenced("sue") || adopted[0].ByName != "cole" {
			t.Errorf("%T: adopted as %+v", cmd, adopted)
		}
	}
}

func TestHasCeiling(t *testing.T) {
	s := castScene(t)
	want := func(users map[rotunda.UserID]bool) {
		t.Helper()
		for u, limited := range users {
			if s.State.HasCeiling(u) != limited {
				t.Errorf("HasCeiling(%s) = %t", u, !limited)
			}
		}
	}
	s.do("cole", Exempt{"sue", true}, "exempted")
	want(map[rotunda.UserID]bool{"ada": false, "cole": false, "sue": false, "sam": true, "lou": true})
	s.do("sue", SetRole{"sue", rotunda.Listener}, "role")
	want(map[rotunda.UserID]bool{"sue": true})
	s.refuses("ada", Edit{Policy: PolicyEdit{"loudnessCeiling": Ceiling("loud")}}, ErrInvalid)
	s.do("ada", Edit{Policy: PolicyEdit{"loudnessCeiling": CeilingOff}}, "edited")
	want(map[rotunda.UserID]bool{"sam": false})
}

func TestExemptionBeforeTheStage(t *testing.T) {
	s := castScene(t)
	s.do("cole", Exempt{"lou", true}, "exempted")
	s.do("cole", Exempt{"lou", false}, "unexempted")
	s.do("cole", Exempt{"lou", true}, "exempted")
	for reader, sees := range map[rotunda.UserID]bool{"ada": true, "lou": true, "sam": false, "": false} {
		if got := s.State.ViewFor(reader).Exempted; (len(got) == 1) != sees || (EventExempted{User: "lou"}).hiddenFrom(s.State, reader) == sees {
			t.Errorf("%q sees the exemptions %v, want visible = %t", reader, got, sees)
		}
	}
	s.do("ada", Invite{User: "lou"}, "invited")
	s.do("lou", Accept{}, "accepted")
	if s.State.HasCeiling("lou") || len(s.State.exempted) > 0 {
		t.Error("the exemption has not moved to the stage")
	}
	for i := range exemptedMax {
		s.do("ada", Exempt{rotunda.UserID(fmt.Sprint("user", i)), true}, "exempted")
	}
	s.refuses("ada", Exempt{"another", true}, ErrFull)
	s.do("ada", Remove{User: "user0", Ban: true}, "removed")
	s.refuses("ada", Exempt{"user0", true}, ErrConflict)
	s.do("ada", Exempt{"another", true}, "exempted")
}

func TestStandInKeepsTheCeilingOfTheEarlierRole(t *testing.T) {
	for role, limited := range map[rotunda.Role]bool{rotunda.Speaker: true, rotunda.Cohost: false} {
		st := withStandIn(t, role)
		if st.s.HasCeiling(st.s.Host) != limited {
			t.Errorf("HasCeiling of a former %v = %t", role, !limited)
		}
		for _, cmd := range []Command{Exempt{st.s.Host, true}, Edit{Policy: PolicyEdit{"loudnessCeiling": CeilingOff}}} {
			if _, err := st.s.Decide(st.now, Actor{User: st.s.Host}, cmd); errors.Is(err, ErrForbidden) != limited {
				t.Errorf("%s by a former %v: %v", cmd.Name(), role, err)
			}
		}
	}
}

func TestOwnerIsNoLookalikeOfAStandIn(t *testing.T) {
	s := withStandIn(t, rotunda.Speaker).s
	EventEdited{HostName: s.NameOf(s.Owner())}.apply(s, Header{})
	if stage := s.View().Participants; !stage[s.Host].Lookalike || stage[s.Owner()].Lookalike {
		t.Errorf("the stage is %+v, want only the stand-in marked", stage)
	}
}

func TestBanHintsOutlastAnOccurrence(t *testing.T) {
	st := newSeriesTest(t, "room", Weekly, Create{})
	host := Actor{User: st.s.Host}
	st.do(Actor{User: "eve", Name: "Eve", Network: "campus"}, Request{})
	st.do(host, Remove{User: "eve", Ban: true})
	st.do(host, End{})
	creator, create, ok, err := st.s.NextOccurrence(st.now, nil)
	if !ok || err != nil {
		t.Fatal(ok, err)
	}
	st.s, create.Node = New("next"), "n1"
	st.do(creator, create)
	created := st.now.Add(time.Minute)
	st.now = st.now.Add(time.Hour)
	st.do(Actor{User: "patient", Name: "EVE", Network: "campus", GuestSince: created}, Request{})
	st.do(Actor{User: "regular", Name: "Eve", Network: "campus", GuestSince: created.Add(-time.Hour)}, Request{})
	queue := st.s.ViewFor(host.User).Requests
	if p, r := queue["patient"], queue["regular"]; !p.BannedName || !p.BannedNetwork || r.BannedName || r.BannedNetwork {
		t.Errorf("the queue is %+v, want only the identity from after the ban marked", queue)
	}
}

func TestSilencedCallerGetsNoTurn(t *testing.T) {
	s := castScene(t)
	s.do("ada", DenyAll{}, "denied_all")
	s.do("ada", Rotate{Turn: 60}, "rotation_started")
	s.do("xen", Request{}, "requested", "turn")
	s.do("cole", Mute{User: "xen", Hold: true}, "muted")
	s.do("node", Tick{}, "turn_ended")
	s.do("xen", Request{}, "requested")
	s.do("yul", Request{}, "requested", "turn")
	s.do("ada", NextTurn{}, "turn_ended")
	for reader, sees := range map[rotunda.UserID]bool{"ada": true, "cole": true, "xen": true, "yul": false, "": false} {
		if got := s.State.ViewFor(reader).Silenced; (len(got) == 1) != sees {
			t.Errorf("%q sees the silenced listeners %v", reader, got)
		}
	}
	before := s.State.Clone()
	s.do("cole", Unsilence{"xen"}, "unsilenced", "turn")
	if !s.State.OwnChanged(before, "xen") || len(before.ViewOwn(Reader{User: "xen"}).Silenced) != 1 {
		t.Error("the listener's own view does not follow the silence")
	}
}
