package room

import (
	"maps"
	"testing"
	"time"

	"rotunda"
)

func TestHostSeesLimitedConsents(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.do(who("ada"), Start{})
	st.do(who("ada"), Record{})
	for u, whilePublished := range map[rotunda.UserID]bool{"bob": false, "cyd": true} {
		st.do(Actor{User: u, Name: "Speaker " + string(u), Role: rotunda.Speaker, Grant: true}, GiveConsent{WhilePublished: whilePublished})
	}
	st.do(who("listener"), GiveConsent{})
	if got, want := st.s.ViewFor("ada").Recording.Limited, (map[rotunda.UserID]string{"bob": "Speaker bob"}); !maps.Equal(got, want) {
		t.Errorf("the host sees %v, want %v", got, want)
	}
	if got := st.s.ViewFor("cyd").Recording.Limited; got != nil {
		t.Errorf("a speaker sees %v", got)
	}
}

// Starting a recording is a consent for the retention period only. Its extension must not hide the audio from before.
func TestConsentIsExtended(t *testing.T) {
	s, began := cast(t), time.Unix(2e9, 0)
	for i, step := range []struct {
		command Command
		version int
	}{
		{Record{}, ConsentTextVersion},
		{GiveConsent{WhilePublished: true}, ConsentTextVersion},
		{GiveConsent{WhilePublished: true, Extend: true}, ConsentToKeep},
		{GiveConsent{Extend: true}, ConsentToKeep},
	} {
		events, err := s.Decide(began.Add(time.Duration(i)*time.Second), who("ada"), step.command)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			s.Apply(e)
		}
		if got := s.agreed["ada"]; got.TextVersion != step.version || !got.At.Equal(began) {
			t.Errorf("after %+v, the consent is %+v, want version %d since %v", step.command, got, step.version, began)
		}
	}
}
