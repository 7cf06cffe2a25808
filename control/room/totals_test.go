package room

import (
	"strings"
	"testing"
	"time"

	"rotunda"
)

// Totals keep the largest reported counts, survive a snapshot, and are shown only to the host of an ended room.
func TestTotals(t *testing.T) {
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	s := New("r")
	do := func(by Actor, c Command) {
		t.Helper()
		now = now.Add(time.Minute)
		events, err := s.Decide(now, by, c)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			s.Apply(e)
			if got := shownTo(t, s, e, "bob"); strings.Contains(got, "attended") {
				t.Errorf("a listener sees totals in the event %s", got)
			}
		}
	}
	ada := Actor{User: "ada", Name: "Ada"}
	do(ada, Create{Title: "Radios", Node: "us-1"})
	do(Actor{System: true}, Speaking{Node: "us-1", Talk: map[rotunda.UserID]Seconds{"ada": 9}, Totals: Totals{Attended: 12, Reacted: 2}})
	if got := s.ViewFor("ada").Totals; got != nil {
		t.Errorf("the live room has totals %v", got)
	}
	do(ada, End{Totals: Totals{Attended: 10, Reacted: 3}})
	b, err := s.Encode()
	if err == nil {
		s, err = Decode(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.ViewFor("ada").Totals, (ViewTotals{Attended: 12, Spoke: 1, Reacted: 3}); got == nil || *got != want {
		t.Errorf("the host sees %v, want %v", got, want)
	}
	if got := s.ViewFor("bob").Totals; got != nil {
		t.Errorf("a listener sees totals %v", got)
	}
}

// Waits reach the log without talk time, also after the end. The host and co-hosts of the ended room see them.
func TestWaits(t *testing.T) {
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	s := New("r")
	do := func(by Actor, c Command) int {
		t.Helper()
		now = now.Add(time.Minute)
		events, err := s.Decide(now, by, c)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			s.Apply(e)
		}
		return len(events)
	}
	report := func(w Waits) int { return do(Actor{System: true}, Speaking{Node: "us-1", Totals: Totals{Waits: w}}) }
	ada := Actor{User: "ada", Name: "Ada"}
	do(ada, Create{Title: "Radios", Node: "us-1"})
	do(Actor{User: "cyd", Name: "Cyd"}, Request{})
	do(ada, Approve{User: "cyd"})
	do(ada, SetRole{User: "cyd", Role: rotunda.Cohost})
	if first, repeated := report(Waits{9, 2, 40}), report(Waits{9, 1, 40}); first != 1 || repeated != 0 {
		t.Errorf("new waits made %d events and known ones %d, want 1 and 0", first, repeated)
	}
	do(ada, End{})
	report(Waits{8, 3, 95})
	b, err := s.Encode()
	if err == nil {
		s, err = Decode(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range []rotunda.UserID{"ada", "cyd"} {
		if got, want := s.ViewFor(u).Waits, (Waits{9, 3, 95}); got == nil || *got != want {
			t.Errorf("%s sees %v, want %v", u, got, want)
		}
	}
	if got := s.ViewFor("bob").Waits; got != nil {
		t.Errorf("a listener sees waits %v", got)
	}
}
