package room

import (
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
			if got := e.For(s, "bob").Totals; got != (Totals{}) {
				t.Errorf("a listener sees totals %v in the %s event", got, e.Type)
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
