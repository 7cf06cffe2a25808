package room

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"rotunda"
)

func TestHandoffNeedsAcceptance(t *testing.T) {
	s := newScene(t, Create{})
	check := func(when string, u rotunda.UserID, source rotunda.RoomID, want error) {
		t.Helper()
		if err := s.CheckHandoff(s.now, u, source); !errors.Is(err, want) {
			t.Errorf("%s: error %v, want %v", when, err, want)
		}
	}
	ask := RequestHandoff{Source: "pv-secret", Listeners: 12}
	check("without a request", "bob", ask.Source, ErrConflict)
	s.do("bob", ask, "handoff_requested")
	s.do("bob", ask)
	check("while pending", "bob", ask.Source, ErrConflict)
	s.refuses("bob", AcceptHandoff{"bob"}, ErrForbidden)
	s.do("ada", AcceptHandoff{"bob"}, "handoff_accepted")
	check("accepted", "bob", ask.Source, nil)
	check("from another room", "bob", "other", ErrConflict)
	check("by another user", "cyd", ask.Source, ErrConflict)
	checkSnapshot(t, s.State)

	view, err := json.Marshal(s.ViewFor("ada"))
	if err != nil || strings.Contains(string(view)+encoded(t, s.State), "secret") {
		t.Errorf("the target knows the source's ID: %s, %v", view, err)
	}
	if s.ViewFor("ada").HandoffRequests["bob"].Listeners != 12 || s.ViewFor("cyd").HandoffRequests != nil {
		t.Error("the host, and no listener, must see the request")
	}

	s.do("ada", Lock{}, "locked")
	check("locked", "bob", ask.Source, ErrConflict)
	s.do("ada", Unlock{}, "unlocked")
	s.do("ada", SetAdmission{Visibility: new(Unlisted)}, "admission_changed")
	check("unlisted", "bob", ask.Source, ErrConflict)
	s.refuses("cyd", ask, ErrConflict)
	s.do("ada", SetAdmission{Visibility: new(Public)}, "admission_changed")
	s.now = s.now.Add(HandoffUseMax)
	check("expired", "bob", ask.Source, ErrConflict)
}

func TestHandoffRequestsAreLimited(t *testing.T) {
	s, ask := newScene(t, Create{}), RequestHandoff{Source: "source"}
	s.do("bob", ask, "handoff_requested")
	s.do("bob", DeclineHandoff{User: "bob"}, "handoff_declined")
	s.refuses("bob", ask, ErrFull)
	s.do("cyd", ask, "handoff_requested")
	s.now = s.now.Add(HandoffAnswerMax)
	s.refuses("ada", AcceptHandoff{"cyd"}, ErrConflict)
	s.refuses("cyd", ask, ErrFull)
	s.do("dan", ask, "handoff_requested")
	s.refuses("eve", ask, ErrFull)

	s.now = s.now.Add(HandoffWindow)
	s.do("ada", Remove{User: "fay", Ban: true}, "removed")
	s.refuses("fay", ask, ErrBanned)
	s.do("bob", ask, "handoff_requested")
	s.do("eve", ask, "handoff_requested")
	s.refuses("bob", DeclineHandoff{User: "bob", Block: true}, ErrForbidden)
	s.do("ada", DeclineHandoff{User: "bob", Block: true}, "handoff_declined", "handoff_declined", "handoffs_blocked")
	s.now = s.now.Add(HandoffWindow)
	s.refuses("gus", ask, ErrFull)
}

func TestHandOffEndsTheSource(t *testing.T) {
	s := newScene(t, Create{})
	if c, err := s.HandoffFrom(s.now, who("ada"), "target", 3); err != nil || c.Title != "Tides" {
		t.Errorf("request of a public room: %+v, %v", c, err)
	}
	s.do("ada", SetAdmission{Visibility: new(Unlisted)}, "admission_changed")
	if c, err := s.HandoffFrom(s.now, who("ada"), "target", 3); err != nil || c.Title != "" {
		t.Errorf("request of an unlisted room: %+v, %v; want no title", c, err)
	}
	s.refuses("ada", HandOff{To: s.ID}, ErrInvalid)
	s.refuses("ada", HandOff{To: rotunda.PrivateID("abc")}, ErrConflict)
	s.do("ada", HandOff{To: "target"}, "handed_off", "ended")
	if v := s.View(); v.State != Ended || v.Handoff == nil || v.Handoff.Room != "target" {
		t.Errorf("after the handoff: %+v", v)
	}
	checkSnapshot(t, s.State)
}
