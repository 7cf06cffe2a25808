package room

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rotunda"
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

// The samples contain the peak, whichever command reports it first.
func TestAudienceHasThePeak(t *testing.T) {
	talk := map[rotunda.UserID]Seconds{"ada": 1}
	for name, c := range map[string]struct {
		commands []Command
		want     []int
	}{
		"at the end":       {[]Command{Start{}, End{Heard: true, Peak: 2}, Speaking{Node: "n1", Peak: 2}}, []int{2}},
		"after the end":    {[]Command{Start{}, End{Heard: true}, Speaking{Node: "n1", Peak: 2}}, []int{2}},
		"without a sample": {[]Command{Start{}, End{}, Speaking{Node: "n1", Peak: 2}}, []int{2}},
		"between samples":  {[]Command{Start{}, Speaking{Node: "n1", Talk: talk, Heard: true, Listeners: 1, Peak: 5}, End{Heard: true, Listeners: 3, Peak: 5}}, []int{5, 3}},
		"cancelled":        {[]Command{End{Heard: true}}, nil},
		"not while silent": {[]Command{Start{}, Speaking{Node: "n1", Heard: true, Listeners: 1, Peak: 5}}, nil},
	} {
		st := newSeriesTest(t, "a", Weekly, Create{})
		for _, cmd := range c.commands {
			actor := who("ada")
			if _, reports := cmd.(Speaking); reports {
				actor = Actor{System: true}
			}
			st.now = st.now.Add(time.Second)
			st.do(actor, cmd)
		}
		var got []int
		for _, sample := range st.s.Audience() {
			if got = append(got, sample.Listeners); sample.At.After(st.s.EndedAt) {
				t.Errorf("%s: the sample %v follows the end", name, sample)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: samples = %v, want %v", name, got, c.want)
		}
	}
}
