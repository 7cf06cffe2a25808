package room

import (
	"errors"
	"testing"
	"time"

	"rotunda"
)

// restoredAfter applies a command, then encodes the state as a snapshot and returns the decoded copy.
func restoredAfter(t *testing.T, s *State, by string, cmd Command) *State {
	t.Helper()
	events, err := s.Decide(time.Unix(1, 0), who(by), cmd)
	if err != nil {
		t.Fatalf("%s: %v", cmd.Name(), err)
	}
	for _, e := range events {
		s.Apply(e)
	}
	data, err := s.Encode()
	if err == nil {
		s, err = Decode(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestPrivateRoomAdmission(t *testing.T) {
	const invitation, other = "an-invitation-key-of-some-length", "another-key-of-the-same-length"
	s := restoredAfter(t, New(rotunda.PrivateID("r")), "ada", Create{Title: "T", Node: "n1", Admission: SetAdmission{
		Visibility: new(Private), Members: &[]rotunda.UserID{"zoe", "bob"}, Key: new(invitation),
	}})
	check := func(when string, want map[Visitor]bool) {
		t.Helper()
		for v, admits := range want {
			if s.Admits(v) != admits {
				t.Errorf("%s: Admits(%+v) = %v", when, v, !admits)
			}
		}
	}
	check("at first", map[Visitor]bool{
		{}: false, {User: "eve"}: false, {User: "eve", SignedIn: true}: false, {Proof: KeyProof(other)}: false, {Proof: KeyProof(s.Admission.Link)}: false,
		{User: "ada"}: true, {User: "bob"}: true, {User: "zoe"}: true, {User: "eve", Ticket: true}: true, {Proof: KeyProof(invitation)}: true,
	})
	s = restoredAfter(t, s, "ada", SetAdmission{SignedIn: new(true), Members: &[]rotunda.UserID{}, Key: new("")})
	s = restoredAfter(t, s, "bob", GiveConsent{}) // consenting to the recording does not grant access
	s = restoredAfter(t, s, "ada", OpenLink{other})
	s = restoredAfter(t, s, "ada", Invite{User: "cyd"})
	check("after changes", map[Visitor]bool{
		{}: false, {User: "bob"}: false, {Proof: KeyProof(invitation)}: false, {User: "eve", SignedIn: true}: true, {Proof: KeyProof(other)}: true, {User: "cyd"}: true,
	})
	if s.ViewFor("cyd").Admission != nil || s.ViewFor("ada").Admission == nil {
		t.Error("only the host and co-hosts should see who may enter")
	}
}

func TestVisibilityChanges(t *testing.T) {
	open := restoredAfter(t, New("r"), "ada", Create{Title: "T", Node: "n1"})
	closed := restoredAfter(t, New(rotunda.PrivateID("r")), "ada", Create{Title: "T", Node: "n1", Admission: SetAdmission{Visibility: new(Private)}})
	for _, c := range []struct {
		s    *State
		cmd  SetAdmission
		want error
	}{
		{open, SetAdmission{Visibility: new(Private)}, ErrConflict}, {closed, SetAdmission{Visibility: new(Public)}, ErrConflict},
		{open, SetAdmission{Visibility: new(Visibility("secret"))}, ErrInvalid}, {open, SetAdmission{SignedIn: new(true)}, ErrInvalid},
		{closed, SetAdmission{Key: new("short")}, ErrInvalid}, {closed, SetAdmission{Members: &[]rotunda.UserID{"no one"}}, ErrInvalid},
	} {
		if _, err := c.s.Decide(time.Unix(1, 0), who("ada"), c.cmd); !errors.Is(err, c.want) {
			t.Errorf("%s room, %+v: %v, want %v", c.s.Visibility(), c.cmd, err, c.want)
		}
	}
	for _, step := range []struct {
		cmd    Command
		listed bool
	}{
		{SetAdmission{Visibility: new(Unlisted)}, false}, {SetAdmission{Visibility: new(Public)}, true}, {Lock{Key: "k"}, true}, {End{}, false},
	} {
		open = restoredAfter(t, open, "ada", step.cmd)
		if summary := open.Summary(); summary.Listed() != step.listed {
			t.Errorf("after %s the room is listed: %v", step.cmd.Name(), !step.listed)
		}
	}
}
