package room

import (
	"maps"
	"testing"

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
