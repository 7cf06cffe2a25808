package room

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
)

// Equal lets cmp.Diff ignore the shape of a tree.
func (t *tree[T]) Equal(o *tree[T]) bool {
	items := func(t *tree[T]) (all []T) {
		for item := range t.all {
			all = append(all, *item)
		}
		return all
	}
	return reflect.DeepEqual(items(t), items(o))
}

func TestEntrantsEndWithTheirLink(t *testing.T) {
	s := cohostIssues(t, 0)
	invitation, speaker := s.Admission.Link, s.Link.Proof
	for _, link := range []string{invitation, speaker, KeyProof("a key that the room does not have")} {
		s = restoredAfter(t, s, "node", Enter{"bob", link})
	}
	if got := s.entrants.len(); got != 2 {
		t.Fatalf("%d entrants are recorded, want one for each of the two links", got)
	}
	banned := restoredAfter(t, s.Clone(), "ada", Remove{User: "eve", Ban: true})
	for name, c := range map[string]struct {
		state               *State
		invitation, speaker bool
	}{
		"invitation link replaced": {restoredAfter(t, s.Clone(), "ada", SetAdmission{Key: new(linkKey)}), false, true},
		"speaker link closed":      {restoredAfter(t, s.Clone(), "ada", CloseLink{}), true, false},
		"retired":                  {banned, true, true},
		"retired and followed":     {restoredAfter(t, banned.Clone(), "ada", SetAdmission{Key: new(linkKey)}), true, true},
		"retired and revoked":      {restoredAfter(t, banned.Clone(), "ada", SetAdmission{Key: new("")}), false, false},
	} {
		for link, want := range map[string]bool{invitation: c.invitation, speaker: c.speaker} {
			if recorded, admitted := c.state.Entered("bob", link), c.state.Admits(Visitor{User: "bob", Proof: link}); recorded != want || admitted != want {
				t.Errorf("%s: recorded = %t and admitted = %t, want %t", name, recorded, admitted, want)
			}
		}
	}
	if restoredAfter(t, banned.Clone(), "ada", SetRole{User: "cleo", Role: rotunda.Speaker}).Admits(Visitor{User: "bob", Proof: invitation}) {
		t.Error("a retired link outlasts its issuer's role")
	}
	if restoredAfter(t, banned, "node", Enter{"cyd", invitation}).Admits(Visitor{User: "cyd", Proof: invitation}) {
		t.Error("a stranger has become an entrant of a retired link")
	}
}

func TestBanClosesTheSpeakerLinkThatItsUserTook(t *testing.T) {
	s := restoredAfter(t, New("r"), "ada", Create{Title: "T", Node: "n1"})
	s = restoredAfter(t, restoredAfter(t, s, "ada", OpenLink{linkKey}), "eve", TakeLink{linkKey})
	for u, open := range map[rotunda.UserID]bool{"eve": false, "bob": true} {
		if got := restoredAfter(t, s.Clone(), "ada", Remove{User: u, Ban: true}).Link.Proof != ""; got != open {
			t.Errorf("after the ban of %s, the link of a public room is open = %t, want %t", u, got, open)
		}
	}
}

func TestEntrantsAreBoundedAndHidden(t *testing.T) {
	st := newSeriesTest(t, "pv-a", Weekly, Create{Admission: SetAdmission{Visibility: new(Private), Key: new(linkKey)}})
	link, all := KeyProof(linkKey), []rotunda.UserID{}
	for i := range EntrantsMax {
		all = append(all, rotunda.UserID(fmt.Sprintf("g_%016d", i)))
	}
	e := Event{Seq: st.s.Seq + 1, Body: EventSettled{Entrants: Entrants{link: all}}}
	if st.s.Apply(e); st.s.IsFirstUse(Enter{"bob", link}) || !st.s.Admits(Visitor{User: "bob", Proof: link}) {
		t.Error("a full room must admit another user, but not record them")
	}
	if strings.Contains(shownTo(t, st.s, e, "ada"), string(all[0])) {
		t.Error("the host sees the entrants")
	}
	inherited := st.s.entrantsOf([]string{link})
	if b, _ := json.Marshal(inherited); len(inherited[link]) < 1900 || len(b) > eventlog.DataMax*3/4 {
		t.Errorf("the next occurrence inherits %d entrants in %d bytes", len(inherited[link]), len(b))
	}
}
