package room

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// cohostIssues returns a private room in which the co-host Cleo has issued every kind of credential and some invitations.
func cohostIssues(t *testing.T, invitations int) *State {
	s := restoredAfter(t, New(rotunda.PrivateID("r")), "ada", Create{Title: "T", Node: "n1", Admission: SetAdmission{Visibility: new(Private)}})
	s = restoredAfter(t, s, "ada", Invite{"cleo"})
	s.Apply(Event{Seq: s.Seq + 1, Body: EventAccepted{User: "cleo", Name: "Cleo", SSRC: 2}})
	s = restoredAfter(t, s, "ada", SetRole{User: "cleo", Role: rotunda.Cohost})
	commands := []Command{SetAdmission{Key: new(linkKey + "i")}, OpenLink{linkKey + "s"}, SetCaptionKey{linkKey + "c"}}
	for i := range invitations {
		commands = append(commands, Invite{rotunda.UserID(fmt.Sprint("u", i))})
	}
	for _, cmd := range commands {
		s = restoredAfter(t, s, "cleo", cmd)
	}
	return restoredAfter(t, s, "ada", SetAdmission{SignedIn: new(true)}) // does not make Ada the issuer
}

func wantCredentials(t *testing.T, s *State, when string, valid bool) {
	t.Helper()
	for name, got := range map[string]bool{
		"invitation link": s.Admits(Visitor{Proof: KeyProof(linkKey + "i")}), "speaker link": s.Admits(Visitor{Proof: KeyProof(linkKey + "s")}),
		"caption URL": s.AcceptsCaptionKey(linkKey + "c"), "invitation": s.Admits(Visitor{User: "u0"}),
	} {
		if got != valid {
			t.Errorf("%s: the %s is valid = %t, want %t", when, name, got, valid)
		}
	}
}

func TestCredentialsEndWithTheRole(t *testing.T) {
	for name, c := range map[string]struct {
		by  string
		cmd Command
	}{
		"demoted":      {"ada", SetRole{User: "cleo", Role: rotunda.Speaker}},
		"stepped down": {"cleo", SetRole{User: "cleo", Role: rotunda.Listener}},
		"banned":       {"ada", Remove{User: "cleo", Ban: true}},
	} {
		s := cohostIssues(t, 1)
		wantCredentials(t, s, "before", true)
		s = restoredAfter(t, s, c.by, c.cmd)
		wantCredentials(t, s, name, false)
		v := s.ViewFor("ada")
		if v.Admission.Link != "" || v.SpeakerLink != nil || v.Captions != nil || len(v.Invitations) > 0 {
			t.Errorf("%s: the host still sees a credential: %+v", name, v)
		}
		for _, kind := range Credentials() {
			if got := v.Revoked[kind]; got.User != "cleo" || got.Name != "Cleo" || got.At.IsZero() {
				t.Errorf("%s: the host sees %+v for %s, want Cleo and a time", name, got, kind)
			}
		}
		if got := s.ViewFor("cleo").Revoked; got != nil {
			t.Errorf("%s: a user without a role sees %v", name, got)
		}
		if got := restoredAfter(t, s, "ada", OpenLink{linkKey}).ViewFor("ada").Revoked; len(got) != 2 {
			t.Errorf("%s: after a new speaker link, the host sees %v, want the other two", name, got)
		}
	}
}

func TestCredentialsOutlastOtherChanges(t *testing.T) {
	s := restoredAfter(t, cohostIssues(t, 1), "ada", SetRole{User: "cleo", Role: rotunda.Host})
	wantCredentials(t, s, "after the issuer became host", true)
	wantCredentials(t, restoredAfter(t, s, "cleo", Remove{User: "ada"}), "after another user's removal", true)
}

