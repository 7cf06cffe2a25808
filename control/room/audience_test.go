package room

import (
	"fmt"
	"testing"
	"time"
)

// However long a room lasts, its audience samples stay bounded and in time order, and they preserve the peak.
func TestAudienceSamples(t *testing.T) {
	s, began := New("r"), time.Unix(1e9, 0)
	for i := range 5000 {
		n := i % 7
		if i == 3333 {
			n = 900
		}
		s.addAudienceSample(Heads{began.Add(time.Duration(i) * time.Minute), n})
	}
	most := 0
	for i, h := range s.Audience() {
		most = max(most, h.Listeners)
		if i > 0 && !h.At.After(s.Audience()[i-1].At) {
			t.Errorf("sample %v follows %v, want increasing times", h, s.Audience()[i-1])
		}
	}
	if n := len(s.Audience()); n > audienceMax || n < audienceMax/4 || most != 900 || !s.Audience()[0].At.Equal(began) {
		t.Errorf("got %d samples with peak %d starting at %v, want a bounded number with peak 900 from the start", n, most, s.Audience()[0].At)
	}
}

// A room that ends before its home node first reports statistics gets one audience sample, taken at its end.
func TestAudienceOfAShortRoom(t *testing.T) {
	s, began := New("r"), time.Unix(1e9, 0)
	for i, c := range []Command{Create{Title: "T", Node: "n1"}, End{Heard: true, Listeners: 7}} {
		events, err := s.Decide(began.Add(time.Duration(i)*10*time.Second), who("ada"), c)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			e.Seq = s.Seq + 1
			e.ID = fmt.Sprint(e.Seq)
			s.Apply(e)
		}
	}
	if samples := s.Audience(); len(samples) != 1 || samples[0].Listeners != 7 {
		t.Errorf("got samples %v, want one with 7 listeners", samples)
	}
}