// A ban retires the links at once, whether it is a sanction or was decided while the log was unavailable.
func TestEveryBanRetiresLinks(t *testing.T) {
	s := cohostIssues(t, 1)
	s = restoredAfter(t, s, "node", Enter{"bob", s.Admission.Link})
	s = restoredAfter(t, s, "node", Enter{"bob", s.Link.Proof})
	now := s.CreatedAt.Add(time.Minute)
	facts, err := s.Restrict(now, Actor{User: "ada"}, Remove{User: "eve", Ban: true})
	if err != nil || len(facts) != 1 {
		t.Fatalf("the offline ban is %v, %v; want one event", facts, err)
	}
	facts[0].ID = "ban"
	strict := restoredAfter(t, s, "ada", Edit{Policy: PolicyEdit{"warningsMax": 1, "sanction": SanctionBan}})
	for name, after := range map[string]*State{
		"offline":  s.Overlay(facts),
		"sanction": restoredAfter(t, strict, "ada", Warn{User: "eve", Reason: "Spam"}),
	} {
		for _, hash := range []string{s.Admission.Link, s.Link.Proof} {
			anonymous, newcomer := Visitor{Proof: hash}, Visitor{Proof: hash, User: "cyd"}
			known := Visitor{Proof: hash, User: "bob"}
			if after.Admits(anonymous) || after.Admits(newcomer) || !after.Admits(known) {
				t.Errorf("%s: admits %v without a token, %v a stranger, %v an entrant", name, after.Admits(anonymous), after.Admits(newcomer), after.Admits(known))
			}
		}
	}
}

// An offline removal ends the credentials at once. Ticks record that later, in appends of a bounded size.
func TestOfflineRemovalEndsCredentials(t *testing.T) {
	s := cohostIssues(t, InvitationsMax-1)
	now := s.CreatedAt.Add(time.Second)
	events, err := s.Restrict(now, Actor{User: "ada"}, Remove{User: "cleo"})
	if err != nil {
		t.Fatal(err)
	}
	events[0].ID = "offline"
	s = s.Overlay(events)
	wantCredentials(t, s, "offline", false)
	for ticks := 0; !s.Deadline().After(now); ticks++ {
		events, err := s.Decide(now, Actor{System: true}, Tick{})
		if err != nil || len(events) == 0 || len(events) > 100 || ticks > 10 {
			t.Fatalf("tick %d has %d events (%v), want 1 to 100", ticks, len(events), err)
		}
		for _, e := range events {
			s.Apply(e)
		}
	}
	if v := s.ViewFor("ada"); len(v.Revoked) != 3 || len(v.Invitations) > 0 {
		t.Errorf("the host sees %v as revoked and %d invitations, want all three and none", v.Revoked, len(v.Invitations))
	}
}

func TestDeviceFence(t *testing.T) {
	phone, laptop := Device{ID: "phone"}, Device{ID: "laptop", After: 1}
	s := restoredAfter(t, New("r"), "ada", Create{Title: "T", Node: "n1"})
	for i, step := range []struct {
		cmd     Publish
		refused bool
	}{
		{Publish{Device: phone}, false},
		{Publish{Device: laptop, Reconnect: true}, false}, // its first session never reached the log
		{Publish{Device: phone, Reconnect: true}, true},
		{Publish{Device: laptop, Reconnect: true}, false},
		{Publish{Device: laptop, Resumes: 2}, true}, // the laptop has a newer session
		{Publish{Device: laptop, Resumes: 3}, false},
		{Publish{}, false}, // through a node of an older version
		{Publish{Device: laptop, Reconnect: true}, false},
	} {
		step.cmd.Node = "n1"
		_, err := s.Decide(s.CreatedAt, Actor{User: "ada"}, step.cmd)
		_, offline := s.Restrict(s.CreatedAt, Actor{User: "ada"}, step.cmd)
		if errors.Is(err, ErrReplaced) != step.refused || errors.Is(offline, ErrReplaced) != step.refused {
			t.Fatalf("step %d: %v, and offline %v; want refused = %t", i, err, offline, step.refused)
		}
		if !step.refused {
			s = restoredAfter(t, s, "ada", step.cmd)
		}
	}
}

func FuzzParseDevice(f *testing.F) {
	for _, seed := range []string{"k3v9q7m2x4ab.7", "a.", ".1", "A.1", "a.01", "a.4294967296", "a-b.1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		d, err := ParseDevice(s)
		if err == nil && (d.String() != s || len(d.ID) > deviceIDMax) || err != nil && !errors.Is(err, ErrInvalid) {
			t.Errorf("ParseDevice(%q) = %v, %v", s, d, err)
		}
	})
}
